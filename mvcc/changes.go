package mvcc

import (
	"bytes"
	"container/heap"
	"iter"
	"math"
	"slices"
	"sort"
)

// Change is one stored version of a key. Its slices alias the store's memory.
type Change struct {
	Revision Revision
	// KV is the new version. A deletion has only Key and ModRevision, and the Version 0.
	KV KeyValue
	// Prev is the version that the change replaced. It is nil for a new key, and at or below the compacted revision.
	Prev        *KeyValue
	Attribution Attribution
}

// Changes yields the changes of the keys in [key, end), newest first. It starts below the revision before, or at the newest
// change if before is zero, and ends above the main revision after. Below the compacted revision, only the versions
// that were current at that revision remain.
//
// The cost is in proportion to the changes that the caller consumes. While the range has a good share of all changes,
// Changes reads the history backward. It then searches the index, in which each node knows its newest revision. That search
// alone would be slow on the later pages of a long list, because it must visit every key that has changed since.
func (v *View) Changes(key, end []byte, after int64, before Revision) iter.Seq[Change] {
	if before == (Revision{}) {
		before.Main = math.MaxInt64
	}
	return func(yield func(Change) bool) {
		w := changeWalk{view: v, keys: spanOf(key, end), before: before, yield: yield}
		w.stopped = w.keys.empty()
		if v.unindexed != 0 {
			w.walkDownTo(max(after, v.unindexed), w.readIndexed)
			w.walkDownTo(max(after, v.unindexed-1), w.readUnindexed)
		}
		w.walkDownTo(after, w.readIndexed)
	}
}

// changeWalk is the state of one iteration of View.Changes.
type changeWalk struct {
	view    *View
	keys    span
	after   int64
	before  Revision // all remaining changes are below this revision
	yield   func(Change) bool
	stopped bool // the caller wants no more changes
}

// walkDownTo lets read yield the remaining changes above the main revision after.
func (w *changeWalk) walkDownTo(after int64, read func()) {
	w.after = after
	if w.continues() {
		read()
		w.before = Revision{Main: after + 1}
	}
}

// continues reports whether a wanted change may remain above w.after.
func (w *changeWalk) continues() bool {
	return !w.stopped && Revision{Main: w.after + 1}.Less(w.before)
}

func (w *changeWalk) emit(c Change) { w.stopped = w.stopped || !w.yield(c) }

// recordsPerChange is the number of records that readIndexed may read in the history for each change that it finds.
const recordsPerChange = 64

// readIndexed yields changes from the history, up to the first chunk that has few changes in the range, and then from the index.
func (w *changeWalk) readIndexed() {
	for i := w.lastChunk(); i >= 0 && !w.keys.single && w.continues(); i-- {
		if found, records := w.emitChunk(i); found*recordsPerChange < records {
			break
		}
	}
	for large := w.searchIndex(); large != 0; large = w.searchIndex() {
		w.readRevision(large)
	}
}

// readRevision yields the changes of one revision from the history.
func (w *changeWalk) readRevision(rev int64) {
	w.before = Revision{Main: rev + 1}
	for i := w.lastChunk(); i >= 0 && w.continues() && (Revision{Main: rev}).Less(w.before); i-- {
		w.emitChunk(i)
	}
	if (Revision{Main: rev}).Less(w.before) { // a node's newest revision may be older than all remaining records
		w.before = Revision{Main: rev}
	}
}

// emitChunk yields the wanted changes in the history's i-th chunk. It returns their number, and that of the records.
func (w *changeWalk) emitChunk(i int) (changes, records int) {
	found, records := w.readChunk(i)
	for _, at := range slices.Backward(found) {
		if it := w.view.tree.get(at.key()); !w.stopped && it != nil && w.view.shows(it, &at) {
			w.emit(w.view.change(it, it.find(at.revision())))
		}
	}
	return len(found), records
}

// readUnindexed yields the tombstones that compaction may have removed from the index (unindex.go). Those tombstones are
// in key order, so the first record of a chunk tells whether the chunk, or an earlier chunk, can have a key of the range.
func (w *changeWalk) readUnindexed() {
	for i := w.lastChunk(); i >= 0 && w.continues(); i-- {
		first, _, _ := w.view.log.chunks[i].read(0)
		if first.rev.Main == w.view.unindexed && !w.keys.below(first.key) {
			continue
		}
		found, _ := w.readChunk(i)
		for _, at := range slices.Backward(found) {
			w.emit(w.view.describe(at))
		}
		if bytes.Compare(first.key, w.keys.lo) <= 0 {
			return
		}
	}
}

// lastChunk returns the position of the last chunk that may hold a remaining change, or -1.
func (w *changeWalk) lastChunk() int {
	chunks := w.view.log.chunks
	return sort.Search(len(chunks), func(i int) bool { return !chunks[i].first.Less(w.before) }) - 1
}

