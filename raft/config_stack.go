package raft

import "slices"

// configStack holds the configuration in force and those it would fall back to
// if the log were truncated: a configuration counts from the moment its entry
// is appended and goes with it (Raft §6).
//
// Invariants:
//  1. Never empty; At.Index rises strictly.
//  2. The lowest is at or below commit, so truncation never empties it.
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

// at returns the configuration in force at index i.
func (s *configStack) at(i Index) ConfigAt {
	k := len(s.stack) - 1
	for k > 0 && s.stack[k].At.Index > i {
		k--
	}
	return s.stack[k]
}

// from returns those whose entries are at or above i.
func (s *configStack) from(i Index) []ConfigAt {
	k := len(s.stack)
	for k > 0 && s.stack[k-1].At.Index >= i && s.stack[k-1].At.Index > 0 {
		k--
	}
	return slices.Clone(s.stack[k:])
}

// containsMember reports whether a member is in a configuration that is in force or may be so again,
// with the log committed up to commit.
func (s *configStack) containsMember(id NodeID, commit Index) bool {
	committed := s.at(commit).At.Index
	return slices.ContainsFunc(s.stack, func(c ConfigAt) bool {
		_, ok := c.Config.Find(id)
		return ok && c.At.Index >= committed
	})
}

// truncate drops those at or above from and returns the lowest index dropped.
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

// compact forgets what only mattered below i.
func (s *configStack) compact(i Index) {
	k := 0
	for k+1 < len(s.stack) && s.stack[k+1].At.Index <= i {
		k++
	}
	s.stack = slices.Clone(s.stack[k:])
}
