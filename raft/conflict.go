package raft

// A leader holds every committed entry (Leader Completeness), unless it was elected by members
// whose disks had lost entries. A follower that finds such a leader may hold the last copy of
// acknowledged writes. The follower changes nothing, and sends and accepts no more messages.

// contradicts reports whether a log that holds the entry id, and whose last stamp up to that
// entry is stamp (0: not given), belongs to another history than this log.
func (l *entryLog) contradicts(id EntryID, stamp uint64) bool {
	term, held := l.terms.at(id.Index)
	switch {
	case id.Index > l.commit && (!held || term != id.Term):
		return id.Term < l.term(l.commit) // otherwise an ordinary difference in the tail
	case held && term != id.Term, !held && id.Term > l.terms.prev.Term:
		return true
	}
	own, known := l.stamps.at(id.Index)
	return stamp != 0 && known && own != stamp
}

// contradictsEntries checks an AppendEntries request where it overlaps this log.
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

// contradictsSnapshot checks a snapshot before it replaces this log.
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

// halted reports whether the member takes no further part until it restarts.
func (n *Node) halted() bool { return n.fence != nil || n.conflict != 0 }
