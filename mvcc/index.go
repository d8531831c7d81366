package mvcc

import (
	"bytes"
	"slices"
	"sync/atomic"
)

// nodeMax is the maximum number of items or children in a node; a node briefly holds one more before it
// is split. A node with fewer than nodeMin is merged with a neighbor if both fit in one node with room to spare.
const (
	nodeMax = 63
	nodeMin = nodeMax / 4
)

// cowOwner is a copy-on-write ownership token. A tree gets a new token each time it is cloned, and may modify in
// place only the nodes that carry its current token. All other nodes may be shared with a clone.
type cowOwner struct{ _ byte }

// tree is the store's key index: a copy-on-write B+ tree with one item per key, ordered by key. Each node also
// counts the keys in its subtree that currently exist, that is, are not deleted.
//
// A clone is read-only, takes two words, and shares all nodes with the original. The first time the
// writer modifies a node after a clone, it copies that node and the path to it.
//
// Invariants:
//  1. A leaf holds its items in key order. They are stored inline, because millions of separate
//     objects would burden the garbage collector.
//  2. An inner node has a separator key between each two children. The separator is greater than
//     every key to its left, and at most every key to its right. Separators are copies, because
//     an alias would keep a compacted chunk in memory.
//  3. All leaves are at the same depth, and only the root may be empty.
//  4. live counts the items in the subtree whose newest version is not a tombstone.
//  5. No version in the subtree has a main revision above node.newest.
//  6. heads, if known, matches the node's keys (heads.go).
//  7. Each entry of an inner node's pastCounts is correct, unless its revision has been compacted.
//  8. A compaction below node.due discards no version in the subtree.
type tree struct {
	root *node
	own  *cowOwner
}

type node struct {
	own      *cowOwner
	items    []item
	children []*node
	keys     [][]byte
	live     int64
	newest   int64
	heads    heads

	// due guides compaction (sweep.go). Only the writer reads it, so the writer may raise it in a node that views share.
	due int64

	// pastCounts spares each page of a list at a fixed revision from counting the changed subtrees again. Readers
	// replace it, also in a node that views share. Later writes don't outdate it, because they have higher revisions.
	pastCounts atomic.Pointer[pastCounts]
}

// pastCounts has a subtree's numbers of keys at the last 32 past revisions that were counted, the most recent first.
// It never changes. An unused entry has the revision 0, at which no key exists.
type pastCounts [32]struct{ rev, keys int64 }

func newTree() tree {
	own := new(cowOwner)
	return tree{root: &node{own: own}, own: own}
}

// clone returns a read-only snapshot of t. From then on, t copies each shared node before modifying it.
func (t *tree) clone() tree {
	t.own = new(cowOwner)
	return tree{root: t.root}
}

func (n *node) leaf() bool { return n.children == nil }

// mutable returns n if it belongs to the given owner, and otherwise a copy of n that does. The owner's tree may
// modify the result in place.
func (n *node) mutable(own *cowOwner) *node {
	if n.own == own {
		return n
	}
	c := &node{own: own, live: n.live, newest: n.newest, due: n.due, heads: n.heads}
	if n.leaf() {
		c.items = cloneItems(n.items)
		return c
	}
	c.children = append(make([]*node, 0, nodeMax+1), n.children...)
	c.keys = append(make([][]byte, 0, nodeMax), n.keys...)
	if counts := n.pastCounts.Load(); counts != nil {
		c.pastCounts.Store(counts)
	}
	return c
}

// leafSpare is the spare capacity of a leaf, in items, before the allocator rounds up. It is small to save memory:
// leaves allocated at full capacity would be a third empty on average. That waste matters with small keys, where the
// index takes most of the store's memory.
const leafSpare = 4

// cloneItems returns a copy of a leaf's items with a little spare capacity.
func cloneItems(items []item) []item {
	return append(slices.Grow([]item(nil), min(len(items)+leafSpare, nodeMax)), items...)
}