// readChunk returns the wanted versions in the history's i-th chunk, and the number of records that it has read. The walk
// then continues below that chunk.
func (w *changeWalk) readChunk(i int) (found []version, records int) {
	for off := 0; off < w.view.log.end(i); records++ {
		r, at, next := w.view.log.chunks[i].read(off)
		if !r.rev.Less(w.before) {
			break
		}
		if r.rev.Main > w.after && w.keys.contains(r.key) {
			found = append(found, at)
		}
		off = next
	}
	w.before = w.view.log.chunks[i].first
	return found, records
}

// tiedNodesMax is the number of index nodes with the same newest revision that searchIndex expands.
const tiedNodesMax = 32

// searchIndex yields the remaining changes by a best-first search of the index, and returns 0. The search would have to
// queue all changes of a revision before it could yield the first. It therefore stops before a large revision, and returns
// that revision.
func (w *changeWalk) searchIndex() (large int64) {
	queue := &candidates{{node: w.view.tree.root}}
	for tiedAt, tied := int64(0), 0; queue.Len() > 0 && w.continues(); {
		next := heap.Pop(queue).(candidate)
		if next.node == nil {
			w.emit(w.view.change(next.item, next.position))
			w.offer(queue, next.item, next.position-1)
			continue
		}
		if next.newest.Main != tiedAt {
			tiedAt, tied = next.newest.Main, 0
		}
		tied++
		if tied > tiedNodesMax && tiedAt < w.before.Main {
			return tiedAt
		}
		w.expand(queue, next.node)
	}
	return 0
}

// expand queues the children of n, or the newest wanted version of each of its keys.
func (w *changeWalk) expand(queue *candidates, n *node) {
	children, items := n.within(w.keys)
	for _, child := range children {
		if child.newest > w.after {
			heap.Push(queue, candidate{newest: Revision{Main: child.newest, Sub: math.MaxInt64}, node: child})
		}
	}
	for i := range items {
		it := &items[i]
		below := sort.Search(it.count(), func(k int) bool {
			at := it.nth(k)
			return at.main >= w.before.Main && !at.revision().Less(w.before)
		})
		w.offer(queue, it, below-1)
	}
}

// offer queues the key's version at the given position, if there is such a version and the walk wants it.
func (w *changeWalk) offer(queue *candidates, it *item, position int) {
	if position < 0 {
		return
	}
	if at := it.nth(position); at.main > w.after && w.view.shows(it, &at) {
		heap.Push(queue, candidate{newest: at.revision(), item: it, position: position})
	}
}

// candidate is a subtree of the index, or one version of a key.
type candidate struct {
	newest   Revision // no change of the candidate is later
	node     *node
	item     *item
	position int
}

// candidates implements heap.Interface, with the newest candidate first.
type candidates []candidate

func (q candidates) Len() int           { return len(q) }
func (q candidates) Less(i, j int) bool { return q[j].newest.Less(q[i].newest) }
func (q candidates) Swap(i, j int)      { q[i], q[j] = q[j], q[i] }
func (q *candidates) Push(x any)        { *q = append(*q, x.(candidate)) }

func (q *candidates) Pop() any {
	last := (*q)[len(*q)-1]
	*q = (*q)[:len(*q)-1]
	return last
}

// shows reports whether the version at, which has the key of the item, is above the compacted revision, or is a version that the
// compaction keeps. The index may still have other versions.
func (v *View) shows(it *item, at *version) bool {
	if at.main > v.compacted {
		return true
	}
	current, ok := it.versionAt(v.compacted)
	return ok && (!current.tombstone() || current.main == v.compacted) && current.revision() == at.revision()
}

// change describes the key's version at the given position.
func (v *View) change(it *item, position int) Change {
	c := v.describe(it.nth(position))
	if c.KV.Version != 1 && c.Revision.Main > v.compacted {
		replaced := it.nth(position - 1)
		prev := replaced.load()
		c.Prev = new(prev.kv())
	}
	return c
}

// describe returns a change without its previous version.
func (v *View) describe(at version) Change {
	r := at.load()
	return Change{Revision: r.rev, KV: r.kv(), Attribution: v.users.decode(r.attribution)}
}

// within returns the children of n that may hold keys of s, or a leaf's items in s.
func (n *node) within(s span) (children []*node, items []item) {
	if n.leaf() {
		first, _ := n.slot(s.lo)
		items = n.items[first:]
		return nil, items[:sort.Search(len(items), func(i int) bool { return !s.below(items[i].key()) })]
	}
	first := n.child(s.lo)
	last := sort.Search(len(n.keys), func(i int) bool { return !s.below(n.keys[i]) })
	return n.children[first : max(first, last)+1], nil
}

func (s span) contains(key []byte) bool { return bytes.Compare(key, s.lo) >= 0 && s.below(key) }
