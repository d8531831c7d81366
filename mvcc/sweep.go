package mvcc

import "math"

// The sweep is the first phase of a compaction. It removes the discarded versions from the index.
//
// The sweep walks the index in key order, so that it reads each leaf, and copies each leaf that a view shares, only
// once. A walk of the history would reach the leaves in random order, once for each change. To skip the keys that
// have nothing to discard, each node has a lower bound on the revision at which its subtree is due for compaction
// (node.due). The cost is therefore proportional to the changes that the compaction discards, not to the store.

// neverDue is the due revision of a key that has only its current version.
const neverDue = math.MaxInt64

// due returns the lowest revision at which a compaction discards a version of the key.
func (it *item) due() int64 {
	switch {
	case it.older == nil && it.tombstone():
		return it.main + 1
	case it.older == nil:
		return neverDue
	case it.older.list == nil && it.older.meta&tombstoneBit == 0: // the usual case, which needs no record
		return it.main
	}
	oldest, second := it.nth(0), it.nth(1)
	if oldest.tombstone() {
		return min(oldest.main+1, second.main)
	}
	return second.main
}

// firstDue returns the first leaf below n that may be due at revision rev, or nil. It raises the bound of each inner
// node that has no such leaf.
func (n *node) firstDue(rev int64) *node {
	switch {
	case n.due > rev:
		return nil
	case n.leaf():
		return n
	}
	due := int64(neverDue)
	for _, c := range n.children {
		if leaf := c.firstDue(rev); leaf != nil {
			return leaf
		}
		due = min(due, c.due)
	}
	n.due = due
	return nil
}

// sweepStep continues the sweep of a compaction at revision rev. It takes a work budget and returns the unused part.
func (s *Store) sweepStep(rev int64, left int) int {
	for left > 0 {
		leaf := s.tree.root.firstDue(rev)
		if leaf == nil {
			s.enterPhase(phaseHash, 0)
			return left
		}
		left -= 1 + s.sweepLeaf(leaf, rev, left)
	}
	return 0
}

// sweepLeaf trims the leaf's keys until the budget is used, and returns the cost. The removal of a key may join the leaf
// with a neighbor, so only a later call, which finds nothing to trim, raises the leaf's bound.
func (s *Store) sweepLeaf(leaf *node, rev int64, budget int) (cost int) {
	s.fetched += touchPasts(leaf.items)
	due, next := make([]int, 0, nodeMax), int64(neverDue)
	for i := range leaf.items {
		at := leaf.items[i].due()
		next = min(next, at)
		if at <= rev {
			due = append(due, i)
		}
	}
	if len(due) == 0 {
		leaf.due = next
		return 0
	}
	return s.trim(s.tree.mutableLeaf(leaf.items[0].key()), due, rev, budget)
}

// trim removes the versions that a compaction at rev discards from the items of a mutable leaf that are at the given
// positions. It stops when the budget is used, and returns the cost in units of CompactStep's budget.
//
// A key that keeps its newest version changes no count or bound of a node, so its item is replaced without a descent
// from the root. The other keys are removed last, because a removal moves the leaf's items.
func (s *Store) trim(leaf *node, positions []int, rev int64, budget int) (cost int) {
	s.fetched += touchTrimmed(leaf.items, positions)
	removed := make([][]byte, 0, nodeMax)
	for i := 0; i < len(positions) && cost < budget; i++ {
		it := &leaf.items[positions[i]]
		n := it.kept(rev)
		cost += s.dropRecords(it, n)
		if n == it.count() {
			removed = append(removed, it.key())
		} else {
			*it = it.from(n)
		}
	}
	for _, key := range removed {
		s.tree.delete(key)
	}
	return cost
}

// dropOldest removes the oldest version of a key from the index.
func (s *Store) dropOldest(it *item) {
	s.dropRecords(it, 1)
	if it.count() == 1 {
		s.tree.delete(it.key())
		return
	}
	rest := it.from(1)
	s.tree.set(&rest)
}

// dropRecords marks the records of a key's n oldest versions as no longer indexed. The caller must then remove those
// versions from the index. It returns the cost of both tasks in units of CompactStep's budget.
func (s *Store) dropRecords(it *item, n int) int {
	for i := range n {
		v := it.nth(i)
		v.at.drop(&v)
	}
	count := it.count()
	s.view = nil
	s.work += int64((count - n) / versionsPerKey)
	return keysPerChange + n + count/versionsPerKey
}
