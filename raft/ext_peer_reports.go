package raft

import "slices"

// PeerReport is the state that a peer reports about itself when a connection is established.
type PeerReport struct {
	ID NodeID
	// Commit is the last entry that the peer knows to be committed. It is zero if the peer did not
	// report one, or belongs to another cluster history.
	Commit EntryID
	// Excludes is true if the peer has committed a configuration that removes this member or replaces its disk. Such
	// a peer refuses the connection without reporting Commit, so this member can't tell which candidates are up to
	// date. This member neither votes nor campaigns until the peer's next report, or until the leader changes.
	Excludes bool
	// RevisionFloor is the lowest revision at which the peer's state machine may continue (see
	// Lineage.RevisionFloor). It is set only by a peer that was restored from a backup and has had no leader
	// since.
	RevisionFloor uint64
	// Priority is the peer's Config.Priority. ElectionTicks is the peer's minimum election timeout in this member's
	// ticks, or 0 if the timeout is unknown.
	Priority      int32
	ElectionTicks int
	// Format is the peer's Config.Format, or 0 if that format is unknown.
	Format Format
}

// peerReports holds the latest PeerReport of each peer, and strengthens the election restriction.
// This is an extension to Raft.
//
// A voter compares a candidate's log with its own (Raft §5.4.1), which is not enough if the voter's
// disk was rolled back or wiped. The voter therefore also requires the candidate to have the latest
// entry that any peer has reported as committed. If no disk has lost data, every candidate that can
// win has that entry, so the rule does not reduce availability.
type peerReports struct {
	list          []PeerReport
	highestCommit EntryID // the latest entry that any peer has reported as committed
	// provisional is true if highestCommit may have been reported before this member's committed configuration listed its disk.
	provisional bool
	// waitTicks is how much longer a starting member waits for missing reports.
	waitTicks int
}

// Report records the state that a peer reported about itself when it connected, such as its last committed
// entry. The driver calls Report before it delivers that peer's first message.
func (n *Node) Report(r PeerReport) {
	w := &n.identity.peerReports
	w.list = slices.DeleteFunc(w.list, func(old PeerReport) bool {
		return old.ID == r.ID || len(w.list) >= MembersMax && !n.configs.containsMember(old.ID, n.log.commit)
	})
	w.list = append(w.list, r)
	w.raise(r)
	w.provisional = w.provisional || !n.joined()
	if n.founding() {
		// The peers may have been wiped and started over, and a commit that they reported earlier would keep this
		// empty member from joining them. An absent voter may still hold that entry, but the election needs its vote.
		w.highestCommit = EntryID{}
		for _, r := range w.list {
			w.raise(r)
		}
	}
}

// raise advances highestCommit to r.Commit, unless highestCommit is already later.
func (w *peerReports) raise(r PeerReport) {
	if !w.lacksCommitted(r.Commit) {
		w.highestCommit = r.Commit
	}
}

// expireReportedCommit clears peerReports.highestCommit once the commit index reaches it. The reported entry
// may belong to another cluster history, so keeping it could make this member refuse every vote.
//
// Until a committed entry lists its disk, a member accepts reports from any history. An entry reported at that stage is
// therefore also cleared when the member joins a cluster.
func (n *Node) expireReportedCommit() {
	w := &n.identity.peerReports
	if n.log.commit >= w.highestCommit.Index || w.provisional && n.joined() {
		w.highestCommit, w.provisional = EntryID{}, false
	}
}

// joined reports whether the committed configuration lists this member with its current disk ID.
func (n *Node) joined() bool {
	committed := n.configs.at(n.log.commit)
	m, ok := committed.Config.Find(n.cfg.ID)
	return ok && m.Incarnation == n.cfg.Incarnation
}

// lacksCommitted reports whether a log, given by its last entry, is less up to date than the latest
// entry that a peer has reported as committed.
func (w *peerReports) lacksCommitted(end EntryID) bool {
	return end.Term < w.highestCommit.Term || end.Term == w.highestCommit.Term && end.Index < w.highestCommit.Index
}

// excluded reports whether a peer has committed a configuration that removes this member or replaces its disk
// (see PeerReport.Excludes).
func (w *peerReports) excluded() bool {
	return slices.ContainsFunc(w.list, func(r PeerReport) bool { return r.Excludes })
}

// leaderChanged is called when this member gains, changes or loses its leader. It lifts two restrictions on
// voting and campaigning: the wait for reports after startup, and PeerReport.Excludes.
func (w *peerReports) leaderChanged() {
	w.waitTicks = 0
	for i := range w.list {
		w.list[i].Excludes = false
	}
}

func (w *peerReports) find(id NodeID) (*PeerReport, bool) {
	if i := slices.IndexFunc(w.list, func(r PeerReport) bool { return r.ID == id }); i >= 0 {
		return &w.list[i], true
	}
	return nil, false
}

// deposed reports whether the leader of the given term is known to be deposed, because a peer has
// reported a committed entry of a later term. A member whose disk has lost that later term must not
// help the old leader reach a quorum.
func (w *peerReports) deposed(term Term) bool { return term < w.highestCommit.Term }

// awaitsReports reports whether this member has just started and is still waiting for some voter to report
// its last committed entry (see [PeerReport]). While it waits, the member neither votes nor campaigns.
func (n *Node) awaitsReports() bool {
	w := &n.identity.peerReports
	return w.waitTicks > 0 && slices.ContainsFunc(n.config().Members, func(m Member) bool {
		_, reported := w.find(m.ID)
		return m.votes() && m.ID != n.cfg.ID && !reported
	})
}

// reportsForbid returns the reason why the peers' reports keep this member from supporting a candidate whose log has the
// given end, or ReasonNone. The candidate may be this member.
func (n *Node) reportsForbid(end EntryID) Reason {
	switch {
	case n.identity.peerReports.excluded():
		return ReasonNotVoter
	case n.awaitsReports():
		return ReasonStarted
	case n.identity.peerReports.lacksCommitted(end):
		return ReasonLogBehind
	}
	return ReasonNone
}
