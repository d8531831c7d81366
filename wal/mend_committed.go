package wal

import (
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// A damaged entry that was never committed may have no copy anywhere. The only proof that an
// entry can't have committed is a different committed entry at or before its index. The
// methods in this file take a peer's committed entries and snapshots as a follower takes a
// leader's (Raft §5.3, §7). The caller must know that the peer has this log's history.
//
// Peers remember how far this member's log went in its current term, and disown a member that
// starts with less (raft/rollback.go). So the tail is replaced rather than cut off: the log gets
// its old length back, or ends with the peer's last committed entry, whose term the member
// adopts. The member never adopts a term without an entry of that term, which would hide a
// reverted disk from the peers.

// Disputed returns the range of committed entries that Overrule needs from a peer whose last
// committed entry is commit. It returns false if that peer's entries can't change the log.
func (m *Mend) Disputed(commit raft.EntryID) (Wanted, bool) {
	s := &m.r.state
	known := s.committed()
	damaged := slices.ContainsFunc(m.Missing(), func(w Wanted) bool { return max(w.Last, w.End.Index) > known })
	if min(commit.Index, m.oldLast) <= known || !damaged && s.last.Index >= m.oldLast {
		return Wanted{}, false
	}
	return Wanted{First: s.lastKnownBefore(known+1) + 1, Last: min(commit.Index, m.oldLast), End: commit}, true
}

// Overrule takes committed entries, in index order. If they contradict the log above its commit
// index, they replace the log's tail, damaged entries included. Overrule returns the first
// replaced index, or 0 if it changed nothing. Finish makes the change durable in one batch.
func (m *Mend) Overrule(committed []raft.Entry) raft.Index {
	s := &m.r.state
	at := slices.IndexFunc(committed, func(e raft.Entry) bool { return e.Index == s.last.Index+1 || s.contradicts(e.ID()) })
	if at < 0 || committed[at].Index <= s.committed() {
		return 0
	}
	// Damaged entries of unknown identity just before the contradiction are replaced too: each
	// is either the committed entry or can't have committed.
	prev := raft.EntryID{Index: s.lastKnownBefore(committed[at].Index)}
	prev.Term, _ = s.term(prev.Index)
	if prev.Index > s.committed() && !slices.ContainsFunc(committed, func(e raft.Entry) bool { return e.ID() == prev }) {
		return 0 // the logs may diverge earlier
	}
	tail := runAfter(prev, committed)
	if prev.Index+raft.Index(len(tail)) < committed[at].Index {
		return 0
	}
	for i := prev.Index + 1; i <= s.last.Index; i++ {
		delete(m.fetched, i)
	}
	m.r.truncateAfter(prev.Index)
	for _, e := range tail {
		if err := s.push(e.ID()); err != nil {
			panic("wal: " + err.Error()) // runAfter checked the order
		}
		m.fetched[e.Index] = e
	}
	s.learnCommitted(s.last)
	return prev.Index + 1
}

// runAfter returns the valid entries that follow prev without a gap and fit into one batch.
func runAfter(prev raft.EntryID, entries []raft.Entry) (run []raft.Entry) {
	bytes := 0
	for _, e := range entries {
		if e.Index <= prev.Index {
			continue
		}
		bytes += len(e.Data) + rowBytes
		if e.Index != prev.Index+1 || e.Term < prev.Term || !validEntry(e) || bytes > batchBytesMax/2 {
			break
		}
		run, prev = append(run, e), e.ID()
	}
	return run
}

func validEntry(e raft.Entry) bool {
	if e.Type == raft.EntryConfig {
		if _, err := raft.DecodeConfiguration(e.Data); err != nil {
			return false
		}
	}
	return e.Type != rowConfig && raft.EntryCRC(e) == e.CRC
}

// Start returns the entry before the log's first. The member needs a snapshot that ends there
// or later, unless the index is 0.
func (m *Mend) Start() raft.EntryID {
	s := &m.r.state
	if s.snapshot.Last.Index < s.prev.Index { // the entries in between are missing
		return s.snapshot.Last
	}
	return s.prev
}

// Continues reports whether the repaired log continues a snapshot that ends at last.
func (m *Mend) Continues(last raft.EntryID) bool {
	return last == m.r.state.snapshot.Last || last.Index >= m.Start().Index && m.contains(last)
}

// Advances reports whether a peer's snapshot that ends at last covers damaged entries or raises
// the commit index. A snapshot that contradicts a committed entry does neither.
func (m *Mend) Advances(last raft.EntryID) bool {
	s := &m.r.state
	if last.Index <= s.committed() {
		return m.contains(last) && m.Covers(last)
	}
	floor, _ := s.term(s.lastKnownBefore(s.committed() + 1))
	return last.Term >= floor && (m.contains(last) || last.Index > s.last.Index || s.contradicts(last))
}

// Install makes the log depend on a peer's snapshot, which must be durable. The entries after
// the snapshot stay if the log holds the snapshot's last entry; otherwise they can't have
// committed. Install changes nothing and returns false unless the snapshot Advances the log.
func (m *Mend) Install(meta raft.SnapshotMeta) bool {
	if !m.Advances(meta.Last) {
		return false
	}
	s := &m.r.state
	if m.contains(meta.Last) {
		s.compactToSnapshot(meta)
	} else {
		s.reset(meta)
		m.r.noteReset(meta)
		clear(m.fetched)
	}
	s.learnCommitted(meta.Last)
	return true
}

// committed returns the highest index that this disk knows to be committed.
func (s *state) committed() raft.Index {
	return max(s.hard.Commit, s.prev.Index, s.snapshot.Last.Index)
}

// learnCommitted raises the commit index and the term. A vote stays unless its term is over.
func (s *state) learnCommitted(id raft.EntryID) {
	s.hard = mergeHard(s.hard, raft.HardState{Term: id.Term, Commit: id.Index})
}

// identifiedBefore returns the highest index below i whose term is known.
func (s *state) lastKnownBefore(i raft.Index) raft.Index {
	for i--; i > s.prev.Index && !s.termKnown(i); i-- {
	}
	return i
}

// contradicts reports whether the log certainly has another entry at the index of id.
func (s *state) contradicts(id raft.EntryID) bool {
	if s.termKnown(id.Index) {
		term, ok := s.term(id.Index)
		return ok && term != id.Term
	}
	// Terms never decrease, so the end of the damaged range bounds the lost term.
	at := slices.IndexFunc(s.faults, func(f Fault) bool { return id.Index <= f.Last })
	return id.Term > s.faults[at].end.Term
}
