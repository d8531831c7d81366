package world

import (
	"fmt"
	"strconv"

	"github.com/holdfast-db/holdfast/sim"
	"github.com/holdfast-db/holdfast/sim/laboratory/value"
)

// recentLines is the number of lines that a failure's result keeps.
const recentLines = 40

// trace holds the hash of a run, which covers the time of every event and the Nodes' effects, and the run's text.
type trace struct {
	value.Digest
	// unwritten waits for the end of the event, so that a blocked writer doesn't look like a hung Node.
	unwritten []byte
	recent    []string
}

// tracing reports whether the run produces text. Frequent callers check tracing before they build arguments.
func (w *World) tracing() bool { return w.setup.Trace != nil && w.failure == nil }

// tracef adds a line about a member, or about the cluster if member is 0.
func (w *World) tracef(member uint8, format string, args ...any) {
	if !w.tracing() {
		return
	}
	who := "  "
	if member != 0 {
		who = "n" + strconv.Itoa(int(member))
	}
	t, line := &w.trace, fmt.Sprintf("%d.%06d %s %s", w.now/second, w.now%second, who, fmt.Sprintf(format, args...))
	if w.setup.Calls != nil && w.calling.Load() != nil {
		line += fmt.Sprintf(" [call %d]", w.recording.number)
	}
	t.unwritten = append(append(t.unwritten, line...), '\n')
	t.recent = append(t.recent[max(0, len(t.recent)+1-recentLines):], line)
}

func (w *World) flushTrace() {
	if t := &w.trace; len(t.unwritten) > 0 {
		_, _ = w.setup.Trace.Write(t.unwritten) // the writer's owner checks for errors
		t.unwritten = t.unwritten[:0]
	}
}

// note adds a note to the trace and the film.
func (w *World) note(n sim.Note) {
	w.tracef(n.Node, "%s: %s", n.Kind, n.Text)
	w.film.note(n)
}
