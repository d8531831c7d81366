package store

import "slices"

// change is an engine.Change with its origin.
type change struct {
	key     string
	value   []byte
	deletes bool
	noise   bool // the value is random, and no other change has that value
	echo    bool // the value is to be made from the engine's last record
}

// write has at least one change.
type write []change

// state is the content of a store, as the list of its writes. The state with revision 0 has no write and no parent.
type state struct {
	revision uint64
	write    write
	parent   *state
}

// at returns the state that s had at a revision, or s if the revision is later.
func (s *state) at(revision uint64) *state {
	for s.revision > revision {
		s = s.parent
	}
	return s
}

// model has the states that a correct store may be in.
//
// Invariants:
//  1. current is the last state that the engine has acknowledged or shown, and is in possible.
//  2. A read below compacted must be refused, and a read from compactedMax on must be served.
type model struct {
	current *state
	// possible also has the states that unacknowledged writes lead to, oldest first.
	possible []*state
	// fallback has the further states that a crash may bring back, without the guarantees Durable or ShownIsDurable.
	fallback                []*state
	compacted, compactedMax uint64
	// The values of current and compacted before the last acknowledged Commit.
	previous          *state
	previousCompacted uint64
	retention
}

func newModel() model {
	empty := &state{}
	return model{current: empty, previous: empty, possible: []*state{empty}}
}

// propose records the writes of a Commit that has begun. A crash may keep any prefix of those writes, so the state after
// each write becomes possible. propose returns the state after the last write.
func (m *model) propose(writes []write) *state {
	last := m.current
	m.possible = slices.Clip(m.possible)
	for _, w := range writes {
		last = &state{last.revision + 1, w, last}
		m.possible = append(m.possible, last)
		m.add(w)
	}
	return last
}

func (m *model) acknowledge(s *state, durable bool) {
	m.previous, m.previousCompacted = m.current, m.compacted
	m.current = s
	m.narrow(func(other *state) bool { return other == s }, durable)
}

// show records that the engine is in one of the given states, which its answers don't tell apart. The states after
// those remain possible, because an unacknowledged write may still appear later.
func (m *model) show(states []*state, durable bool) {
	m.current = states[len(states)-1]
	m.narrow(func(s *state) bool {
		return slices.ContainsFunc(states, func(shown *state) bool { return s.at(shown.revision) == shown })
	}, durable)
}

// narrow keeps some of the possible states. The others may return after a crash, unless the kept states are durable.
func (m *model) narrow(keep func(*state) bool, durable bool) {
	var kept []*state
	for _, s := range m.possible {
		if keep(s) {
			kept = append(kept, s)
		} else if !durable {
			m.fallback = append(m.fallback, s)
		}
	}
	m.possible = kept
	if durable {
		m.fallback = nil
	}
}

// crash makes the fallback states possible.
func (m *model) crash() {
	m.possible, m.fallback = slices.Concat(m.fallback, m.possible), nil
}

// doubtLastCommit applies the handout's exception: damage to the last Commit may look like a torn write.
func (m *model) doubtLastCommit() {
	for s := m.current; s.revision > m.previous.revision; s = s.parent {
		if !slices.Contains(m.possible, s.parent) {
			m.possible = append([]*state{s.parent}, m.possible...)
		}
	}
	m.compacted = m.previousCompacted
}

// version is the last change of a key up to some revision. The zero value means that the key has had no change.
type version struct {
	change
	of *state
}

func (v version) found() bool { return v.of != nil && !v.deletes }

// lookUp returns the version that each read must see, apart from compaction.
func (s *state) lookUp(reads []read) []version {
	versions, waiting := make([]version, len(reads)), map[string][]int{}
	for i, r := range reads {
		waiting[r.key] = append(waiting[r.key], i)
	}
	for ; s != nil && len(waiting) > 0; s = s.parent {
		for _, c := range slices.Backward(s.write) {
			rest := slices.DeleteFunc(waiting[c.key], func(i int) bool {
				if reads[i].revision == 0 || reads[i].revision >= s.revision {
					versions[i] = version{c, s}
				}
				return versions[i].of != nil
			})
			if len(rest) > 0 {
				waiting[c.key] = rest
			} else if rest != nil {
				delete(waiting, c.key)
			}
		}
	}
	return versions
}
