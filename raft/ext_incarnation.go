package raft

import (
	"cmp"
	"slices"
)

// Incarnation is the ID of a member's disk, chosen at random when the member first starts with
// empty storage. A member that loses its disk returns with a new incarnation, so peers can tell
// that it no longer has its earlier votes and entries. The leader records ("binds") each member's
// incarnation in the configuration, where 0 means that none is recorded yet.
type Incarnation uint64

// seenIncarnation records the disk ID ([Incarnation]) in the first message received from a peer. That ID
// serves as the peer's expected disk until the configuration records one. Until a cluster is founded, the latest
// disk counts instead: the election needs every voter, so a voter that has an earlier disk's entries prevents it.
type seenIncarnation struct {
	id          NodeID
	incarnation Incarnation
}

// acceptsIncarnation reports whether inc is the expected [Incarnation] (disk ID) of the given sender.
// The expected incarnation is the one in the configuration or, until the configuration records one,
// the first one seen. Any incarnation is accepted from a sender that is not in the configuration.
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
		n.identity.firstSeen = slices.Insert(n.identity.firstSeen, k, seenIncarnation{from, inc})
		return true
	}
	if n.founding() {
		n.identity.firstSeen[k].incarnation = inc
	}
	return n.identity.firstSeen[k].incarnation == inc
}

// mayBeRebound reports whether to accept m although the sender's disk ID ([Incarnation]) differs from the one
// in this member's configuration. The sender may have rejoined with a new disk, in a configuration change that
// this member has missed.
//
// Only a vote or pre-vote request from a candidate with a more up-to-date log qualifies. That log has the
// authoritative configuration, and the candidate would not campaign if that configuration rejected its disk.
func (n *Node) mayBeRebound(m *Message) bool {
	row, _ := n.config().Find(m.From)
	return (m.Type == RequestVote || m.Type == RequestPreVote) && row.Incarnation != 0 &&
		m.LogEnd != n.log.end() && n.log.upToDate(m.LogEnd)
}

func (n *Node) findFirstSeen(id NodeID) (int, bool) {
	return slices.BinarySearchFunc(n.identity.firstSeen, id, func(b seenIncarnation, id NodeID) int { return cmp.Compare(b.id, id) })
}

// pruneFirstSeen removes the records of n.identity.firstSeen that are no longer needed. A record holds a peer's disk
// ID ([Incarnation]) only until the configuration records that ID or the peer is removed.
func (n *Node) pruneFirstSeen() {
	n.identity.firstSeen = slices.DeleteFunc(n.identity.firstSeen, func(b seenIncarnation) bool {
		m, ok := n.config().Find(b.id)
		return !ok || m.Incarnation != 0
	})
}

// ownIncarnationValid reports whether this member's disk is the one that the configuration records
// for it, if it records any. The result is false after a restart with a wiped disk. Such a member
// must not vote, because it has lost its earlier votes and the entries that it acknowledged.
func (n *Node) ownIncarnationValid() bool {
	m, ok := n.self()
	return !ok || m.Incarnation == 0 || m.Incarnation == n.cfg.Incarnation
}

// bindIncarnations appends a configuration entry that records ("binds") the members' disk IDs ([Incarnation])
// that the leader has seen but the configuration lacks. A new leader waits up to an election timeout to hear
// from every member, so that one entry can cover them all. It doesn't wait if the cluster still needs a [Lineage].
func (n *Node) bindIncarnations() {
	if n.mayChangeConfig() != nil {
		return
	}
	next, bound, missing := n.withKnownIncarnations()
	waited := missing == 0 || n.leaderState.ticks >= n.cfg.ElectionTicks
	if n.needsLineage(&next) || bound > 0 && waited {
		n.appendBound(next)
	}
}

// withKnownIncarnations returns the active configuration with the disk IDs that this member has seen. It also returns
// how many IDs it has added, and how many are still missing.
func (n *Node) withKnownIncarnations() (next Configuration, bound, missing int) {
	next = n.config().Clone()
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
	return next, bound, missing
}

func (n *Node) appendBound(next Configuration) {
	next.Context = nil // no client requested this change
	id := n.appendConfig(next)
	n.event(EventIncarnationsBound, ReasonNone, 0, id.Index)
}

// knownIncarnation returns the given member's disk ID: this member's own, or the one in the first message
// from that peer. It returns 0 if none is recorded.
func (n *Node) knownIncarnation(id NodeID) Incarnation {
	if id == n.cfg.ID {
		return n.cfg.Incarnation
	}
	if k, ok := n.findFirstSeen(id); ok {
		return n.identity.firstSeen[k].incarnation
	}
	return 0
}

// onWrongIncarnation rejects a message from a sender whose disk ([Incarnation]) is not the one
// recorded for its member ID.
func (n *Node) onWrongIncarnation(m *Message) {
	if m.Type == RequestVote || m.Type == RequestPreVote {
		n.refuseVote(m, ReasonWrongIncarnation)
		return
	}
	n.drop(m, ReasonWrongIncarnation)
}

// mayListFormerDisk reports whether the configuration in effect at index i, or any later configuration, lists the member
// with another disk than m's. The result is also true if a compaction has discarded the configuration at i.
func (s *configStack) mayListFormerDisk(m Member, i Index) bool {
	first := s.at(i).At.Index
	return first > i || slices.ContainsFunc(s.stack, func(c ConfigAt) bool {
		listed, _ := c.Config.Find(m.ID)
		return c.At.Index >= first && listed.Incarnation != 0 && listed.Incarnation != m.Incarnation
	})
}

// inheritIncarnation keeps the recorded disk ID if the updated record m has none. It refuses to change a voter's
// incarnation, because a new disk lacks the votes and entries on which earlier quorums relied. The voter must be demoted
// to learner first.
func (m *Member) inheritIncarnation(old Member) error {
	m.Incarnation = cmp.Or(m.Incarnation, old.Incarnation)
	if old.Incarnation != 0 && m.Incarnation != old.Incarnation && (old.Voter || m.Voter) {
		return badConfiguration("a voter's incarnation can't change")
	}
	return nil
}
