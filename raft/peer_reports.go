package raft

import "slices"

// PeerReport is what a peer says about itself when a connection is made.
type PeerReport struct {
	ID NodeID
	// Commit is the last entry that the peer knows to be committed. It is zero if the peer
	// doesn't say, or belongs to another history.
	Commit EntryID
	// Resumed: the cluster has continued from reverted disks, and the peer has the entry that records
	// this while this member does not. What this member remembers of the peer no longer counts.
	Resumed bool
	// ReadsLineage: the peer's version decodes lineages and stamps.
	ReadsLineage bool
	// RevisionFloor is the Lineage.RevisionFloor of a restored peer that has had no leader yet.
	RevisionFloor uint64
}

// witnesses collects the peers' reports. A voter compares a candidate's log with its own log
// (Raft §5.4.1), which is not enough if the voter's disk was reverted or wiped. So the voter
// also compares it with the last entry that any peer knows to be committed. A candidate that
// could win among intact disks holds that entry, so the rule costs no availability.
type peerReports struct {
	list          []PeerReport
	highestCommit EntryID // the highest Commit
	// waitTicks is how much longer a starting member waits for missing reports.
	waitTicks int
	// bootstrapHeld: see HoldFounding.
	bootstrapHeld bool
}

// HoldFounding keeps a member with an empty log from campaigning, or lets it campaign again. The
// driver sets the hold while a peer's address belongs to a member with data of another cluster.
func (n *Node) HoldFounding(hold bool) { n.peerReports.bootstrapHeld = hold }

// Report takes a peer's report. The driver calls it before the peer's first message.
func (n *Node) Report(r PeerReport) {
	w := &n.peerReports
	w.list = slices.DeleteFunc(w.list, func(old PeerReport) bool {
		return old.ID == r.ID || len(w.list) >= MembersMax && !n.configs.containsMember(old.ID, n.log.commit)
	})
	w.list = append(w.list, r)
	if r.Resumed {
		n.peerMarks.drop(r.ID)
	}
	if !w.lacksCommitted(r.Commit) {
		w.highestCommit = r.Commit
	}
	// A founding leader would go on to write entries with the same terms and indexes as the peer's.
	if n.role == Leader && n.ConfigAt().Index == 0 && w.lacksCommitted(n.log.end()) {
		n.becomeFollower(n.term, 0, ReasonLogBehind, r.ID)
	}
}

// commitAdvanced drops a floor that this member's own commit index has reached. If the floor came
// from a fork with a higher term, it would otherwise block every later vote.
func (w *peerReports) commitAdvanced(i Index) {
	if i >= w.highestCommit.Index {
		w.highestCommit = EntryID{}
	}
}

// lacksCommitted reports whether a log that ends at end lacks a committed entry.
func (w *peerReports) lacksCommitted(end EntryID) bool {
	return end.Term < w.highestCommit.Term || end.Term == w.highestCommit.Term && end.Index < w.highestCommit.Index
}

func (w *peerReports) find(id NodeID) (PeerReport, bool) {
	if i := slices.IndexFunc(w.list, func(r PeerReport) bool { return r.ID == id }); i >= 0 {
		return w.list[i], true
	}
	return PeerReport{}, false
}

// deposed reports whether an entry of a later term than a leader's is committed. A member whose
// disk has lost that term must not give the earlier leader a quorum.
func (w *peerReports) deposed(term Term) bool { return term < w.highestCommit.Term }

// awaitsReports reports whether this member has just started and a voter has yet to report.
// Until then the member neither votes nor campaigns.
func (n *Node) awaitsReports() bool {
	w := &n.peerReports
	return w.waitTicks > 0 && slices.ContainsFunc(n.config().Members, func(m Member) bool {
		_, reported := w.find(m.ID)
		return m.votes() && m.ID != n.cfg.ID && !reported
	})
}
