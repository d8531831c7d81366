package mvcc

import "bytes"

// A compaction keeps the tombstones at exactly its own revision, because a watch may start there and must see the
// deletes. Store.Bytes no longer counts these tombstones, but they can use a lot of memory: the usual remedy for a
// full store is to delete a large range and compact at that revision, after which clients fill the store up to the
// quota again.
//
// Range requests don't need these tombstones. If the compacted revision consists only of tombstones in key order,
// they are therefore removed from the key index ("unindexed"), which frees two thirds of their memory. They stay
// in the history, where watchers, Exporter and Rows read them. Compaction doesn't rewrite the chunks that hold
// them.

// unindexedAt returns the compacted revision if compaction has begun to remove that revision's tombstones from the
// key index, and 0 if it hasn't.
func (s *Store) unindexedAt() int64 {
	if s.unindexed != s.compacted {
		return 0
	}
	return s.unindexed
}

// holdsUnindexed reports whether c may hold tombstones that are still needed although the index no longer
// references them. Compaction must not rewrite such a chunk, because a rewrite keeps only the records that the
// index references.
func (s *Store) holdsUnindexed(c *chunk) bool {
	rev := s.unindexedAt()
	return c.first.Main <= rev && rev <= c.last.Main
}

// beginInspect starts the compaction phase that checks whether rev, the compaction's revision, consists only of
// tombstones, which can then be removed from the index. All older versions of their keys must already have been
// removed from the index.
func (s *Store) beginInspect(rev int64) {
	if rev <= 0 || rev != s.compacted { // a later compaction will drop these tombstones anyway
		s.beginRewrite()
		return
	}
	s.enterPhase(phaseInspect, rev)
	s.compactor.inspected, s.compactor.lastKey = rev, nil
}

// inspectStep continues to check that the compaction's revision consists only of tombstones in key order. If the
// check passes, it starts the phase that removes them from the index. If the check fails, it skips to the rewrite
// phase. It takes a work budget and returns the unused part.
func (s *Store) inspectStep(left int) int {
	k := &s.compactor
	for ; left > 0; left-- {
		r, _, ok := k.cursor.next()
		switch {
		case !ok || r.rev.Main > k.inspected:
			s.unindexed, s.view = k.inspected, nil
			s.enterPhase(phaseUnindex, k.inspected)
			return left
		case !r.tombstone() || bytes.Compare(k.lastKey, r.key) >= 0:
			s.beginRewrite()
			return left
		}
		k.lastKey = r.key
	}
	return 0
}

// unindexStep removes more of the tombstones at the compaction's revision from the index; range requests don't need
// them. Each is the oldest version of its key, because the earlier versions have already been removed. unindexStep
// takes a work budget and returns the unused part.
func (s *Store) unindexStep(left int) int {
	k := &s.compactor
	// A removal costs 2 rather than keysPerChange, because consecutive keys are in the same tree nodes, which are
	// copied only once.
	for ; left > 0; left -= 2 {
		r, _, ok := k.cursor.next()
		if !ok || r.rev.Main > k.inspected {
			s.beginRewrite()
			return left
		}
		if it := s.tree.get(r.key); it != nil && it.find(r.rev) == 0 {
			s.dropOldest(it)
		}
	}
	return 0
}

// tombstones iterates in key order over the tombstones at a view's compacted revision, reading them from the history.
// It yields nothing unless compaction has begun to remove them from the index.
type tombstones struct {
	rev    int64
	cursor cursor
	at     version // the current tombstone; zero once the iterator is exhausted
}

func (v *View) tombstones() *tombstones {
	t := &tombstones{rev: v.unindexed}
	if t.rev > 0 {
		t.cursor = v.log.seek(t.rev)
		t.advance()
	}
	return t
}

func (t *tombstones) more() bool { return t.at.at != nil }

func (t *tombstones) advance() {
	r, at, ok := t.cursor.next()
	t.at = at
	if !ok || r.rev.Main > t.rev {
		*t = tombstones{}
	}
}
