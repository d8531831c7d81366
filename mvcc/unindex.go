package mvcc

import "bytes"

// A compaction keeps the tombstones at its own revision, but Store.Bytes no longer counts them. They
// can use a lot of memory: the usual remedy for a full store is to delete a large range and compact at
// that revision, after which clients refill the quota.
//
// Reads don't need these tombstones. If the compacted revision consists only of tombstones in key
// order, they are therefore removed from the index ("unindexed"), which frees two thirds of their
// memory. They stay in the history, where watchers, Exporter and Rows read them. Chunks that hold them
// are not rewritten.

// unindexedAt returns the revision whose tombstones are kept but may be missing from the index, or 0.
func (s *Store) unindexedAt() int64 {
	if s.unindexed != s.compacted {
		return 0
	}
	return s.unindexed
}

// holdsUnindexed reports whether c may hold unindexed tombstones, which c.live doesn't count.
func (s *Store) holdsUnindexed(c *chunk) bool {
	rev := s.unindexedAt()
	return c.first.Main <= rev && rev <= c.last.Main
}

// beginInspect enters the inspect phase, which examines the records of the compacted revision rev. The
// sweep must already have dropped all older versions of their keys.
func (s *Store) beginInspect(rev int64) {
	if rev <= 0 || rev != s.compacted { // a later compaction will drop these tombstones anyway
		s.beginRewrite()
		return
	}
	s.enterPhase(phaseInspect, rev)
	s.compactor.inspected, s.compactor.lastKey = rev, nil
}

// inspectStep checks that the revision consists of tombstones in key order.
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

// unindexStep removes the inspected revision's tombstones from the index. Each is the oldest version of its key.
func (s *Store) unindexStep(left int) int {
	k := &s.compactor
	for ; left > 0; left -= 2 { // cheaper than keysPerChange: consecutive keys share copied nodes
		r, _, ok := k.cursor.next()
		if !ok || r.rev.Main > k.inspected {
			s.beginRewrite()
			return left
		}
		if it := s.tree.get(r.key); it != nil && it.find(r.rev) == 0 {
			s.dropOldest(it, 1)
		}
	}
	return 0
}

// tombstones iterates over a view's unindexed tombstones in key order.
type tombstones struct {
	rev    int64
	cursor cursor
	at     version // the current tombstone; at.at is nil at the end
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
	if t.at = at; !ok || r.rev.Main > t.rev {
		*t = tombstones{}
	}
}
