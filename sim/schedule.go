package sim

// event is a function that is scheduled to run at a virtual time.
type event struct {
	at  int64 // µs of virtual time
	seq uint64
	// kind and node are part of the trace hash, so that two runs of one seed must agree on every event, and not
	// only on the final state.
	kind EventKind
	node uint8
	run  func()
	// If proc is not nil, the event belongs to the process with the number life on the machine proc. The event is
	// dropped if that process has stopped.
	proc *Node
	life uint64
}

// void reports whether the event's process has stopped, so that the event must be dropped.
func (e *event) void() bool { return e.proc != nil && (e.proc.life != e.life || !e.proc.up) }

// schedule is the queue of future events, ordered by (at, seq). Events of the same instant run in the order in
// which they were scheduled, so the order is deterministic.
//
// The queue is a sorted slice with the next event at its end. Insertion from that end is cheaper than a heap: of a
// hundred pending events, typically only three or four precede a new event, because an actor's turn takes
// microseconds while ticks and frames take milliseconds.
//
// Insertion moves only keys; each event stays in its slot. Keys contain no pointers, so the garbage collector
// doesn't scan them.
type schedule struct {
	keys  []eventKey // in descending order: the last key is the next event
	slots []event
	free  []uint32 // the indexes of unused slots
}

type eventKey struct {
	at   int64
	slot uint32
}

func (s *schedule) len() int { return len(s.keys) }

// next returns the time of the next event. The schedule must not be empty.
func (s *schedule) next() int64 { return s.keys[len(s.keys)-1].at }

// push schedules an event. The result is valid until the next push.
//
// Events are written and read in place, because copying them took 2% of a run's time.
func (s *schedule) push(at int64, seq uint64, kind EventKind, node uint8, run func()) *event {
	k := eventKey{at: at, slot: s.freeSlot()}
	s.keys = append(s.keys, k)
	keys, i := s.keys, len(s.keys)-1
	for ; i > 0 && keys[i-1].at < at; i-- {
		keys[i] = keys[i-1]
	}
	for ; i > 0 && keys[i-1].at == at && s.slots[keys[i-1].slot].seq < seq; i-- {
		keys[i] = keys[i-1]
	}
	keys[i] = k
	e := &s.slots[k.slot]
	e.at, e.seq, e.kind, e.node, e.run, e.proc = at, seq, kind, node, run, nil
	return e
}

func (s *schedule) freeSlot() uint32 {
	if n := len(s.free); n > 0 {
		slot := s.free[n-1]
		s.free = s.free[:n-1]
		return slot
	}
	s.slots = append(s.slots, event{})
	return uint32(len(s.slots) - 1)
}

// pop removes the next event. The result is valid until the next push.
func (s *schedule) pop() *event {
	last := len(s.keys) - 1
	slot := s.keys[last].slot
	s.keys = s.keys[:last]
	s.free = append(s.free, slot)
	return &s.slots[slot]
}
