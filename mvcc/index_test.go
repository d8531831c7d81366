package mvcc

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/btree"
	"pgregory.net/rapid"

	"github.com/holdfast-db/holdfast/internal/test/fuzz"
)

// fakeItem is an item with one version.
func fakeItem(key []byte, main int64, tombstone bool) *item {
	r := record{key: key, rev: Revision{Main: main}, create: main, version: 1}
	if tombstone {
		r.version, r.create = 0, 0
	}
	c := newChunk(headMax+len(key), r.rev)
	v, _ := c.add(&r)
	return &item{version: v}
}

// entry is an item of the oracle, google/btree.
type entry struct {
	key       string
	main      int64
	tombstone bool
}

type treePair struct {
	tree   tree
	oracle *btree.BTreeG[entry]
	keys   int
	key    func(int) []byte
}

// keyShapes are ways to make keys of numbers: short ones, long ones that begin alike with some that don't, and such that
// are the beginning of others.
var keyShapes = []func(int) []byte{
	func(i int) []byte { return binary.BigEndian.AppendUint16(nil, uint16(i)) },
	func(i int) []byte {
		if i%500 == 0 {
			return fmt.Appendf(nil, "b%d", i)
		}
		return fmt.Appendf(nil, "registry/pods/%d", i)
	},
	func(i int) []byte {
		return append(binary.BigEndian.AppendUint16([]byte("k"), uint16(i/8)), make([]byte, i%8)...)
	},
}

func (w *treePair) draw(t *rapid.T) []byte {
	return w.key(rapid.IntRange(0, w.keys).Draw(t, "key"))
}

// forgetPast drops the past counts of the nodes that have changed since the last clone. Unlike a store, this test
// rewrites the past. TestCountsAtPastRevisions covers counts that outlive a write.
func (n *node) forgetPast(own *cowOwner) {
	if n.own != own || n.leaf() {
		return
	}
	n.pastCounts.Store(nil)
	if !n.children[0].leaf() {
		for _, c := range n.children {
			c.forgetPast(own)
		}
	}
}

func (w *treePair) set(key []byte, main int64, tombstone bool) {
	w.tree.set(fakeItem(key, main, tombstone))
	w.tree.root.forgetPast(w.tree.own)
	w.oracle.ReplaceOrInsert(entry{string(key), main, tombstone})
}

func (w *treePair) delete(key []byte) {
	w.tree.delete(key)
	w.tree.root.forgetPast(w.tree.own)
	w.oracle.Delete(entry{key: string(key)})
}

// compare looks at the whole tree and at a random range of it.
func (w *treePair) compare(t *rapid.T) {
	if _, err := w.tree.root.check(nil, nil, true); err != nil {
		t.Fatal(err)
	}
	lo, hi := w.draw(t), w.draw(t)
	for _, s := range []span{{lo: lo, hi: hi}, {lo: lo, open: true}, {open: true}, {lo: lo, single: true}} {
		rev := rapid.Int64Range(0, 100).Draw(t, "rev")
		var want []entry
		var count int64
		w.oracle.AscendGreaterOrEqual(entry{key: string(s.lo)}, func(e entry) bool {
			if !s.below([]byte(e.key)) {
				return false
			}
			want = append(want, e)
			if e.main <= rev && !e.tombstone {
				count++
			}
			return true
		})
		var got []entry
		w.tree.ascend(s, func(it *item) bool {
			got = append(got, entry{string(it.key()), it.main, it.tombstone()})
			return true
		})
		if !slices.Equal(got, want) {
			t.Fatalf("%+v: got %v, want %v", s, got, want)
		}
		up, down := liveItems(w.tree.ascendLive, s, rev), liveItems(w.tree.descendLive, s, rev)
		if n := w.tree.count(s, rev); n != count || int64(len(up)) != count {
			t.Fatalf("%+v at %d: count %d, found %d, want %d", s, rev, n, len(up), count)
		}
		slices.Reverse(down)
		if !slices.Equal(down, up) {
			t.Fatalf("%+v at %d: descending finds %d keys, want the %d ascending keys in reverse", s, rev, len(down), len(up))
		}
	}
	if it := w.tree.get(lo); (it != nil) != w.oracle.Has(entry{key: string(lo)}) {
		t.Fatalf("get(%x): %v", lo, it)
	}
}

// liveItems returns the items that a walk visits and that exist at rev.
func liveItems(walk func(span, int64, func(*item) bool), s span, rev int64) (items []*item) {
	walk(s, rev, func(it *item) bool {
		if it.liveAt(rev) {
			items = append(items, it)
		}
		return true
	})
	return items
}

func newOracleTree() *btree.BTreeG[entry] {
	return btree.NewG(8, func(a, b entry) bool { return a.key < b.key })
}

