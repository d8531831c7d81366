package raft

import "slices"

// noVoters is the value that Configuration.majority returns for an empty set of voters. It is the largest
// possible index, so that an empty set has no effect when quorumIndex takes the minimum of two results.
const noVoters = ^Index(0)

// quorumIndex returns the highest index that a quorum has reached, given each member's match index.
// A quorum is a majority of the voters and, in a joint configuration, also a majority of the old
// voters (Raft §6).
func (c *Configuration) quorumIndex(match func(NodeID) Index) Index {
	in := c.majority(match, func(m *Member) bool { return m.Voter })
	out := c.majority(match, func(m *Member) bool { return m.OldVoter })
	if in == noVoters && out == noVoters {
		return 0 // an empty configuration has no quorum
	}
	return min(in, out)
}

// majority returns the highest log index that a majority of a set of voters has reached, or noVoters if the
// set is empty. A member m is in the set if side(m) is true, and has reached the index match(m.ID). Among n
// voters, the result is the (n/2+1)-th highest match index.
func (c *Configuration) majority(match func(NodeID) Index, side func(*Member) bool) Index {
	var space [16]Index
	v := space[:0]
	for i := range c.Members {
		if m := &c.Members[i]; side(m) {
			v = append(v, match(m.ID))
		}
	}
	if len(v) == 0 {
		return noVoters
	}
	slices.Sort(v)
	return v[len(v)-(len(v)/2+1)]
}

// Quorum reports whether the members that satisfy the predicate form a quorum.
func (c *Configuration) Quorum(yes func(NodeID) bool) bool { return c.quorum(yes) }

// quorum reports whether the members that satisfy the predicate form a quorum.
func (c *Configuration) quorum(yes func(NodeID) bool) bool {
	return c.quorumIndex(func(id NodeID) Index {
		if yes(id) {
			return 1
		}
		return 0
	}) == 1
}
