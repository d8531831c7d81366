package mvcc

import (
	"bytes"
	"fmt"
)

// CheckInvariants walks the whole store and checks what its types promise.
func (s *Store) CheckInvariants() error {
	if _, err := s.tree.root.check(nil, nil, true); err != nil {
		return err
	}
	if err := s.tree.root.checkDue(0); err != nil {
		return err
	}
	if err := s.checkHistory(); err != nil {
		return err
	}
	var fresh uint64
	live := map[*chunk]int{}
	var bad error
	s.tree.ascend(span{open: true}, func(it *item) bool {
		bad = s.checkItem(it)
		for i := range it.count() {
			v := it.nth(i)
			live[v.at] += v.encodedBytes()
		}
		if r := it.load(); !r.tombstone() {
			fresh += sumRecord(&r)
		}
		return bad == nil
	})
	if bad != nil {
		return bad
	}
	if fresh != s.state.live {
		return fmt.Errorf("live hash %x, computed again %x", s.state.live, fresh)
	}
	merging := s.compactor.merge.sources > 0
	for i, c := range s.log.chunks {
		if !merging && c.live != live[c] {
			return fmt.Errorf("chunk %d counts %d live bytes of %d", i, c.live, live[c])
		}
	}
	return nil
}

func (s *Store) checkHistory() error {
	for i, c := range s.log.chunks {
		if c.used == 0 {
			return fmt.Errorf("chunk %d has no record", i)
		}
	}
	cur, last := s.log.extent().seek(0), Revision{}
	for {
		r, v, ok := cur.next()
		if !ok {
			return nil
		}
		it := s.tree.get(r.key)
		if indexed := it != nil && it.find(r.rev) >= 0; v.indexed() != indexed {
			return fmt.Errorf("the index has %q at %v: %t, but its chunk says the opposite", r.key, r.rev, indexed)
		}
		if !last.Less(r.rev) || r.rev.Main > s.rev {
			return fmt.Errorf("history has %v after %v", r.rev, last)
		}
		last = r.rev
	}
}

func (s *Store) checkItem(it *item) error {
	for i := range it.count() {
		v := it.nth(i)
		if !bytes.Equal(v.key(), it.key()) {
			return fmt.Errorf("%q has a version of %q", it.key(), v.key())
		}
		r := v.load()
		if r.rev.Main != v.main || r.tombstone() != v.tombstone() {
			return fmt.Errorf("%q: version and record disagree", it.key())
		}
		if i == 0 {
			if v.tombstone() && v.main > s.compacted {
				return fmt.Errorf("%q begins with a tombstone at %d", it.key(), v.main)
			}
			continue
		}
		old := it.nth(i - 1)
		if !old.less(&v) || old.tombstone() && v.tombstone() {
			return fmt.Errorf("%q: versions %v, %v", it.key(), old.revision(), v.revision())
		}
	}
	if !s.Compacting() && it.kept(s.compacted) > 0 {
		return fmt.Errorf("%q wasn't compacted", it.key())
	}
	return nil
}

// check returns the depth of n, whose keys are in [lo, hi).
func (n *node) check(lo, hi []byte, root bool) (depth int, err error) {
	sum := node{items: n.items, children: n.children}
	sum.recount()
	switch {
	case sum.live != n.live:
		return 0, fmt.Errorf("node counts %d live keys of %d", n.live, sum.live)
	case sum.newest > n.newest:
		return 0, fmt.Errorf("node's newest %d is below %d", n.newest, sum.newest)
	case n.size() > nodeMax, n.size() == 0 && !(root && n.leaf()), root && !n.leaf() && n.size() < 2:
		return 0, fmt.Errorf("node of size %d", n.size())
	}
	for i := range n.keyCount() {
		common := int(n.heads.common)
		if n.heads.known && (!bytes.HasPrefix(n.key(i), n.key(0)[:common]) || n.heads.of[i] != headOf(n.key(i)[common:])) {
			return 0, fmt.Errorf("key %q has head %x after %d common bytes", n.key(i), n.heads.of[i], common)
		}
	}
	if n.leaf() {
		for i := range n.items {
			it := &n.items[i]
			if lo != nil && bytes.Compare(it.key(), lo) < 0 || hi != nil && bytes.Compare(it.key(), hi) >= 0 {
				return 0, fmt.Errorf("key %q outside [%q, %q)", it.key(), lo, hi)
			}
			lo = append(bytes.Clone(it.key()), 0)
		}
		return 1, nil
	}
	if len(n.keys) != len(n.children)-1 {
		return 0, fmt.Errorf("%d keys between %d children", len(n.keys), len(n.children))
	}
	for i, c := range n.children {
		from, to := lo, hi
		if i > 0 {
			from = n.keys[i-1]
		}
		if i < len(n.keys) {
			to = n.keys[i]
		}
		d, err := c.check(from, to, false)
		if err != nil {
			return 0, err
		}
		if depth != 0 && d != depth {
			return 0, fmt.Errorf("leaves at depths %d and %d", depth, d)
		}
		depth = d
	}
	return depth + 1, nil
}

// checkDue checks that a compaction below n.due, or below the bound of an ancestor, discards nothing in n's subtree.
func (n *node) checkDue(ancestors int64) error {
	due := max(ancestors, n.due)
	for _, it := range n.items {
		if it.kept(due-1) > 0 {
			return fmt.Errorf("%q is due before %d", it.key(), due)
		}
	}
	for _, c := range n.children {
		if err := c.checkDue(due); err != nil {
			return err
		}
	}
	return nil
}

// DropViewIfMerging reports whether a merge is in progress. If so, the next view is a new one, as after a write.
func (s *Store) DropViewIfMerging() bool {
	if s.compactor.merge.sources == 0 {
		return false
	}
	s.view = nil
	return true
}

// CheckInvariants checks that each lagging watcher is in the right queue, and that the groups count the queues.
func (h *Hub) CheckInvariants() error {
	queued, ready := 0, map[*group]int{}
	for e := h.ready.Front(); e != nil; e = e.Next() {
		s := e.Value.(*stream)
		if s.inReady != e || s.turn() == nil {
			return fmt.Errorf("stream %d is ready with %d lagging watchers", s.id, s.lagging.Len())
		}
		for l := s.lagging.Front(); l != nil; l = l.Next() {
			ready[l.Value.(*watcher).group]++
		}
	}
	for _, s := range h.order {
		for l := s.lagging.Front(); l != nil; l = l.Next() {
			if w := l.Value.(*watcher); !w.behind || w.inLagging != l || s.inReady == nil && s.credit.available() {
				return fmt.Errorf("queued watcher %d: behind %v, ready %v, credit %v", w.id, w.behind, s.inReady != nil, s.credit)
			}
			queued++
		}
		for _, w := range s.list {
			if g := w.group; g.watchers[w.inGroup] != w || w.behind != (w.inGroup >= g.current()) {
				return fmt.Errorf("watcher %d, behind %v, is at %d in a group with %d current watchers", w.id, w.behind, w.inGroup, g.current())
			}
			if w.group.ready != ready[w.group] {
				return fmt.Errorf("a group counts %d ready watchers of %d", w.group.ready, ready[w.group])
			}
		}
	}
	if queued != len(h.behind) {
		return fmt.Errorf("%d watchers are queued, but %d lag", queued, len(h.behind))
	}
	return nil
}

// LiveHash is the part of the state hash that Finish compares.
func (l *Loader) LiveHash() uint64 { return l.store.state.live }