// TestTree runs bulk and single changes on the tree and on google/btree; clones
// must stay as they were.
func TestTree(t *testing.T) { rapid.Check(t, treeModel) }

func FuzzTree(f *testing.F) { fuzz.Model(f, treeModel) }

func treeModel(t *rapid.T) {
	w := &treePair{tree: newTree(), oracle: newOracleTree(), keys: rapid.SampledFrom([]int{50, 1000, 20000}).Draw(t, "keys"),
		key: rapid.SampledFrom(keyShapes).Draw(t, "shape")}
	var clones []*treePair
	for range rapid.IntRange(1, 12).Draw(t, "steps") {
		from, n := rapid.IntRange(0, w.keys).Draw(t, "from"), rapid.SampledFrom([]int{1, 5, 100, 1000}).Draw(t, "n")
		stride := rapid.SampledFrom([]int{1, -1, 7, 331}).Draw(t, "stride")
		main, tombstone := rapid.Int64Range(1, 100).Draw(t, "main"), drawRarely(t)
		remove := rapid.Bool().Draw(t, "remove")
		for i := range n {
			k := ((from+i*stride)%w.keys + w.keys) % w.keys
			key := w.key(k)
			if remove {
				w.delete(key)
			} else {
				w.set(key, main, tombstone)
			}
		}
		w.compare(t)
		if drawRarely(t) {
			clones = append(clones, &treePair{tree: w.tree.clone(), oracle: w.oracle.Clone(), keys: w.keys, key: w.key})
		}
	}
	for _, c := range clones {
		c.compare(t)
	}
}

func drawRarely(t *rapid.T) bool { return rapid.IntRange(0, 3).Draw(t, "rarely") == 0 }

// TestTreeBuild: a bulk-built tree of every awkward size is whole, and can be
// changed.
func TestTreeBuild(t *testing.T) {
	sizes := []int{0, 1, 2, nodeMax - 1, nodeMax, nodeMax + 1, 2*nodeMax + 1, nodeMax * nodeMax, nodeMax*nodeMax + 1, nodeMax*nodeMax + nodeMax + 1, 10_000}
	for _, n := range sizes {
		var leaves [][]item
		for i := range n {
			if i%nodeMax == 0 {
				leaves = append(leaves, nil)
			}
			last := &leaves[len(leaves)-1]
			*last = append(*last, *fakeItem(fmt.Appendf(nil, "%08d", i), int64(i+1), i%10 == 0))
		}
		tr := buildTree(leaves)
		if _, err := tr.root.check(nil, nil, true); err != nil {
			t.Fatalf("%d: %v", n, err)
		}
		tr.set(fakeItem([]byte("x"), 1, false))
		for i := range n {
			tr.delete(fmt.Appendf(nil, "%08d", i))
		}
		if _, err := tr.root.check(nil, nil, true); err != nil || tr.root.size() != 1 {
			t.Fatalf("%d after deletion: %v, %d left", n, err, tr.root.size())
		}
	}
}

// TestTreeFill: keys that come in order leave full leaves, not half-full ones.
func TestTreeFill(t *testing.T) {
	tr := newTree()
	const n = 20_000
	for i := range n {
		tr.set(fakeItem(fmt.Appendf(nil, "%08d", i), 1, false))
	}
	leaves := 0
	var walk func(*node)
	walk = func(n *node) {
		if n.leaf() {
			leaves++
		}
		for _, c := range n.children {
			walk(c)
		}
	}
	walk(tr.root)
	if full := n/nodeMax + 1; leaves > full+full/10 {
		t.Errorf("%d leaves for %d keys, %d would do", leaves, n, full)
	}
}

// Deletions free the leaves that they empty, and join the leaves that they leave almost empty.
func TestTreeShrinks(t *testing.T) {
	const leaves = 41
	for name, c := range map[string]struct {
		deleted    func(i int) bool
		wantLeaves int
	}{
		"every second leaf":       {func(i int) bool { return i/nodeMax%2 == 1 }, leaves/2 + 1},
		"most keys of every leaf": {func(i int) bool { return i%nodeMax > 0 }, 1},
	} {
		tr := newTree()
		for i := range leaves * nodeMax {
			tr.set(fakeItem(numberedKey(i), 1, false))
		}
		for i := range leaves * nodeMax {
			if c.deleted(i) {
				tr.delete(numberedKey(i))
			}
		}
		if _, err := tr.root.check(nil, nil, true); err != nil || len(tr.root.leaves()) != c.wantLeaves {
			t.Errorf("%s: %d leaves remain, want %d: %v", name, len(tr.root.leaves()), c.wantLeaves, err)
		}
	}
}

