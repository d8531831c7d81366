package sim

// event is something that will happen at a virtual time.
type event struct {
	at  int64 // µs of virtual time
	seq uint64
	// kind and node go into the trace hash: two runs of one seed must agree
	// on every event, not only on where they end.
	kind EventKind
	node uint8
	run  func()
	// proc, if not nil, is the machine and life the number of the process that
	// the event belongs to: once that process has ended, the event is void.
	proc *Node
	life uint64
}

// void reports whether the process that the event belongs to has ended.
func (e *event) void() bool { return e.proc != nil && (e.proc.life != e.life || !e.proc.up) }

// schedule is what will happen, in the order of (at, seq): events of one instant run in
// the order in which they were scheduled, so a run has no ties to break.
//
// Of a hundred events that wait, a new one comes before all but three or four: an actor
// works for microseconds, while ticks and frames take milliseconds. So the next event
// stands at the end of a sorted list, and finding a place from there is cheaper than
// keeping a heap.
//
// Only an event's key is moved; the rest waits in a slot. Keys have no
// pointers, so the garbage collector doesn't look at them.
type schedule struct {
	keys  []eventKey // the last one is the next to happen
	slots []event
	free  []uint32 // slots that hold nothing
}

type eventKey struct {
	at   int64
	slot uint32
}

func (s *schedule) len() int { return len(s.keys) }

// next is when the first event happens; there must be one.
func (s *schedule) next() int64 { return s.keys[len(s.keys)-1].at }

// push schedules an event. The result is valid until the next push.
//
// Events are built and read in their slots: copying them was 2 % of a run.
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
