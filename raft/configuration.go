package raft

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
)

// Size limits of a Configuration. They are checked when a configuration is proposed and, before
// memory is allocated, when one is decoded. Storage and transport may have lower limits: see
// Config.ConfigurationBytesMax.
const (
	MembersMax      = 256
	AddressBytesMax = 8 << 10
	ContextBytesMax = 64 << 10
)

// Find returns the member with the given ID, and whether the configuration contains it.
func (c *Configuration) Find(id NodeID) (Member, bool) {
	k := sort.Search(len(c.Members), func(k int) bool { return c.Members[k].ID >= id })
	if k < len(c.Members) && c.Members[k].ID == id {
		return c.Members[k], true
	}
	return Member{}, false
}

// Joint reports whether c is a joint configuration, in which a decision needs a majority of both
// the old and the new voters (Raft §6).
func (c *Configuration) Joint() bool {
	return slices.ContainsFunc(c.Members, func(m Member) bool { return m.OldVoter })
}

// votes reports whether the member is a voter in the new or the old configuration.
func (m Member) votes() bool { return m.Voter || m.OldVoter }

// Clone returns a deep copy of c.
func (c Configuration) Clone() Configuration {
	c.Members = slices.Clone(c.Members)
	c.Context = slices.Clone(c.Context)
	return c
}

func badConfiguration(why string) error { return fmt.Errorf("%w: %s", ErrBadConfiguration, why) }

// change returns the final configuration that results from applying ch to c. c must not be joint.
func (c *Configuration) change(ch ConfigChange) (Configuration, error) {
	next := *c
	next.Members, next.Context = nil, ch.Context
	if !ch.distinct() {
		return next, badConfiguration("duplicate member")
	}
	for _, m := range c.Members {
		if !slices.Contains(ch.Remove, m.ID) {
			next.Members = append(next.Members, m)
		}
	}
	for _, m := range ch.Set {
		if err := next.set(m); err != nil {
			return next, err
		}
	}
	next = next.Clone()
	if len(next.Members) == 0 {
		return next, badConfiguration("no voter")
	}
	return next, next.Check()
}

// distinct reports whether no member appears twice in Set and Remove.
func (ch *ConfigChange) distinct() bool {
	var ids []NodeID
	for _, m := range ch.Set {
		ids = append(ids, m.ID)
	}
	ids = append(ids, ch.Remove...)
	slices.Sort(ids)
	return len(slices.Compact(ids)) == len(ch.Set)+len(ch.Remove)
}

// set adds the member m to c, or replaces the member with the same ID. An empty m.Address keeps the existing value.
func (c *Configuration) set(m Member) error {
	m.OldVoter, m.Leaving = false, false
	k, found := slices.BinarySearchFunc(c.Members, m.ID, func(m Member, id NodeID) int {
		return cmp.Compare(m.ID, id)
	})
	if !found {
		c.Members = slices.Insert(c.Members, k, m)
		return nil
	}
	old := c.Members[k]
	m.Address = cmp.Or(m.Address, old.Address)
	if err := m.extReplaces(old); err != nil {
		return err
	}
	c.Members[k] = m
	return nil
}

// sameVoters reports whether c and d have the same voters. Neither may be joint.
func (c *Configuration) sameVoters(d *Configuration) bool {
	return slices.Equal(c.voters(), d.voters())
}

func (c *Configuration) voters() []NodeID {
	var ids []NodeID
	for _, m := range c.Members {
		if m.Voter {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// joint returns the joint configuration (C-old,new in Raft §6), where c is C-old and the argument is C-new. A
// member that is absent from C-new remains listed, as Leaving, until the transition is complete.
func (c *Configuration) joint(next Configuration) Configuration {
	j := next.Clone()
	for _, m := range c.Members {
		k := slices.IndexFunc(j.Members, func(x Member) bool { return x.ID == m.ID })
		if k >= 0 {
			j.Members[k].OldVoter = m.Voter
			continue
		}
		m.OldVoter, m.Voter, m.Leaving = m.Voter, false, true
		j.Members = append(j.Members, m)
	}
	slices.SortFunc(j.Members, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
	return j
}

// final returns the configuration that follows the joint configuration c (C-new in Raft §6).
func (c *Configuration) final() Configuration {
	f := *c
	f.Members, f.Context = nil, slices.Clone(c.Context)
	for _, m := range c.Members {
		if !m.Leaving {
			m.OldVoter = false
			f.Members = append(f.Members, m)
		}
	}
	return f
}
