package raft

import "slices"

// configStack holds the active configuration and the earlier configurations that a log truncation
// could reinstate. A configuration takes effect when its entry is appended, and is rolled back if
// the entry is truncated (Raft §6).
//
// Invariants:
//  1. The stack is never empty, and At.Index is strictly increasing.
//  2. The oldest configuration is committed, so truncation never empties the stack.
type configStack struct {
	stack []ConfigAt
}

func (s *configStack) load(d DiskState) {
	s.stack = []ConfigAt{d.Snapshot.Config}
	for _, c := range d.Configs {
		if c.At.Index > d.Snapshot.Config.At.Index {
			s.stack = append(s.stack, c)
		}
	}
}

func (s *configStack) active() *ConfigAt { return &s.stack[len(s.stack)-1] }

// at returns the configuration in effect at index i.
func (s *configStack) at(i Index) ConfigAt {
	k := len(s.stack) - 1
	for k > 0 && s.stack[k].At.Index > i {
		k--
	}
	return s.stack[k]
}

// from returns the configurations whose entries are at or after index i.
func (s *configStack) from(i Index) []ConfigAt {
	k := len(s.stack)
	for k > 0 && s.stack[k-1].At.Index >= i && s.stack[k-1].At.Index > 0 {
		k--
	}
	return slices.Clone(s.stack[k:])
}

// containsMember reports whether id is a member of the configuration in effect at the given commit index, or of
// any later configuration. Truncation could make any of these the active configuration.
func (s *configStack) containsMember(id NodeID, commit Index) bool {
	committed := s.at(commit).At.Index
	return slices.ContainsFunc(s.stack, func(c ConfigAt) bool {
		_, ok := c.Config.Find(id)
		return ok && c.At.Index >= committed
	})
}

// truncate removes the configurations at or after the given log index. It returns the index of the oldest
// removed configuration and true, or 0 and false if it removed none.
func (s *configStack) truncate(from Index) (Index, bool) {
	k := len(s.stack)
	for k > 1 && s.stack[k-1].At.Index >= from {
		k--
	}
	if k == len(s.stack) {
		return 0, false
	}
	dropped := s.stack[k].At.Index
	s.stack = s.stack[:k:k]
	return dropped, true
}

// compact removes the configurations that were superseded at or before index i.
func (s *configStack) compact(i Index) {
	k := 0
	for k+1 < len(s.stack) && s.stack[k+1].At.Index <= i {
		k++
	}
	s.stack = slices.Clone(s.stack[k:])
}
