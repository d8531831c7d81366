package raft

// This file detects a leader whose log contradicts this member's history. It is an extension to
// Raft.
//
// Leader Completeness guarantees that a leader has every committed entry, but only if no disk loses
// data. Members whose disks did lose entries can elect a leader that lacks some. A follower that
// detects such a leader may have the last copy of acknowledged writes. The follower therefore
// halts: it leaves its log unchanged, and stops sending and accepting messages.

// contradicts reports whether the entry `id` of another member's log proves that the two histories have
// diverged. `stamp` is the other log's last [Stamp] (the random ID of a term's leader) at or before that entry,
// or 0 if unknown. A term mismatch that involves only uncommitted entries is normal in Raft, and does not
// count.
func (l *entryLog) contradicts(id EntryID, stamp uint64) bool {
	term, held := l.terms.at(id.Index)
	switch {
	case id.Index > l.commit && (!held || term != id.Term):
		// The other log's entry is beyond this log's commit index, and is not in this log. That is normal,
		// unless its term is older than that of this log's last committed entry. Terms never decrease along
		// a log, so the other log then lacks that committed entry.
		return id.Term < l.term(l.commit)
	case held && term != id.Term, !held && id.Term > l.terms.prev.Term:
		return true
	}
	own, known := l.stamps.at(id.Index)
	return stamp != 0 && known && own != stamp
}

// contradictsEntries reports whether the AppendEntries request m proves that the leader's history has
// diverged from this log. It checks m.Prev, and each entry of m whose index this log has reached.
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

// haltOnConflict reports whether the entries or snapshot in a leader's message m contradict this member's
// history. If so, it halts this member, without adopting the leader's term, to preserve what may be the last
// copy of committed entries.
func (n *Node) haltOnConflict(m *Message) bool {
	found := m.Type == AppendEntries && n.log.contradictsEntries(m) ||
		m.Type == InstallSnapshot && n.log.contradictsSnapshot(m.Snapshot)
	if found {
		n.identity.conflict = m.From
		n.becomeFollower(n.term, 0, ReasonBelowCommit, m.From)
		n.event(EventConflict, ReasonBelowCommit, m.From, n.log.commit)
	}
	return found
}

// halted reports whether this member has stopped sending and accepting messages. It halts if a peer finds that
// this member's disk was rolled back, or if a leader's log contradicts this member's history. A Node never
// leaves this state.
func (n *Node) halted() bool { return n.identity.fence != nil || n.identity.conflict != 0 }

// screenLeader reports whether the caller should continue to process m. It rejects a leader's message if the
// leader's log contradicts this member's, or if a peer has reported a committed entry of a later
// term (ext_peer_reports.go).
func (n *Node) screenLeader(m *Message) bool {
	if m.Term < n.term {
		return true // the rules for terms reject m
	}
	if n.haltOnConflict(m) {
		return false
	}
	if m.Type.fromLeader() && n.identity.peerReports.deposed(m.Term) {
		n.drop(m, ReasonLowerTerm)
		return false
	}
	return true
}
