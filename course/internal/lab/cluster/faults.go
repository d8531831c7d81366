package cluster

import (
	"cmp"
	"time"
)

// fault harms the cluster, and returns the time until the repair.
type fault func(w *world, leader *member) time.Duration

// brief is the time of most faults. Some are shorter than an election timeout.
var brief = span{30 * millisecond, 800 * millisecond}

func crashLeader(w *world, leader *member) time.Duration {
	leader.crash()
	return w.within(brief)
}

func isolateLeader(w *world, leader *member) time.Duration {
	leader.isolate()
	return w.within(brief)
}

func crashFollower(w *world, leader *member) time.Duration {
	return crashLeader(w, w.follower(leader))
}

func isolateFollower(w *world, leader *member) time.Duration {
	return isolateLeader(w, w.follower(leader))
}

func crashAll(w *world, _ *member) time.Duration {
	for _, m := range w.members {
		m.crash()
	}
	return w.within(brief)
}

// loseMajority lasts until the faults end, so that a client's progress is measured from the repair.
func loseMajority(w *world, leader *member) time.Duration {
	for i := range w.size/2 + 1 {
		w.members[(leader.id-1+i)%w.size].crash()
	}
	w.after(w.within(span{3 * second, w.faultsFor}), w.endFaults)
	return w.faultsFor
}

func (w *world) follower(leader *member) *member {
	return w.members[(leader.id+w.IntN(w.size-1))%w.size]
}

// maybeStrike follows the acceptance of a request. The delay reaches from before the replication to after the response.
func (w *world) maybeStrike() {
	if w.struck || !w.happens(w.strikes) {
		return
	}
	w.struck = true
	w.after(w.within(span{0, 3 * millisecond}), func() {
		leader := w.leader()
		if !w.faulty || leader == nil {
			w.struck = false
			return
		}
		w.after(pick(w.dice, w.faults...)(w, leader), func() {
			if w.faulty {
				w.repair()
			}
		})
	})
}

func (m *member) crash() {
	if m.process == nil {
		return
	}
	m.process = nil
	m.w.note(step{member: m.id, background: true}, "crashes")
	m.w.camera.look(m)
	m.w.wake(second)
}

func (m *member) isolate() {
	m.isolated = true
	m.w.note(step{member: m.id, background: true}, "is cut off from the other members")
	m.w.camera.links()
	m.w.wake(second)
}

func (w *world) repair() {
	w.struck = false
	for _, m := range w.members {
		if m.isolated {
			m.isolated = false
			w.note(step{member: m.id, background: true}, "is connected again")
			w.camera.links()
			w.wake(second)
		}
		if m.process == nil {
			w.note(step{member: m.id, background: true}, "restarts with a new machine")
			m.start()
		}
	}
}

// endFaults makes the network reliable. A silent minority remains, which a client must get past.
func (w *world) endFaults() {
	if !w.faulty {
		return
	}
	w.faulty = false
	if !w.hasFaults() {
		return
	}
	w.calmSince = w.now
	w.note(step{background: true}, "the faults end")
	w.repair()
	if !w.silentMinority {
		return
	}
	silent := w.leader()
	if silent != nil && w.chance(50) {
		silent.isolate()
	} else {
		silent = cmp.Or(silent, pick(w.dice, w.members...))
		silent.crash()
	}
	if w.size == 5 {
		w.follower(silent).crash()
	}
}
