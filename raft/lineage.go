package raft

import "slices"

// Lineage identifies a history. Two clusters that were founded with the same settings have
// the same cluster ID and member IDs, and their terms and indexes repeat; their lineages
// differ. Every configuration inherits the lineage of its predecessor.
type Lineage struct {
	// ID is random. It is 0 until a leader has chosen it.
	ID uint64
	// Index is that of the configuration entry that introduced the ID.
	Index  Index
	Origin Origin
	// RevisionFloor is opaque to raft. In a restored member's initial configuration, it is that
	// member's own bound. The first leader chooses the highest bound that it knows.
	RevisionFloor uint64
}

// Origin is the way in which a lineage began.
type Origin uint8

const (
	// Founded: a new cluster, or a cluster that had no lineage yet.
	Founded Origin = iota
	// Restored: from a backup or a recovered disk. The driver sets this origin, without an
	// ID, in the initial configuration.
	Restored
	// Forced: a survivor continued without a quorum.
	Forced
)

// needsLineage reports whether the leader is to introduce a lineage with c. Every member must
// be able to decode the entry; the members of a restored cluster have stored the format already.
func (n *Node) needsLineage(c *Configuration) bool {
	unable := func(m Member) bool { return m.ID != n.cfg.ID && !n.readsLineage(m) }
	return c.Lineage.ID == 0 && (c.Lineage.Origin == Restored || n.cfg.Lineages && !slices.ContainsFunc(c.Members, unable))
}

// absentTimeouts is for how many election timeouts a member that has never started delays the
// lineage. Such a member has no data and no version yet, and may never come.
const absentTimeouts = 60

func (n *Node) readsLineage(m Member) bool {
	if r, ok := n.peerReports.find(m.ID); ok {
		return r.ReadsLineage
	}
	return m.Incarnation == 0 && n.leaderState.absentTicks(m.ID) >= absentTimeouts*n.cfg.ElectionTicks
}

func (l *leaderState) absentTicks(id NodeID) int {
	if p := l.find(id); p != nil {
		return p.silentTicks
	}
	return 0
}

// addLineage introduces a lineage with c, which is the next entry, if the cluster needs one.
func (n *Node) addLineage(c *Configuration) {
	if !n.needsLineage(c) {
		return
	}
	c.Lineage.ID, c.Lineage.Index = n.ids.Uint64()|1, n.log.last()+1
	if c.Lineage.Origin == Restored {
		c.Lineage.RevisionFloor = max(c.Lineage.RevisionFloor, n.cfg.RevisionFloor)
		for _, r := range n.peerReports.list {
			c.Lineage.RevisionFloor = max(c.Lineage.RevisionFloor, r.RevisionFloor)
		}
	}
}

// lineageOf returns the lineage ID if c binds the disk, and 0 otherwise. A joining member
// replays configurations from before its time, which may belong to an earlier lineage.
func (c *Configuration) lineageOf(id NodeID, disk Incarnation) uint64 {
	if m, ok := c.Find(id); ok && m.Incarnation == disk {
		return c.Lineage.ID
	}
	return 0
}

// updateLineage follows a change of the committed configuration. An uncommitted lineage may
// still be replaced, so it separates no members.
func (n *Node) updateLineage() {
	committed := n.configs.at(n.log.commit)
	n.lineage = committed.Config.lineageOf(n.cfg.ID, n.cfg.Incarnation)
}

// otherLineage reports whether the sender and this member have committed different lineages.
func (n *Node) otherLineage(m *Message) bool {
	return m.Lineage != 0 && n.lineage != 0 && m.Lineage != n.lineage
}

// Lineage returns the ID of the lineage that the member is known to belong to, or 0.
func (s Status) Lineage() uint64 { return s.Committed.Config.lineageOf(s.ID, s.Incarnation) }

// Votes reports whether the committed configuration counts this disk in every majority.
// Until then the cluster can't afford to lose another member.
func (s Status) Votes() bool {
	c := &s.Committed.Config
	m, ok := c.Find(s.ID)
	return ok && m.Incarnation == s.Incarnation && m.Voter && (m.OldVoter || !c.Joint())
}
