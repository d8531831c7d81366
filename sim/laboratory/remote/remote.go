// Package remote is the seam between the simulator of package consensus and a Node whose state is in another process.
// Package external implements such a Node. The simulator imports only this package, and so starts no process itself.
package remote

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// The checks that a program can fail without a mistake in its consensus protocol.
const (
	CheckExit   = "program exit"
	CheckOutput = "program output"
	CheckHang   = "hang"
)

// Hello is the first line that a program receives.
const Hello = `{"seq":0,"call":"hello","version":1}` + "\n"

// Fault is a failure of a program. The first line of Text is a sentence.
type Fault struct{ Check, Text string }

// Host is the part of a consensus.Host that only a remote Node uses.
type Host interface {
	Scope() *Scope
	// Fail ends the run or the search.
	Fail(*Fault)
}

// Node is the part of a remote consensus.Node that searches and traces use.
type Node interface {
	// Dump returns the whole state as text, or "" if the program has no dump of that state.
	Dump() string
	// Variables returns the state as JSON for a reader, or "".
	Variables() string
}

// Session is the use of one process by the Nodes of one Scope.
type Session interface {
	// LastInput returns the last line that the program received, abbreviated.
	LastInput() string
	// Close discards the Nodes, and returns the session's fault, or nil.
	Close() *Fault
}

// Scope belongs to one run or one search.
type Scope struct {
	// HangAfter is the time for which a call may compute or block.
	HangAfter time.Duration
	// Transcript, if not nil, receives each call with its reply in canonical form.
	Transcript func(input, reply string)
	// Save, if not nil, receives the line of each call that changes a Node, before the program does.
	Save func(seq uint64, line []byte)
	// Fresh asks for a process that no other scope uses, before or after.
	Fresh bool
	// Session is nil until a remote Node starts.
	Session Session
	// Supervised is set with Session. The session then enforces HangAfter, because the session can end a hung call.
	Supervised atomic.Bool
}

// Close closes the session, if the scope has one.
func (s *Scope) Close() *Fault {
	if s.Session == nil {
		return nil
	}
	return s.Session.Close()
}

// Value is a message or a record of a remote Node.
type Value struct {
	Type string // of a message
	JSON string // in canonical form, so that equal values have equal texts
}

// Kind names the value in traces.
func (v Value) Kind() string {
	if v.Type == "" {
		return "record"
	}
	return v.Type
}

// String abbreviates the value for traces.
func (v Value) String() string {
	decoder := json.NewDecoder(strings.NewReader(v.JSON))
	decoder.UseNumber()
	var decoded any
	_ = decoder.Decode(&decoded) // the text is canonical
	if fields, ok := decoded.(map[string]any); ok && v.Type != "" {
		delete(fields, "type")
	}
	return v.Kind() + " " + abbreviate(decoded)
}

func abbreviate(v any) string {
	const elementsShown, fieldsShown, runesShown = 4, 16, 40
	var parts []string
	switch v := v.(type) {
	case nil:
		return "null"
	case string:
		if short := fmt.Sprintf("%.*s", runesShown, v); short != v {
			v = short + "…"
		}
		return strconv.Quote(v)
	case []any:
		for _, element := range v[:min(len(v), elementsShown)] {
			parts = append(parts, abbreviate(element))
		}
		return "[" + strings.Join(parts, " ") + andMore(len(v)-len(parts)) + "]"
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(v))[:min(len(v), fieldsShown)] {
			parts = append(parts, strings.Trim(abbreviate(name), `"`)+":"+abbreviate(v[name]))
		}
		return "{" + strings.Join(parts, " ") + andMore(len(v)-len(parts)) + "}"
	}
	return fmt.Sprint(v)
}

func andMore(n int) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprintf(" and %d more", n)
}
