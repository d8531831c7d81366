package raft

import "slices"

// Lineage is the identity of a cluster's history. Two clusters that were bootstrapped with the same
// settings have the same cluster ID and member IDs, and use the same terms and indexes for
// different entries. Only their lineages tell them apart. Every configuration inherits the lineage
// of its predecessor.
type Lineage struct {
	// ID is random. It is 0 until a leader has chosen it.
	ID uint64
	// Index is the index of the configuration entry that introduced the ID.
	Index  Index
	Origin Origin
	// RevisionFloor is the lowest revision at which the state machine of a restored or forced cluster
	// may continue. Raft does not interpret it. Each restored member has its own value in its initial
	// configuration, and the first leader records the highest value that it knows.
	RevisionFloor uint64
}

// Origin says how a cluster's history ([Lineage]) began: by bootstrap, by a restore, or by force.
type Origin uint8

const (
	// Founded means that the lineage began in a new cluster, or in a cluster that had no lineage
	// yet.
	Founded Origin = iota
	// Restored means that the cluster was restored from a backup or a recovered disk. The driver
	// sets this origin, without an ID, in the initial configuration.
	Restored
	// Forced means that a surviving member was forced to continue without a quorum.
	Forced
)

// needsLineage reports whether the leader must add a [Lineage], the random ID of the cluster's history, to
// the configuration c.
func (n *Node) needsLineage(c *Configuration) bool {
	return c.Lineage.ID == 0 && (n.cfg.Lineages || c.Lineage.Origin == Restored)
}

// awaitsLineage reports whether the leader must refuse commands, because the cluster's [Lineage] is not committed yet.
// A command without a lineage could not be told from another history's command at the same index and term.
func (n *Node) awaitsLineage() bool {
	lineage := &n.config().Lineage
	return n.cfg.Lineages && (lineage.ID == 0 || lineage.Index > n.log.commit)
}

// founding reports whether an election of this member would found a cluster. Such an election needs the vote of every
// voter, unless Config.FoundingVotes is set. A majority of empty disks may have lost its data, and only the remaining
// voters can show that.
func (n *Node) founding() bool { return n.cfg.Lineages && n.log.last() == 0 }

// beginLineage makes the cluster's [Lineage] a new leader's first entry, if the cluster has none. The entry changes no
// voter, so it need not wait for a commit in the leader's term. If an earlier change is still in progress, the lineage
// follows that change (see bindIncarnations).
func (n *Node) beginLineage() {
	if n.needsLineage(n.config()) && !n.configPending() {
		next, _, _ := n.withKnownIncarnations()
		n.appendBound(next)
		n.leaderState.noop++ // the no-op follows this entry
	}
}

// addLineage gives the configuration c a new random [Lineage], the ID of the cluster's history, if the
// cluster needs one. The caller must append c as the next log entry, because the lineage records that index.
func (n *Node) addLineage(c *Configuration) {
	if !n.needsLineage(c) {
		return
	}
	c.Lineage.ID, c.Lineage.Index = n.identity.ids.Uint64()|1, n.log.last()+1
	if n.configs.active().At.Index == 0 { // otherwise the cluster is older than lineages
		n.chooseFirstFormat(c)
	}
	if c.Lineage.Origin == Restored {
		c.Lineage.RevisionFloor = max(c.Lineage.RevisionFloor, n.cfg.RevisionFloor)
		for _, r := range n.identity.peerReports.list {
			c.Lineage.RevisionFloor = max(c.Lineage.RevisionFloor, r.RevisionFloor)
		}
	}
}

// lineageOf returns the ID of the cluster history ([Lineage]) that c records, provided that c lists the
// given member with the given disk. Otherwise it returns 0. The condition matters to a joining member, which
// replays configurations from before it joined. Those configurations may belong to an earlier lineage.
func (c *Configuration) lineageOf(id NodeID, disk Incarnation) uint64 {
	if m, ok := c.Find(id); ok && m.Incarnation == disk {
		return c.Lineage.ID
	}
	return 0
}

// updateLineage sets n.identity.lineage, the ID of the cluster history to which this member belongs, from the
// committed configuration. Messages with another ID are rejected, so the ID must not come from an uncommitted
// entry, which could still be truncated.
func (n *Node) updateLineage() {
	committed := n.configs.at(n.log.commit)
	n.identity.lineage = committed.Config.lineageOf(n.cfg.ID, n.cfg.Incarnation)
}

// otherLineage reports whether the sender of m belongs to a different cluster history ([Lineage]) than this
// member. The result is false if either member has not committed a lineage yet.
func (n *Node) otherLineage(m *Message) bool {
	return m.Lineage != 0 && n.identity.lineage != 0 && m.Lineage != n.identity.lineage
}

// Lineage returns the ID of the cluster history (see the type [Lineage]) to which the member belongs
// according to its committed configuration, or 0 if that is not known yet.
func (s Status) Lineage() uint64 { return s.Committed.Config.lineageOf(s.ID, s.Incarnation) }

// Votes reports whether this member is a full voter: the committed configuration lists it, with its current
// disk, as a voter. In a joint configuration, the member must be both an old and a new voter. While the
// result is false, the member does not contribute fully to the cluster's fault tolerance.
func (s Status) Votes() bool {
	c := &s.Committed.Config
	m, ok := c.Find(s.ID)
	return ok && m.Incarnation == s.Incarnation && m.Voter && (m.OldVoter || !c.Joint())
}

// lacksFounder reports whether the election would found a cluster, and b lacks a needed vote (see Node.founding).
func (b *ballot) lacksFounder(c *Configuration) bool {
	absent := func(m Member) bool { return m.votes() && !slices.Contains(b.granted, m.ID) }
	enough := b.foundingVotes > 0 && len(b.granted) >= b.foundingVotes
	return b.founding && !enough && slices.ContainsFunc(c.Members, absent)
}
