package raft

// This file detects a leader whose log contradicts this member's history. It is an extension to
// Raft.
//
// Leader Completeness guarantees that a leader has every committed entry, but only if no disk loses
// data. Members whose disks did lose entries can elect a leader that lacks some. A follower that
// detects such a leader may have the last copy of acknowledged writes. The follower therefore
// halts: it leaves its log unchanged, and stops sending and accepting messages.

// contradicts reports whether another log belongs to a different history than this log. The other
// log contains the entry id, and stamp is its last [Stamp] at or before that entry, or 0 if
// unknown. Terms that differ only among uncommitted entries are normal in Raft, and are no
// contradiction.
func (l *entryLog) contradicts(id EntryID, stamp uint64) bool {
	term, held := l.terms.at(id.Index)
	switch {
	case id.Index > l.commit && (!held || term != id.Term):
		// The logs differ after the commit index. That is normal unless the other log's term is
		// older than the last committed entry's, because terms never decrease along a log.
		return id.Term < l.term(l.commit)
	case held && term != id.Term, !held && id.Term > l.terms.prev.Term:
		return true
	}
	own, known := l.stamps.at(id.Index)
	return stamp != 0 && known && own != stamp
}

// contradictsEntries applies contradicts to the preceding entry of an AppendEntries request, and to
// each of its entries at an index that this log has.
func (l *entryLog) contradictsEntries(m *Message) bool {
	if l.contradicts(m.Prev, m.Stamp) {
		return true
	}
	for k := 0; k < len(m.Entries) && m.Entries[k].Index <= l.last(); k++ {
		if e := &m.Entries[k]; l.contradicts(e.ID(), stampOf(e)) {
			return true
		}
	}
	return false
}

// contradictsSnapshot reports whether a received snapshot belongs to a different history than this
// log.
func (l *entryLog) contradictsSnapshot(meta *SnapshotMeta) bool {
	stamp, _ := meta.Stamps.at(meta.Last.Index)
	return l.contradicts(meta.Last, stamp) || l.contradicts(meta.Config.At, 0) ||
		l.stamps.Differ(meta.Stamps, min(l.commit, meta.Last.Index))
}

// haltOnConflict halts the member if a leader's message contradicts its log, and reports
// whether it did. The member doesn't adopt the leader's term.
func (n *Node) haltOnConflict(m *Message) bool {
	found := m.Type == AppendEntries && n.log.contradictsEntries(m) ||
		m.Type == InstallSnapshot && n.log.contradictsSnapshot(m.Snapshot)
	if found {
		n.conflict = m.From
		n.becomeFollower(n.term, 0, ReasonBelowCommit, m.From)
		n.event(EventConflict, ReasonBelowCommit, m.From, n.log.commit)
	}
	return found
}

// halted reports whether the member has stopped participating, because a peer found its disk rolled
// back or because a leader contradicted its log. A Node never leaves this state.
func (n *Node) halted() bool { return n.fence != nil || n.conflict != 0 }
