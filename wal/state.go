package wal

import (
	"fmt"
	"slices"
	"sort"

	"github.com/holdfast-db/holdfast/raft"
)

// span records the position of the batch that stores the consecutive entries [first, last].
type span struct {
	first, last raft.Index
	at          Pos
	// bytes is the size of the whole batch's payload.
	bytes uint32
}

// state is the log's in-memory index: everything but the entries' data. Recovery builds it from the batches,
// and the open Log updates it with each write.
//
// Invariants:
//  1. The log contains the entries from first() through last.Index. prev is the entry before first().
//  2. spans are sorted and contiguous, and cover exactly these entries, except that entries in faults may
//     have no span.
//  3. terms lists the first entry of each term in the log, in order.
//  4. configs lists the configuration entries in the log, in order.
type state struct {
	prev, last raft.EntryID
	hard       raft.HardState
	// snapshot is the oldest snapshot that the log depends on.
	snapshot raft.SnapshotMeta
	terms    []raft.EntryID
	configs  []raft.ConfigAt
	spans    []span
	faults   []Fault
}

func (s *state) first() raft.Index { return s.prev.Index + 1 }

// startAfter empties the log, so that its next entry follows prev.
func (s *state) startAfter(prev raft.EntryID) {
	s.prev, s.last = prev, prev
	s.terms, s.configs, s.spans, s.faults = nil, nil, nil, nil
}

// reset replaces the log with a snapshot.
func (s *state) reset(meta raft.SnapshotMeta) {
	s.startAfter(meta.Last)
	s.snapshot = meta
}

// term returns the term of the entry at index i, or false if i is outside [prev.Index, last.Index].
func (s *state) term(i raft.Index) (raft.Term, bool) {
	if i == s.prev.Index {
		return s.prev.Term, true
	}
	if i < s.prev.Index || i > s.last.Index {
		return 0, false
	}
	n := sort.Search(len(s.terms), func(k int) bool { return s.terms[k].Index > i })
	if n == 0 {
		return 0, false
	}
	return s.terms[n-1].Term, true
}

// contains reports whether id is the index and term of an entry in the log, or of prev. Corrupt entries count
// too.
func (s *state) contains(id raft.EntryID) bool {
	t, ok := s.term(id.Index)
	return ok && t == id.Term
}

// truncate removes the entries after the given index, which must be in [prev.Index, last.Index].
func (s *state) truncate(to raft.Index) {
	t, ok := s.term(to)
	if !ok {
		panic(fmt.Sprintf("wal: truncate to %d outside of (%v, %v]", to, s.prev, s.last))
	}
	s.last = raft.EntryID{Index: to, Term: t}
	s.terms = truncateList(s.terms, func(id raft.EntryID) raft.Index { return id.Index }, to)
	s.configs = truncateList(s.configs, func(c raft.ConfigAt) raft.Index { return c.At.Index }, to)
	s.spans = truncateList(s.spans, func(p span) raft.Index { return p.first }, to)
	if n := len(s.spans); n > 0 {
		s.spans[n-1].last = min(s.spans[n-1].last, to)
	}
	s.faults = truncateList(s.faults, func(f Fault) raft.Index { return f.First }, to)
	for i := range s.faults {
		f := s.faults[i].truncatedAt(to)
		if f.end.Index > to {
			f.end = s.last
		}
		s.faults[i] = f
	}
}

// truncatedAt returns the part of f up to and including the given index.
func (f Fault) truncatedAt(to raft.Index) Fault {
	if f.Last > to {
		keep := int(to + 1 - f.First)
		f.Last = to
		f.Terms = f.Terms[:min(keep, len(f.Terms))]
		f.CRCs = f.CRCs[:min(keep, len(f.CRCs))]
	}
	return f
}

// truncateList removes the elements after the given index. The list must be sorted by index.
func truncateList[T any](list []T, index func(T) raft.Index, to raft.Index) []T {
	n := sort.Search(len(list), func(i int) bool { return index(list[i]) > to })
	clear(list[n:])
	return list[:n]
}

// push appends an entry's index and term. It returns an error if the entry can't follow the log's last entry.
func (s *state) push(id raft.EntryID) error {
	if id.Index != s.last.Index+1 || id.Term < s.last.Term {
		return fmt.Errorf("entry %v can't follow %v", id, s.last)
	}
	if len(s.terms) == 0 || s.terms[len(s.terms)-1].Term != id.Term {
		s.terms = append(s.terms, id)
	}
	s.last = id
	return nil
}

// skipTo extends the log over a range of corrupt entries, so that the given entry becomes the log's
// last. The terms recorded for the skipped entries may be guesses (see [state.termKnown]), so the log
// can't be opened until those entries are repaired or discarded.
func (s *state) skipTo(to raft.EntryID) {
	if to.Index <= s.prev.Index {
		faults := s.faults
		s.startAfter(to)
		s.faults = faults
		return
	}
	if len(s.terms) == 0 || to.Term > s.terms[len(s.terms)-1].Term {
		at := to.Index
		if to.Term == s.last.Term {
			at = s.last.Index + 1 // terms never decrease, so the skipped entries have this term
		}
		s.terms = append(s.terms, raft.EntryID{Index: at, Term: to.Term})
	}
	s.last = to
}

// compact discards the entries before index first. It panics if first is greater than last.Index+1.
func (s *state) compact(first raft.Index) {
	if first <= s.first() {
		return
	}
	t, ok := s.term(first - 1)
	if !ok {
		panic(fmt.Sprintf("wal: compact to %d outside of (%v, %v]", first, s.prev, s.last))
	}
	s.prev = raft.EntryID{Index: first - 1, Term: t}
	s.spans = slices.Clone(s.spans[sort.Search(len(s.spans), func(i int) bool { return s.spans[i].last >= first }):])
	if len(s.spans) > 0 {
		s.spans[0].first = max(s.spans[0].first, first)
	}
	n := sort.Search(len(s.terms), func(i int) bool { return s.terms[i].Index > first })
	if s.terms = slices.Clone(s.terms[max(0, n-1):]); len(s.terms) > 0 && s.terms[0].Index < first {
		s.terms[0].Index = first
	}
	if first > s.last.Index {
		s.terms = nil
	}
	s.configs = slices.Clone(s.configs[sort.Search(len(s.configs), func(i int) bool { return s.configs[i].At.Index >= first }):])
}

// mergeHard combines two hard states so that nothing regresses. The result has the higher term, any vote cast
// in that term, and the higher commit index.
func mergeHard(a, b raft.HardState) raft.HardState {
	switch {
	case b.Term > a.Term:
		a.Term, a.Vote = b.Term, b.Vote
	case b.Term == a.Term && a.Vote == 0:
		a.Vote = b.Vote
	}
	a.Commit = max(a.Commit, b.Commit)
	return a
}
