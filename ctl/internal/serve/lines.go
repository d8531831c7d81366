package serve

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
)

// lineWriter prints the output of several processes on one screen, in whole lines
// that begin with the process's name.
type lineWriter struct {
	mu    sync.Mutex
	w     io.Writer
	color bool
	raw   bool

	holding bool // the processes' lines wait in held until release
	held    []heldLine
}

type heldLine struct{ record, shown string }

// heldLinesMax bounds the lines that wait. A normal start has some tens.
const heldLinesMax = 1000

// writeRecord prints a process's line in the form shown, or holds the line.
func (l *lineWriter) writeRecord(record []byte, shown string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.held = append(l.held, heldLine{string(record), shown})
	if !l.holding || len(l.held) > heldLinesMax {
		l.releaseLocked(everyLine)
	}
}

// release prints the held lines that keep selects, discards the others, and holds no further line.
func (l *lineWriter) release(keep func(record string) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.releaseLocked(keep)
}

func (l *lineWriter) releaseLocked(keep func(record string) bool) {
	for _, line := range l.held {
		if keep(line.record) {
			_, _ = io.WriteString(l.w, line.shown) // members go on when the screen is closed
		}
	}
	l.holding = false
	l.held = nil
}

func everyLine(string) bool { return true }

// isWarning selects the records that still matter after a successful start. The first member to start always finds
// its peers unreachable. A line in another format is kept.
func isWarning(record string) bool {
	var fields struct{ Level, Msg string }
	if json.Unmarshal([]byte(record), &fields) != nil {
		return true
	}
	return fields.Level != "info" && fields.Msg != "peer is unreachable"
}

func (l *lineWriter) write(text string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, _ = io.WriteString(l.w, text) // members go on when the screen is closed
}

// colors of names, readable on dark and light.
var colors = []string{"36", "33", "35", "32", "34", "31"}

// prefixed returns the writer for one process's output.
func (l *lineWriter) prefixed(i int, name string) io.Writer {
	prefix := name + " │ "
	if l.color {
		prefix = "\x1b[" + colors[i%len(colors)] + "m" + name + " │\x1b[0m "
	}
	return &prefixWriter{lines: l, prefix: prefix}
}

type prefixWriter struct {
	lines  *lineWriter
	prefix string
	rest   []byte // the beginning of a line whose end hasn't come yet
}

func (p *prefixWriter) Write(b []byte) (int, error) {
	p.rest = append(p.rest, b...)
	for {
		line, rest, whole := bytes.Cut(p.rest, []byte("\n"))
		if !whole {
			return len(b), nil
		}
		text := string(line)
		if !p.lines.raw {
			text = plainLine(line)
		}
		p.lines.writeRecord(line, p.prefix+text+"\n")
		p.rest = append(p.rest[:0], rest...)
	}
}

// plainLine makes a JSON log line easy to read; other lines stay as they are.
func plainLine(line []byte) string {
	var fields map[string]any
	decoder := json.NewDecoder(bytes.NewReader(line))
	decoder.UseNumber()
	if decoder.Decode(&fields) != nil {
		return string(line)
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%-5v %v", fields["level"], fields["msg"])
	for _, name := range []string{"level", "ts", "caller", "msg"} {
		delete(fields, name)
	}
	names := make([]string, 0, len(fields))
	for name := range fields {
		names = append(names, name)
	}
	slices.Sort(names)
	for _, name := range names {
		if v := fields[name]; v != "" && v != nil {
			fmt.Fprintf(&b, " %s=%v", name, v)
		}
	}
	return b.String()
}