// slot returns the position of key in a leaf, or the position at which it would be inserted, and
// whether it was found.
func (n *node) slot(key []byte) (int, bool) {
	lo, hi := 0, len(n.items)
	narrowed := n.heads.known && hi > 0
	if narrowed {
		lo, hi = n.heads.narrow(key, hi)
	}
	for lo < hi {
		mid := int(uint(lo+hi) >> 1)
		switch c := bytes.Compare(n.items[mid].key(), key); {
		case c == 0:
			return mid, true
		case c < 0:
			lo = mid + 1
		default:
			hi = mid
		}
	}
	if narrowed { // checked last, because reading another key is likely to miss the CPU cache
		lo = n.heads.place(key, n.items[0].key(), lo, len(n.items))
	}
	return lo, false
}

// child returns the position of the child whose subtree would contain key.
func (n *node) child(key []byte) int {
	if len(n.keys) == 0 {
		return 0
	}
	lo, hi := n.heads.narrow(key, len(n.keys))
	for lo < hi {
		mid := int(uint(lo+hi) >> 1)
		if bytes.Compare(n.keys[mid], key) <= 0 {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	return n.heads.place(key, n.keys[0], lo, len(n.keys))
}

// leafOf returns the leaf that would contain key.
func (t *tree) leafOf(key []byte) *node {
	n := t.root
	for !n.leaf() {
		n = n.children[n.child(key)]
	}
	return n
}

// mutableLeaf is like leafOf, but first copies the shared nodes on the path, so that the leaf may be modified in place.
func (t *tree) mutableLeaf(key []byte) *node {
	t.root = t.root.mutable(t.own)
	n := t.root
	for !n.leaf() {
		i := n.child(key)
		n.children[i] = n.children[i].mutable(t.own)
		n = n.children[i]
	}
	return n
}

// get returns the item for key, or nil. The result points into the tree, so it is valid only until the
// tree is next modified.
func (t *tree) get(key []byte) *item {
	n := t.leafOf(key)
	if i, ok := n.slot(key); ok {
		return &n.items[i]
	}
	return nil
}

// set inserts a copy of the item, replacing any item with the same key.
func (t *tree) set(it *item) { t.update(it.key(), func(*item) item { return *it }) }

// update looks up and replaces the item for key in one descent. It calls next with the current item, or with nil if
// there is none, and stores the result. next must not use the tree.
func (t *tree) update(key []byte, next func(*item) item) {
	t.root = t.root.mutable(t.own)
	if right, separator := t.root.update(key, next, t.own); right != nil {
		left := t.root
		t.root = &node{own: t.own, children: append(make([]*node, 0, nodeMax+1), left, right),
			keys: append(make([][]byte, 0, nodeMax), separator)}
		t.root.refresh()
	}
}

// update implements tree.update for n's subtree. If n overflows and splits, update returns the new right sibling
// and the separator key for the parent. Otherwise it returns nil.
func (n *node) update(key []byte, next func(*item) item, own *cowOwner) (*node, []byte) {
	if n.leaf() {
		return n.updateItem(key, next, own)
	}
	i := n.child(key)
	child := n.children[i].mutable(own)
	n.children[i] = child
	before := child.live
	right, separator := child.update(key, next, own)
	n.newest = max(n.newest, child.newest)
	n.due = min(n.due, child.due)
	n.live += child.live - before
	if right == nil {
		return nil, nil
	}
	n.newest = max(n.newest, right.newest)
	n.live += right.live
	n.children = insertAt(n.children, i+1, right)
	n.keys = insertAt(n.keys, i, separator)
	n.addHead(i)
	if len(n.children) <= nodeMax {
		return nil, nil
	}
	return n.splitInner(own, i+1 == len(n.children)-1)
}

func (n *node) updateItem(key []byte, next func(*item) item, own *cowOwner) (*node, []byte) {
	if !n.heads.known {
		n.rehead()
	}
	var old *item
	i, found := n.slot(key)
	if found {
		old = &n.items[i]
	}
	it := next(old)
	n.newest = max(n.newest, it.main)
	if it.older != nil {
		n.due = min(n.due, it.main) // n.due already covers the older versions
	}
	n.live += liveCount(&it)
	if found {
		n.live -= liveCount(old)
		*old = it
		return nil, nil
	}
	if len(n.items) == cap(n.items) && len(n.items) < nodeMax {
		n.items = cloneItems(n.items)
	}
	n.items = insertAt(n.items, i, it)
	n.addHead(i)
	if len(n.items) <= nodeMax {
		return nil, nil
	}
	// Split in the middle, unless the new key is the last. With sequential inserts, a middle split would
	// leave every leaf half empty.
	at, right := len(n.items)/2, &node{own: own, due: n.due}
	if i == len(n.items)-1 {
		at, right.items = i, append(make([]item, 0, nodeMax), it)
	} else {
		right.items = cloneItems(n.items[at:])
	}
	n.items = slices.Clone(n.items[:at])
	n.refresh()
	right.refresh()
	return right, bytes.Clone(right.items[0].key())
}

func (n *node) splitInner(own *cowOwner, atEnd bool) (*node, []byte) {
	at := len(n.children) / 2
	if atEnd {
		at = len(n.children) - 2
	}
	right := &node{own: own, due: n.due,
		children: append(make([]*node, 0, nodeMax+1), n.children[at:]...),
		keys:     append(make([][]byte, 0, nodeMax), n.keys[at:]...)}
	key := n.keys[at-1]
	clear(n.children[at:])
	clear(n.keys[at-1:])
	n.children, n.keys = n.children[:at], n.keys[:at-1]
	n.refresh()
	right.refresh()
	return right, key
}

// refresh recomputes the fields that summarize n's contents: live, newest and heads. It drops pastCounts.
func (n *node) refresh() {
	n.pastCounts.Store(nil)
	n.recount()
	n.rehead()
}

// recount recomputes, from n's items or children, the number of existing keys (n.live) and the highest revision
// (n.newest) in n's subtree.
func (n *node) recount() {
	n.live, n.newest = 0, 0
	for i := range n.items {
		n.live += liveCount(&n.items[i])
		n.newest = max(n.newest, n.items[i].main)
	}
	for _, c := range n.children {
		n.live += c.live
		n.newest = max(n.newest, c.newest)
	}
}

func liveCount(it *item) int64 {
	if it.tombstone() {
		return 0
	}
	return 1
}

// delete removes the item of key, if there is one.
func (t *tree) delete(key []byte) {
	if t.get(key) == nil {
		return
	}
	t.root = t.root.mutable(t.own)
	t.root.delete(key, t.own)
	for !t.root.leaf() && len(t.root.children) == 1 {
		t.root = t.root.children[0]
	}
}

// delete removes key from n's subtree, which must contain it.
func (n *node) delete(key []byte, own *cowOwner) {
	if n.leaf() {
		i, _ := n.slot(key)
		n.live -= liveCount(&n.items[i])
		n.items = removeAt(n.items, i)
		if cap(n.items) > (len(n.items)+leafSpare)*3/2 {
			n.items = cloneItems(n.items)
		}
		n.removeHead(i)
		return
	}
	i := n.child(key)
	child := n.children[i].mutable(own)
	n.children[i] = child
	before := child.live
	child.delete(key, own)
	n.live += child.live - before
	if child.size() < nodeMin {
		n.shrink(i, own)
	}
}

func (n *node) size() int { return len(n.items) + len(n.children) }

// shrink removes child i if it is empty, or merges it with a neighbor if both fit into one node with room to spare.
// It never borrows entries from a neighbor, so the child may stay underfull: compaction deletes keys in bulk, and
// rebalancing isn't worth its cost.
func (n *node) shrink(i int, own *cowOwner) {
	if n.children[i].size() == 0 {
		n.children = removeAt(n.children, i)
		if len(n.keys) > 0 {
			n.keys = removeAt(n.keys, max(i-1, 0))
			n.removeHead(max(i-1, 0))
		}
		return
	}
	for _, l := range [2]int{i, i - 1} {
		if l >= 0 && l+1 < len(n.children) && n.children[l].size()+n.children[l+1].size() <= nodeMax*3/4 {
			n.join(l, own)
			return
		}
	}
}

// join merges child l+1 into child l.
func (n *node) join(l int, own *cowOwner) {
	left, right := n.children[l].mutable(own), n.children[l+1]
	n.children[l] = left
	if left.leaf() {
		left.items = slices.Concat(left.items, right.items)
	} else {
		left.keys = append(append(left.keys, n.keys[l]), right.keys...)
		left.children = append(left.children, right.children...)
	}
	left.due = min(left.due, right.due)
	left.refresh()
	n.children = removeAt(n.children, l+1)
	n.keys = removeAt(n.keys, l)
	n.removeHead(l)
}

// ascend calls f for each item whose key is in the range s, in key order, until f returns false. The item pointers
// are valid only until the tree is next modified.
func (t *tree) ascend(s span, f func(*item) bool) { t.ascendLive(s, 0, f) }

// ascendLive is like ascend, but may skip keys that don't exist at revision rev. Not all such keys are skipped, so
// f must still check whether each key exists.
func (t *tree) ascendLive(s span, rev int64, f func(*item) bool) {
	t.ascendLeaves(s, rev, func(items []item) bool {
		for i := range items {
			if !f(&items[i]) {
				return false
			}
		}
		return true
	})
}

// ascendLeaves calls f with each leaf's items in the range s, in key order, until f returns false. Subtrees in
// which no key exists at revision rev may be skipped.
func (t *tree) ascendLeaves(s span, rev int64, f func([]item) bool) {
	switch {
	case s.single:
		n := t.leafOf(s.lo)
		if i, found := n.slot(s.lo); found {
			f(n.items[i : i+1])
		}
	case !s.empty():
		t.root.ascendLeaves(s, rev, true, !s.open, f)
	}
}

// ascendLeaves implements tree.ascendLeaves for n's subtree. If low is true, the subtree may hold keys before the
// range s. If high is true, it may hold keys after s.
func (n *node) ascendLeaves(s span, rev int64, low, high bool, f func([]item) bool) bool {
	if n.live == 0 && n.newest <= rev {
		return true
	}
	if n.leaf() {
		return f(n.itemsIn(s, low, high))
	}
	first, last := n.childrenIn(s, low, high)
	for i := first; i <= last; i++ {
		c := n.children[i]
		low, high := low && i == first, high && i == last
		skip := c.changedSince(rev) && !low && !high && c.countPast(rev) == 0
		if !skip && !c.ascendLeaves(s, rev, low, high, f) {
			return false
		}
	}
	return true
}

// itemsIn returns the leaf's items in the range s. It searches only for the ends that low and high select.
func (n *node) itemsIn(s span, low, high bool) []item {
	first, end := 0, len(n.items)
	if low {
		first, _ = n.slot(s.lo)
	}
	if high {
		end, _ = n.slot(s.hi)
	}
	return n.items[first:end]
}

// childrenIn is like itemsIn for an inner node, and returns the positions of the first and the last child.
func (n *node) childrenIn(s span, low, high bool) (first, last int) {
	last = len(n.children) - 1
	if low {
		first = n.child(s.lo)
	}
	if high {
		last = n.child(s.hi)
	}
	return first, last
}

// changedSince reports whether n is an inner node with a version above the revision rev, which is 0 in a walk of all
// items. A walk skips such a node if all its keys were created after rev. To find out, the walk uses the remembered
// count, but only of a node within the range, because counting must not read keys outside the range.
func (n *node) changedSince(rev int64) bool { return n.newest > rev && rev > 0 && !n.leaf() }

// descendLive is like ascendLive, in reverse key order.
func (t *tree) descendLive(s span, rev int64, f func(*item) bool) {
	switch {
	case s.single:
		t.ascend(s, f)
	case !s.empty():
		t.root.descendLive(s, rev, !s.open, f)
	}
}

// descendLive implements tree.descendLive for n's subtree, and returns false when the walk is over. bounded means
// that the subtree may hold keys from s.hi on.
func (n *node) descendLive(s span, rev int64, bounded bool, f func(*item) bool) bool {
	if n.live == 0 && n.newest <= rev {
		return true
	}
	end := n.size()
	if n.leaf() {
		if bounded {
			end, _ = n.slot(s.hi)
		}
		for i := end - 1; i >= 0; i-- {
			if it := &n.items[i]; bytes.Compare(it.key(), s.lo) < 0 || !f(it) {
				return false
			}
		}
		return true
	}
	if bounded {
		end = n.child(s.hi) + 1
	}
	for i := end - 1; i >= 0; i-- {
		c, last := n.children[i], bounded && i == end-1
		skip := c.changedSince(rev) && !last && i > 0 && bytes.Compare(n.keys[i-1], s.lo) >= 0 && c.countPast(rev) == 0
		if !skip && !c.descendLive(s, rev, last, f) {
			return false
		}
	}
	return true
}

// count returns the number of keys in s that exist at revision rev. For a subtree that is entirely
// within s and unchanged since rev, it uses the stored count. At the current revision, it therefore
// visits only the paths to the two ends of s. At a past revision, the first count also visits the
// leaves that have changed since, and later counts visit only those near the ends of s.
func (t *tree) count(s span, rev int64) int64 {
	if s.single {
		if it := t.get(s.lo); it != nil && it.liveAt(rev) {
			return 1
		}
		return 0
	}
	if s.empty() {
		return 0
	}
	return t.root.count(s, rev, true, !s.open)
}

// count implements tree.count for n's subtree. If low is true, the subtree may hold keys before the range s. If high
// is true, it may hold keys after s.
func (n *node) count(s span, rev int64, low, high bool) int64 {
	switch whole := !low && !high; {
	case whole && n.newest <= rev:
		return n.live
	case n.leaf():
		return n.countItems(s, rev, low, high)
	case whole:
		return n.countPast(rev)
	}
	return n.countChildren(s, rev, low, high)
}

// countPast returns the number of keys below an inner node at rev, which is below n.newest, and remembers the number.
func (n *node) countPast(rev int64) int64 {
	var known pastCounts
	if counts := n.pastCounts.Load(); counts != nil {
		known = *counts
	}
	for _, c := range known {
		if c.rev == rev {
			return c.keys
		}
	}
	counts := &pastCounts{{rev, n.countChildren(span{}, rev, false, false)}}
	copy(counts[1:], known[:])
	n.pastCounts.Store(counts) // may replace another reader's entry, which is then counted again
	return counts[0].keys
}

func (n *node) countChildren(s span, rev int64, low, high bool) (total int64) {
	first, last := n.childrenIn(s, low, high)
	for i := first; i <= last; i++ {
		total += n.children[i].count(s, rev, low && i == first, high && i == last)
	}
	return total
}

func (n *node) countItems(s span, rev int64, low, high bool) (total int64) {
	items := n.itemsIn(s, low, high)
	for i := range items {
		if items[i].liveAt(rev) {
			total++
		}
	}
	return total
}

// buildTree builds a tree bottom-up from the given leaves, and takes ownership of them. Each leaf must
// have 1 to nodeMax items, and the keys must be strictly increasing across all leaves.
func buildTree(leaves [][]item) tree {
	t := newTree()
	if len(leaves) == 0 {
		return t
	}
	var level []*node
	var firsts [][]byte
	for _, items := range leaves {
		n := &node{own: t.own, items: items}
		n.recount()
		level, firsts = append(level, n), append(firsts, bytes.Clone(items[0].key()))
	}
	for len(level) > 1 {
		level, firsts = buildLevel(t.own, level, firsts)
	}
	t.root = level[0]
	return t
}

// buildLevel creates and returns the parents of one level of nodes. firsts[i] is the smallest key under level[i], and
// upFirsts[i] the smallest key under up[i].
func buildLevel(own *cowOwner, level []*node, firsts [][]byte) (up []*node, upFirsts [][]byte) {
	for i := 0; i < len(level); {
		k := min(nodeMax, len(level)-i)
		if rest := len(level) - i - k; rest == 1 {
			k-- // leave no inner node with a single child
		}
		n := &node{own: own,
			children: append(make([]*node, 0, nodeMax+1), level[i:i+k]...),
			keys:     append(make([][]byte, 0, nodeMax), firsts[i+1:i+k]...)}
		n.refresh()
		up, upFirsts = append(up, n), append(upFirsts, firsts[i])
		i += k
	}
	return up, upFirsts
}

func insertAt[T any](s []T, i int, x T) []T {
	var zero T
	s = append(s, zero)
	copy(s[i+1:], s[i:])
	s[i] = x
	return s
}

func removeAt[T any](s []T, i int) []T {
	var zero T
	copy(s[i:], s[i+1:])
	s[len(s)-1] = zero
	return s[:len(s)-1]
}
