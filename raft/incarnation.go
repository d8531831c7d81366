package raft

import (
	"cmp"
	"slices"
)

// binding is the first incarnation heard of a member that no entry binds yet.
type seenIncarnation struct {
	id          NodeID
	incarnation Incarnation
}

// acceptsIncarnation reports whether a message comes from the incarnation of its sender
// that counts: the bound one; until one is bound, the first that was heard. A
// member that the configuration does not list has none to compare with.
func (n *Node) acceptsIncarnation(from NodeID, inc Incarnation) bool {
	m, ok := n.config().Find(from)
	if !ok {
		return true
	}
	if m.Incarnation != 0 {
		return m.Incarnation == inc
	}
	k, found := n.findFirstSeen(from)
	if !found {
		n.firstSeen = slices.Insert(n.firstSeen, k, seenIncarnation{from, inc})
		return true
	}
	return n.firstSeen[k].incarnation == inc
}

// mayBeRebound reports whether m comes from a candidate that may have rejoined with a new disk
// while this member was away. A member campaigns only if its own log accepts its incarnation,
// and of two logs the more up-to-date one has the configuration that counts.
func (n *Node) mayBeRebound(m *Message) bool {
	row, _ := n.config().Find(m.From)
	return (m.Type == RequestVote || m.Type == RequestPreVote) && row.Incarnation != 0 &&
		m.LogEnd != n.log.end() && n.log.upToDate(m.LogEnd)
}

func (n *Node) findFirstSeen(id NodeID) (int, bool) {
	return slices.BinarySearchFunc(n.firstSeen, id, func(b seenIncarnation, id NodeID) int { return cmp.Compare(b.id, id) })
}

// pruneFirstSeen forgets members that left or are bound now.
func (n *Node) pruneFirstSeen() {
	n.firstSeen = slices.DeleteFunc(n.firstSeen, func(b seenIncarnation) bool {
		m, ok := n.config().Find(b.id)
		return !ok || m.Incarnation != 0
	})
}

// ownIncarnationValid reports whether this member is the incarnation that its
// configuration binds: a wiped member, started anew, is not, and its votes
// would break promises that it has forgotten.
func (n *Node) ownIncarnationValid() bool {
	m, ok := n.self()
	return !ok || m.Incarnation == 0 || m.Incarnation == n.cfg.Incarnation
}

// bindIncarnations proposes one entry that binds all incarnations known. It
// waits until all are known, but no longer than an election timeout. The same entry
// introduces the lineage, if the cluster needs one.
func (n *Node) bindIncarnations() {
	if n.mayChangeConfig() != nil {
		return
	}
	next := n.config().Clone()
	bound, missing := 0, 0
	for k := range next.Members {
		m := &next.Members[k]
		if m.Incarnation != 0 {
			continue
		}
		if m.Incarnation = n.knownIncarnation(m.ID); m.Incarnation != 0 {
			bound++
		} else {
			missing++
		}
	}
	if bound == 0 && !n.needsLineage(&next) || missing > 0 && n.leaderState.ticks < n.cfg.ElectionTicks {
		return
	}
	next.Context = nil // this is nobody's request
	id := n.appendConfig(next)
	n.event(EventIncarnationsBound, ReasonNone, 0, id.Index)
}

func (n *Node) knownIncarnation(id NodeID) Incarnation {
	if id == n.cfg.ID {
		return n.cfg.Incarnation
	}
	if k, ok := n.findFirstSeen(id); ok {
		return n.firstSeen[k].incarnation
	}
	return 0
}
