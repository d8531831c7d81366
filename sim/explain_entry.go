package sim

import (
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// entryOf explains the entry at an index of one member's log.
func (x *explainer) entryOf(node raft.NodeID, index raft.Index) *Explanation {
	e := &Explanation{Title: fmt.Sprintf("Entry %d on n%d", index, node)}
	m := x.view(node)
	switch {
	case m != nil && index > 0 && uint64(index) < m.First:
		e.say("n%d has replaced the entries before index %d with a snapshot.", node, m.First)
		e.cite("§7", "raft/snapshot.go")
		return e
	case m == nil || m.termAt(index) == 0:
		e.say("The log of n%d has no entry at this index now.", node)
		return e
	}
	id := raft.EntryID{Index: index, Term: m.termAt(index)}
	e.Title = fmt.Sprintf("Entry %d, term %d%s", id.Index, id.Term, x.content(id))
	if config := x.ledger.entry(id).config; config != "" {
		e.say("This entry holds %s.", config)
	}
	x.commitment(e, id)
	x.knowledge(e, m, id)
	x.ownCopy(e, m, id)
	return e
}

func (x *explainer) content(id raft.EntryID) string {
	switch r := x.ledger.entry(id); {
	case r.appended != never && r.kind == raft.EntryNoop:
		return ": no-op"
	case r.appended != never && r.kind == raft.EntryConfig:
		return ": configuration"
	case x.labels[id] != "":
		return ": " + x.labels[id]
	}
	return ""
}

// commitment says whether an entry is committed, whatever the members know.
func (x *explainer) commitment(e *Explanation, id raft.EntryID) {
	r := x.ledger.entry(id)
	rival, replaced := x.committedInstead(id)
	switch {
	case replaced && x.forcedBetween(id, rival):
		e.say("Abandoned: an operator forced a member to start a new cluster, whose log has another entry at index %d.", id.Index)
		e.cite("", "member/replica/force_new_cluster.go")
	case replaced && min(r.marked, r.committed) <= x.now:
		e.say("Conflict: this entry and an entry of term %d have both been treated as committed at index %d. Raft's rules exist to prevent that.", rival.Term, id.Index)
		e.cite("§5.4.3", "raft/commit.go")
	case r.committed <= x.now && r.forced:
		e.say("Committed: an operator forced n%d to start a new cluster from its own log, without a majority of the old one.", r.markedBy)
		e.cite("", "member/replica/force_new_cluster.go")
	case r.committed <= x.now && r.through == id:
		e.say("Committed: the leader of term %d created this entry and replicated it on a majority.", id.Term)
		e.cite("§5.3", "raft/commit.go")
	case r.committed <= x.now:
		e.say("Committed: the leader of term %d replicated its entry %d on a majority, which also commits all preceding entries.", r.through.Term, r.through.Index)
		e.cite("§5.3", "raft/commit.go")
	case r.marked <= x.now && r.flaw == flawEarlierTerm:
		e.say("Wrongly marked as committed: n%d counted the replicas of an entry from an earlier term, which Raft forbids.", r.markedBy)
		e.cite("§5.4.2", "raft/commit.go")
		x.threat(e, id)
	case r.marked <= x.now:
		e.say("Wrongly marked as committed: n%d advanced its commit index before a majority had the entry on disk.", r.markedBy)
		e.cite("Figure 2", "raft/persist.go")
	case replaced:
		e.say("Not committed, and it never will be: an entry of term %d is committed at index %d.", rival.Term, id.Index)
		e.cite("§5.3", "raft/append.go")
	default:
		x.uncommitted(e, id)
	}
	if disks := x.names(func(m *memberView) bool { return x.onDisk(m, id) }); disks != "" {
		e.say("It is on disk on %s.", disks)
	} else {
		e.say("No member has it on disk.")
	}
}

// committedInstead returns another entry that is committed at the same index.
func (x *explainer) committedInstead(id raft.EntryID) (raft.EntryID, bool) {
	for _, other := range x.ledger.decided[id.Index] {
		if other != id && x.ledger.entry(other).committed <= x.now && !x.forcedBetween(other, id) {
			return other, true
		}
	}
	return raft.EntryID{}, false
}

// forcedBetween reports whether one entry is from before a forced new cluster, and the other from after it.
func (x *explainer) forcedBetween(before, after raft.EntryID) bool {
	return slices.ContainsFunc(x.ledger.forced, func(first raft.EntryID) bool {
		return x.ledger.entry(first).committed <= x.now && before.Term < first.Term && first.Term <= after.Term
	})
}

func (x *explainer) onDisk(m *memberView, id raft.EntryID) bool {
	if uint64(id.Index) < m.First { // in a snapshot
		return x.ledger.entry(id).committed <= x.now
	}
	return m.termAt(id.Index) == id.Term && uint64(id.Index) <= m.Durable &&
		!slices.Contains(m.Rotten, uint64(id.Index)) && !x.ledger.isPhantom(m.id, id.Index, x.now)
}

// uncommitted explains the conditions for an entry's commitment.
func (x *explainer) uncommitted(e *Explanation, id raft.EntryID) {
	e.cite("§5.3", "raft/commit.go")
	switch l := x.leader(); {
	case l == nil || raft.Term(l.Term) < id.Term:
		e.say("Not committed, and there is no leader of term %d or later now. A later leader may commit the entry or overwrite it.", id.Term)
	case l.termAt(id.Index) != id.Term:
		e.say("Not committed. n%d, the leader of term %d, does not have this entry. A follower deletes an entry that conflicts with one from its leader, so this entry can be committed only if a member that still has it is elected.", l.id, l.Term)
		e.cite("§5.3", "raft/append.go")
	case raft.Term(l.Term) > id.Term:
		e.say("Not committed. The entry is from term %d, and n%d leads term %d. However many replicas it has, this leader commits it only when a majority stores a later entry from the leader's own term.", id.Term, l.id, l.Term)
		e.cite("§5.4.2", "raft/commit.go")
		x.threat(e, id)
	case x.ledger.configAt(l.id, x.now).Joint():
		e.say("Not committed yet. During a membership change, n%d needs a majority of the old voters and a majority of the new voters.", l.id)
		e.cite("§6", "raft/quorum.go")
	default:
		e.say("Not committed yet. It commits when n%d has replicated it on %d of the %d voters in term %d.", l.id, len(l.Voters)/2+1, len(l.Voters), l.Term)
	}
}

// threat names a member that lacks the entry and whose log could win an election.
func (x *explainer) threat(e *Explanation, id raft.EntryID) {
	for _, c := range x.members {
		end := raft.EntryID{Index: c.last(), Term: c.termAt(c.last())}
		config := x.ledger.configAt(c.id, x.now)
		if self, _ := config.Find(c.id); !self.Voter || end.Term <= id.Term || uint64(id.Index) < c.First || c.termAt(id.Index) == id.Term {
			continue
		}
		if config.Quorum(func(voter raft.NodeID) bool { return x.view(voter).notAheadOf(end) }) {
			e.say("n%d lacks this entry, but its log ends in term %d and is at least as up-to-date as a majority's. n%[1]d could be elected and overwrite the entry.", c.id, end.Term)
			return
		}
	}
}

// notAheadOf is the election restriction (Raft §5.4.1). It is false if the end of the log is unknown.
func (m *memberView) notAheadOf(end raft.EntryID) bool {
	if m == nil || len(m.log) == 0 {
		return false
	}
	term := m.termAt(m.last())
	return term < end.Term || term == end.Term && m.last() <= end.Index
}

// knowledge says whether one member knows that a committed entry is committed.
func (x *explainer) knowledge(e *Explanation, m *memberView, id raft.EntryID) {
	committed := x.ledger.entry(id).committed <= x.now
	switch reached := m.Commit >= uint64(id.Index); {
	case !m.Up && x.ledger.isPhantom(m.id, id.Index, x.now):
		e.say("n%d is down.", m.id)
	case !m.Up:
		e.say("n%d is down; this is the copy on its disk.", m.id)
	case reached && committed:
		e.say("n%d knows that the entry is committed: its commit index is %d.", m.id, m.Commit)
	case reached:
		e.say("n%d treats the entry as committed: its commit index is %d.", m.id, m.Commit)
	case committed && m.leads():
		e.say("n%d does not know yet that the entry is committed: its commit index is %d. A leader advances its commit index when a majority has acknowledged an entry of its term.", m.id, m.Commit)
	case committed:
		e.say("n%d does not know yet that the entry is committed: its commit index is %d. A follower learns the commit index from the leader's messages.", m.id, m.Commit)
	}
}

// ownCopy describes a member's copy if the copy is not safely on disk.
func (x *explainer) ownCopy(e *Explanation, m *memberView, id raft.EntryID) {
	switch index := uint64(id.Index); {
	case slices.Contains(m.Rotten, index):
		e.say("The copy on n%d is corrupt.", m.id)
	case index > m.Durable:
		e.say("n%d has not finished syncing its copy.", m.id)
	case x.ledger.isPhantom(m.id, id.Index, x.now) && x.ledger.w.variant.unsynced:
		e.say("n%d has treated its copy as stored without syncing it, so the data may never have reached the disk.", m.id)
	case x.ledger.isPhantom(m.id, id.Index, x.now):
		e.say("n%d has treated its copy as synced, but it retried a failed sync, so the data may never have reached the disk.", m.id)
	}
}
