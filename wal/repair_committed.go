package wal

import (
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// A corrupt entry that was never committed may have no copy on any peer. It can be discarded only with proof
// that it was not committed: a committed entry that conflicts with this log at or before the corrupt entry's
// index. The methods in this file accept a peer's committed entries and snapshots in the way that a follower
// accepts a leader's (Raft §5.3, §7). The caller must verify that the peer belongs to the same cluster history.
//
// Peers record the highest index that this member acknowledged in its current term. If the member
// restarts with a shorter log in that term, the peers conclude that its disk was replaced with an older
// copy (raft/ext_rollback.go). A repair therefore replaces the log's tail, and never just truncates it:
// either the log regains its old length, or it ends with the peer's last committed entry and the member
// adopts that entry's term. The member never adopts a term without an entry of that term, because the
// peers could then miss a real loss of data.

// Disputed returns the range of a peer's committed entries that could replace this log's damaged uncommitted
// tail, given the peer's last committed entry. The caller fetches the range and passes the entries to
// [Repair.Overrule]. The second result is false if there is nothing to fetch from this peer.
func (m *Repair) Disputed(commit raft.EntryID) (Wanted, bool) {
	s := &m.r.state
	known := s.committed()
	damaged := slices.ContainsFunc(m.Missing(), func(w Wanted) bool { return max(w.Last, w.End.Index) > known })
	if min(commit.Index, m.oldLast) <= known || !damaged && s.last.Index >= m.oldLast {
		return Wanted{}, false
	}
	return Wanted{First: s.lastKnownBefore(known+1) + 1, Last: min(commit.Index, m.oldLast), End: commit}, true
}

// Overrule resolves a conflict between the log's uncommitted tail and a peer's committed entries, which must
// be in index order. If they conflict with the tail or extend it, they replace the tail from that point,
// including any corrupt entries. Overrule returns the first replaced index, or 0 if it changed nothing.
// [Repair.Finish] makes the change durable in one batch.
func (m *Repair) Overrule(committed []raft.Entry) raft.Index {
	s := &m.r.state
	at := slices.IndexFunc(committed, func(e raft.Entry) bool { return e.Index == s.last.Index+1 || s.contradicts(e.ID()) })
	if at < 0 || committed[at].Index <= s.committed() {
		return 0
	}
	// Also replace any corrupt entries with unknown terms just before the conflict. This is safe: each of them
	// either equals the peer's committed entry at its index, or differs from it and so was never committed.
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

// runAfter returns the longest run of valid, consecutive entries that follows prev and fits in one batch.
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

// Start returns the entry before the log's first entry. Unless that entry's index is 0, the log is
// usable only with a snapshot that includes the entry.
func (m *Repair) Start() raft.EntryID {
	s := &m.r.state
	if s.snapshot.Last.Index < s.prev.Index { // the log's first entries are lost
		return s.snapshot.Last
	}
	return s.prev
}

// Continues reports whether the repaired log can be used with a snapshot that ends at the given entry, that is,
// whether the log continues from that snapshot without a gap.
func (m *Repair) Continues(last raft.EntryID) bool {
	return last == m.r.state.snapshot.Last || last.Index >= m.Start().Index && m.contains(last)
}

// Advances reports whether a peer's snapshot that ends at the given entry would cover corrupt entries or raise
// the commit index. It returns false for a snapshot that conflicts with a committed entry.
func (m *Repair) Advances(last raft.EntryID) bool {
	s := &m.r.state
	if last.Index <= s.committed() {
		return m.contains(last) && m.Covers(last)
	}
	minTerm, _ := s.term(s.lastKnownBefore(s.committed() + 1))
	return last.Term >= minTerm && (m.contains(last) || last.Index > s.last.Index || s.contradicts(last))
}

// Install installs a peer's snapshot, which must be durable. If the log contains the snapshot's last entry, the
// later entries are kept. If it does not, any later entries can't have been committed, and the whole log is
// discarded. Install returns false and changes nothing unless [Repair.Advances] is true.
func (m *Repair) Install(meta raft.SnapshotMeta) bool {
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

// committed returns the highest index that is known locally to be committed.
func (s *state) committed() raft.Index {
	return max(s.hard.Commit, s.prev.Index, s.snapshot.Last.Index)
}

// learnCommitted records that the given entry is committed. It raises the commit index to at least id.Index,
// and the current term to at least id.Term. The vote is cleared only if the term increases.
func (s *state) learnCommitted(id raft.EntryID) {
	s.hard = mergeHard(s.hard, raft.HardState{Term: id.Term, Commit: id.Index})
}

// lastKnownBefore returns the highest index below i whose term is known.
func (s *state) lastKnownBefore(i raft.Index) raft.Index {
	for i--; i > s.prev.Index && !s.termKnown(i); i-- {
	}
	return i
}

// contradicts reports whether the log is known to have an entry with a different term at id.Index.
func (s *state) contradicts(id raft.EntryID) bool {
	if s.termKnown(id.Index) {
		term, ok := s.term(id.Index)
		return ok && term != id.Term
	}
	// The entry's term is lost. Terms never decrease, so the term was at most that of the known entry at
	// the end of the corrupt range.
	at := slices.IndexFunc(s.faults, func(f Fault) bool { return id.Index <= f.Last })
	return id.Term > s.faults[at].end.Term
}
