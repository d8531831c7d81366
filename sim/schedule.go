package sim

import "github.com/holdfast-db/holdfast/sim/internal/schedule"

// event is a function that is scheduled to run at a virtual time.
type event struct {
	at  int64 // µs of virtual time
	seq uint64
	// kind and node are part of the trace hash, so that two runs of one seed must agree on every event, and not
	// only on the final state.
	kind EventKind
	node uint8
	run  func()
	// If proc is not nil, the event belongs to the process with the number epoch on the machine proc. The event is
	// dropped if that process has stopped.
	proc  *Node
	epoch uint64
}

// void reports whether the event's process has stopped, so that the event must be dropped.
func (e *event) void() bool { return e.proc != nil && (e.proc.epoch != e.epoch || !e.proc.up) }

// eventQueue holds the future events. Events of the same instant run in the order of their sequence numbers.
type eventQueue struct{ schedule.Queue[event] }

// push schedules an event. The result is valid until the next push.
func (q *eventQueue) push(at int64, seq uint64, kind EventKind, node uint8, run func()) *event {
	e := q.Push(at, seq)
	e.at, e.seq, e.kind, e.node, e.run, e.proc = at, seq, kind, node, run, nil
	return e
}
