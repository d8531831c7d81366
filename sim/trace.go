package sim

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"

	"github.com/cespare/xxhash/v2"

	"github.com/holdfast-db/holdfast/raft"
)

// EventKind is the kind of an event in the trace.
type EventKind uint8

const (
	eventNone EventKind = iota
	eventTick
	eventActor
	eventOutput
	eventTimer
	eventJob
	eventFrame
	eventChunk
	eventStart
	eventCrash
	eventFault
	eventHeal
	eventRequest
	eventReply
	eventWatch
	eventClient
	eventCheck
	eventCommit
	eventRole
	eventPhase
	eventKinds // count
)

var eventKindNames = [eventKinds]string{"none", "tick", "actor", "output", "timer", "job", "frame", "chunk", "start", "crash",
	"fault", "heal", "request", "reply", "watch", "client", "check", "commit", "role", "phase"}

func (w EventKind) String() string { return eventKindNames[w] }

// trace is the record of a run. Every event is hashed, but most text lines are produced only if the trace has a writer.
type trace struct {
	hash   *xxhash.Digest
	buf    []byte // marks that are not hashed yet
	events uint64
	out    io.Writer // nil: no lines
	json   bool
	recent ring
}

func newTrace(out io.Writer, json bool) *trace {
	return &trace{hash: xxhash.New(), buf: make([]byte, 0, markBytes*100), out: out, json: json}
}

const markBytes = 40

// mark hashes an event and up to three numbers about it.
func (t *trace) mark(at int64, kind EventKind, node uint8, a, b, c uint64) {
	t.events++
	if len(t.buf) == cap(t.buf) {
		t.sum()
	}
	end := len(t.buf) + markBytes
	t.buf = t.buf[:end]
	m := t.buf[end-markBytes:]
	binary.LittleEndian.PutUint64(m[0:], uint64(at))
	binary.LittleEndian.PutUint64(m[8:], uint64(kind)|uint64(node)<<8)
	binary.LittleEndian.PutUint64(m[16:], a)
	binary.LittleEndian.PutUint64(m[24:], b)
	binary.LittleEndian.PutUint64(m[32:], c)
}

// sum is the hash of all events so far.
func (t *trace) sum() uint64 {
	t.hash.Write(t.buf)
	t.buf = t.buf[:0]
	return t.hash.Sum64()
}

// line writes a line of text. Callers guard costly arguments with verbose.
func (t *trace) line(at int64, kind EventKind, node uint8, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	t.recent.add(at, kind, node, text)
	if t.out == nil {
		return
	}
	if t.json {
		t.encode(&traceLine{At: at, Kind: kind.String(), Node: node, Text: text})
		return
	}
	io.WriteString(t.out, formatLine(at, kind, node, text))
}

// traceLine is a line of a JSON trace. The optional fields describe a Raft decision.
type traceLine struct {
	At     int64  `json:"at"` // µs
	Kind   string `json:"what"`
	Node   uint8  `json:"node"` // 0: none
	Text   string `json:"text"`
	Event  string `json:"event,omitempty"`
	Reason string `json:"reason,omitempty"`
	Term   uint64 `json:"term,omitempty"`
	Peer   uint64 `json:"peer,omitempty"`
	Index  uint64 `json:"index,omitempty"`
}

func (t *trace) encode(l *traceLine) {
	e := json.NewEncoder(t.out)
	e.SetEscapeHTML(false)
	_ = e.Encode(l) // a write error must not end the run; the writer's owner reports it
}

// decision writes a decision of raft, with its reason.
func (t *trace) decision(at int64, node uint8, ev raft.Event) {
	if !t.json {
		t.line(at, eventRole, node, "%s", ev)
		return
	}
	text := ev.String()
	t.recent.add(at, eventRole, node, text)
	t.encode(&traceLine{
		At: at, Kind: eventRole.String(), Node: node, Text: text, Event: ev.Kind.String(), Reason: ev.Reason.String(),
		Term: uint64(ev.Term), Peer: uint64(ev.Peer), Index: uint64(ev.Index),
	})
}

func (t *trace) verbose() bool { return t.out != nil }

func formatLine(at int64, kind EventKind, node uint8, text string) string {
	member := "    "
	if node != 0 {
		member = fmt.Sprintf("n%-3d", node)
	}
	return fmt.Sprintf("%10.6f %s %-7s %s\n", float64(at)/float64(second), member, kind, text)
}

// ring keeps the last lines, for the report of a failure.
type ring struct {
	lines [64]ringLine
	next  int
}

// ringLine is formatted only if the run fails.
type ringLine struct {
	at   int64
	kind EventKind
	node uint8
	text string
}

func (r *ring) add(at int64, kind EventKind, node uint8, text string) {
	r.lines[r.next%len(r.lines)] = ringLine{at, kind, node, text}
	r.next++
}

func (r *ring) list() []string {
	var out []string
	for i := max(0, r.next-len(r.lines)); i < r.next; i++ {
		l := &r.lines[i%len(r.lines)]
		out = append(out, formatLine(l.at, l.kind, l.node, l.text))
	}
	return out
}