// Ranges that arrive in order must not turn the interval tree into a list, which each write would have to search.
func TestWatchIndexIsBalanced(t *testing.T) {
	const ranges, depthMax = 1024, 40
	x := newWatchIndex()
	for i := range ranges {
		x.join(spanOf(numberedKey(i), numberedKey(i+1)))
	}
	var depth func(*group) int
	depth = func(g *group) int {
		if g == nil {
			return 0
		}
		return 1 + max(depth(g.left), depth(g.right))
	}
	if got := depth(x.ranges); got > depthMax {
		t.Errorf("%d ranges form a tree of depth %d, want at most %d", ranges, got, depthMax)
	}
}

// TestWatchIndex compares the interval tree with looking at every range.
func TestWatchIndex(t *testing.T) { rapid.Check(t, watchIndexModel) }

func FuzzWatchIndex(f *testing.F) { fuzz.Model(f, watchIndexModel) }

func watchIndexModel(t *rapid.T) {
	x := newWatchIndex()
	var groups []*group
	key := func() []byte {
		return []byte(rapid.StringOfN(rapid.SampledFrom([]rune("abc")), 0, 3, -1).Draw(t, "key"))
	}
	for range rapid.IntRange(1, 80).Draw(t, "steps") {
		if len(groups) > 0 && drawRarely(t) {
			i := rapid.IntRange(0, len(groups)-1).Draw(t, "gone")
			x.remove(groups[i])
			groups = slices.Delete(groups, i, i+1)
			continue
		}
		s := spanOf(key(), [][]byte{nil, {0}, key()}[rapid.IntRange(0, 2).Draw(t, "kind")])
		if g := x.join(s); !slices.Contains(groups, g) {
			groups = append(groups, g)
		} else if g != x.find(s) {
			t.Fatalf("two groups of %+v", s)
		}
	}
	for range 10 {
		k := key()
		seen := map[*group]int{}
		x.visit(k, func(g *group) { seen[g]++ })
		for _, g := range groups {
			want := 0
			if bytes.Compare(k, g.span.lo) >= 0 && g.span.below(k) {
				want = 1
			}
			if seen[g] != want {
				t.Fatalf("%q: %+v seen %d times, want %d", k, g.span, seen[g], want)
			}
			delete(seen, g)
		}
		if len(seen) != 0 {
			t.Fatalf("%q: removed groups seen", k)
		}
	}
}

// TestCountsAtPastRevisions counts at a few fixed revisions, again and again, while writes and compactions split and
// join the inner nodes that remember the counts. The oracle is a table of the keys that existed at each revision.
func TestCountsAtPastRevisions(t *testing.T) {
	const keys = 20_000
	type pinned struct {
		view   *View
		exists []bool
	}
	s, random := NewStore(Options{}), rand.New(rand.NewPCG(1, 2))
	exists := make([]bool, keys)
	var pins []pinned
	for round := range 60 {
		from, n := random.IntN(keys), random.IntN(keys/2)
		switch {
		case round%10 < 6: // grow
			for i := from; i < from+n; i += 1 + random.IntN(3) {
				mustPut(t, s, numberedKey(i%keys), nil)
				exists[i%keys] = true
			}
		case round%10 < 9: // shrink, but leave a few keys, so that nodes are joined rather than removed
			for i := from; i < from+n; i++ {
				if i%50 != 0 {
					s.DeleteKeys([][]byte{numberedKey(i % keys)}, nil)
					exists[i%keys] = false
				}
			}
		}
		if pins = append(pins, pinned{s.View(), slices.Clone(exists)}); len(pins) > 3+round/30*3 {
			pins = pins[1:]
			if rev := pins[0].view.rev; rev > s.compacted {
				if err := s.Compact(rev); err != nil {
					t.Fatal(err)
				}
			}
			for !s.CompactStep(1000) {
			}
		}
		for i, pin := range pins {
			lo, hi := random.IntN(keys/4), keys-random.IntN(keys/4)
			var want int64
			for _, e := range pin.exists[lo:hi] {
				if e {
					want++
				}
			}
			q := &RangeRequest{Key: numberedKey(lo), End: numberedKey(hi), Revision: pin.view.rev, CountOnly: true}
			for _, later := range pins[i:] {
				if res, err := later.view.Range(q); err != nil || res.Count != want {
					t.Fatalf("round %d: the view of %d counts %+v, %v at %d, want %d", round, later.view.rev, res, err, q.Revision, want)
				}
			}
			if res, err := s.Range(q); err != nil || res.Count != want {
				t.Fatalf("round %d: the store counts %+v, %v at %d, want %d", round, res, err, q.Revision, want)
			}
		}
	}
}
