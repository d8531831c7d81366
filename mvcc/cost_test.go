package mvcc

import (
	"fmt"
	"runtime"
	"slices"
	"testing"
)

// The tests in this file check how work grows, at one size and at ten times that size. They count allocated bytes,
// steps or the keys read, never time.

// allocated returns the bytes that f allocates.
func allocated(f func()) int64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return int64(after.TotalAlloc - before.TotalAlloc)
}

func numberedKey(i int) []byte { return fmt.Appendf(nil, "k/%07d", i) }

func mustPut(t testing.TB, s *Store, key, value []byte) {
	if _, err := s.Put(&PutRequest{Key: key, Value: value}, nil); err != nil {
		t.Fatal(err)
	}
}

// numberedStore returns a store of n keys, created in key order at the revisions from 2.
func numberedStore(t testing.TB, n int) *Store {
	s := NewStore(Options{})
	for i := range n {
		mustPut(t, s, numberedKey(i), nil)
	}
	return s
}

// leaves returns the leaves below n in key order.
func (n *node) leaves() (all []*node) {
	if n.leaf() {
		return []*node{n}
	}
	for _, c := range n.children {
		all = append(all, c.leaves()...)
	}
	return all
}

// A descending range reads only the leaves at its ends. The test erases the other leaves, so that reading one of
// their keys panics.
func TestCostOfLastKey(t *testing.T) {
	for _, n := range []int{1000, 10_000} {
		s := numberedStore(t, n)
		leaves := s.tree.root.leaves()
		for _, leaf := range leaves[1 : len(leaves)-2] {
			clear(leaf.items)
		}
		for _, q := range []RangeRequest{{}, {MaxCreateRevision: s.rev}} {
			q.Key, q.End, q.Limit, q.SortOrder = []byte("k/"), []byte("k0"), 1, SortDescend
			res, err := s.Range(&q)
			if err != nil {
				t.Fatal(err)
			}
			got := fmt.Sprintf("%s, more %v, count %d", res.KVs[0].Key, res.More, res.Count)
			if want := fmt.Sprintf("%s, more true, count %d", numberedKey(n-1), n); got != want {
				t.Errorf("%+v: got %s, want %s", q, got, want)
			}
		}
	}
}

// A range at a past revision skips the keys created since, once a request has counted them. The test erases the leaves
// that are far from the range's ends and from the old keys, so that reading one of their keys panics.
func TestCostOfKeysCreatedSince(t *testing.T) {
	const created, near = 30_000, 2 * nodeMax
	for prefix, order := range map[string]SortOrder{"k/+": SortAscend, "k/~": SortDescend} {
		s := numberedStore(t, 10)
		q := &RangeRequest{Key: []byte("k/"), End: []byte("k0"), Limit: 1, SortOrder: order, Revision: s.rev}
		for i := range created {
			mustPut(t, s, fmt.Appendf(nil, "%s%07d", prefix, i), nil)
		}
		read := func() string {
			res, err := s.Range(q)
			if err != nil {
				t.Fatal(err)
			}
			return fmt.Sprint(res)
		}
		want, leaves := read(), s.tree.root.leaves()
		for _, leaf := range leaves[near : len(leaves)-near] {
			clear(leaf.items)
		}
		if got := read(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// The changes of a quiet range come from the index. The test erases the history of another key, so that reading that
// history panics.
func TestCostOfChangesOfAQuietRange(t *testing.T) {
	s := NewStore(Options{ChunkBytes: 1000})
	mustPut(t, s, []byte("a/quiet"), nil)
	for range 1000 {
		mustPut(t, s, []byte("busy"), nil)
	}
	for _, c := range s.log.chunks[1 : len(s.log.chunks)-1] {
		c.data = nil
	}
	if got := slices.Collect(s.View().Changes([]byte("a/"), []byte("a0"), 0, Revision{})); len(got) != 1 {
		t.Errorf("got %+v, want one change", got)
	}
}

// Only the first write after a view copies the nodes of the index.
func TestCostOfWritesAfterAView(t *testing.T) {
	const keys, bytesPerPut = 1000, 500 // a leaf has about 2000 bytes
	s := numberedStore(t, keys)
	s.View()
	bytes := allocated(func() {
		for i := range keys {
			mustPut(t, s, numberedKey(i), nil)
		}
	})
	if bytes > keys*bytesPerPut {
		t.Errorf("%d puts allocate %d bytes, want at most %d for each", keys, bytes, bytesPerPut)
	}
}

// A limit bounds the keys that a request reads, unless the request must find its result among all keys of the range.
func TestReadsOfARequest(t *testing.T) {
	for _, c := range []struct {
		request RangeRequest
		want    int64 // 0 for the whole range
	}{
		{RangeRequest{}, 0},
		{RangeRequest{Limit: 10}, 11}, // one more key decides RangeResult.More
		{RangeRequest{Limit: 10, MinModRevision: 5}, 0},
		{RangeRequest{Limit: 10, SortTarget: SortByValue, SortOrder: SortAscend}, 0},
	} {
		if got := c.request.Reads(); got != c.want {
			t.Errorf("%+v reads %d keys, want %d", c.request, got, c.want)
		}
	}
}

func TestCostOfSortsAndFilters(t *testing.T) {
	small, large := numberedStore(t, 1000), numberedStore(t, 10_000)
	for target := SortByKey; target <= SortByValue; target++ {
		for order := SortNone; order <= SortDescend; order++ {
			for _, minMod := range []int64{0, 500} {
				q := &RangeRequest{Key: []byte("k/"), End: []byte("k0"), Limit: 3, SortTarget: target, SortOrder: order, MinModRevision: minMod}
				txn := &TxnRequest{Success: []Op{{Range: q}, {Put: &PutRequest{Key: []byte("other")}}}}
				cost := func(s *Store) int64 {
					run := func() {
						if _, err := s.Txn(txn, nil); err != nil {
							t.Fatal(err)
						}
					}
					return min(allocated(run), allocated(run), allocated(run)) // a put sometimes allocates a chunk
				}
				if a, b := cost(small), cost(large); b > 2*a {
					t.Errorf("%+v allocates %d bytes among N keys and %d among 10 N, want at most twice as much", *q, a, b)
				}
			}
		}
	}
}

// finishCompactions runs all pending compaction work, and returns the bytes that the work allocates. As in a server,
// a view is taken between steps.
func finishCompactions(t *testing.T, s *Store) int64 {
	generation := s.log.generation
	bytes := allocated(func() {
		for !s.CompactStep(100) {
			s.View()
		}
	})
	if s.log.generation == generation {
		t.Fatal("no chunks were merged, want a merge")
	}
	if err := s.CheckInvariants(); err != nil {
		t.Fatal(err)
	}
	return bytes
}

// A merge copies a key's list of versions once. The chunks grow with n, so that ten times the versions are moved in
// the same number of merges.
func TestCostOfMovingHotKey(t *testing.T) {
	hot := []byte("hot")
	for name, prepare := range map[string]func(s *Store, n int){
		"compaction": func(s *Store, n int) {
			for range n {
				mustPut(t, s, hot, nil)
			}
			first := s.log.chunks[0]
			if err := s.Compact(first.last.Main / 2); err != nil {
				t.Fatal(err)
			}
		},
		"chunk left half empty": func(s *Store, n int) {
			for range n / 8 {
				mustPut(t, s, hot, nil)
			}
			for s.log.opened < tidyChunks {
				mustPut(t, s, []byte("large"), make([]byte, s.log.chunkBytes))
			}
		},
	} {
		cost := func(n int) int64 {
			s := NewStore(Options{ChunkBytes: 4 * n})
			s.log.chunks = []*chunk{newChunk(s.log.chunkBytes, Revision{Main: 2})} // a store's first chunks are smaller
			prepare(s, n)
			return finishCompactions(t, s)
		}
		if a, b := cost(1000), cost(10_000); b > 15*a {
			t.Errorf("%s: %d bytes allocated for N versions and %d for 10 N, want at most 15 times as much", name, a, b)
		}
	}
}

// A compaction's sweep skips the keys that haven't changed, and the keys whose old versions it keeps.
func TestCostOfSweep(t *testing.T) {
	steps := func(keys int) (steps int) {
		s := numberedStore(t, keys)
		if err := s.Compact(s.rev); err != nil {
			t.Fatal(err)
		}
		for !s.CompactStep(1000) {
		}
		mustPut(t, s, numberedKey(keys/2), nil)
		at := s.rev
		for i := 0; i < keys; i += 2 {
			mustPut(t, s, numberedKey(i), nil)
		}
		if err := s.Compact(at); err != nil {
			t.Fatal(err)
		}
		for ; s.compactor.phase <= phaseSweep; steps++ {
			s.CompactStep(1)
		}
		return steps
	}
	if a, b := steps(1000), steps(10_000); b > a {
		t.Errorf("discarding one version takes %d steps among N keys and %d among 10 N, want no more", a, b)
	}
}

// A range allocates its result once, for the keys that it returns rather than for its limit.
func TestCostOfRangeResult(t *testing.T) {
	const keys, bytesPerKey = 1000, 100
	v := numberedStore(t, keys).View()
	for _, limit := range []int64{0, keys - 1, 1 << 40} {
		bytes := allocated(func() {
			res, err := v.Range(&RangeRequest{Key: []byte{0}, End: []byte{0}, Limit: limit})
			if err != nil || res.Count != keys {
				t.Fatalf("limit %d: %+v, %v", limit, res, err)
			}
		})
		if bytes > keys*bytesPerKey {
			t.Errorf("limit %d: %d bytes allocated for %d keys, want at most %d for each", limit, bytes, keys, bytesPerKey)
		}
	}
}

// catchUp is a hub on a store of numbered keys. It counts the events that each stream receives.
type catchUp struct {
	*Hub
	events map[StreamID]int
}

const stepBudget = 100

func newCatchUp(t *testing.T, keys int) catchUp {
	// Each step seeks from the start of a chunk, so small chunks keep the tests short.
	s := NewStore(Options{ChunkBytes: 1000})
	for i := range keys {
		mustPut(t, s, numberedKey(i), nil)
	}
	return catchUp{NewHub(s, HubOptions{}), map[StreamID]int{}}
}

func (c catchUp) watch(id StreamID, credit int, key, end string, from int64) {
	if c.streams[id] == nil {
		c.Open(id)
		c.Grant(id, Credit{Responses: credit, Bytes: 1 << 30})
	}
	c.Create(id, &WatchRequest{Key: []byte(key), End: []byte(end), StartRevision: from, ID: AutoWatchID})
}

func (c catchUp) step() bool {
	return c.Step(stepBudget, func(id StreamID, responses []WatchResponse) {
		for _, r := range responses {
			c.events[id] += len(r.Events)
		}
	})
}

// finish returns the number of steps until no watcher with credit lags.
func (c catchUp) finish() (steps int) {
	for steps = 1; c.step(); steps++ {
	}
	return steps
}

func TestCostOfCatchUpBesidePausedWatchers(t *testing.T) {
	const keys = 1000
	cost := func(paused int) int {
		c := newCatchUp(t, keys)
		for range paused {
			c.watch(1, 1, "k/", "k0", 2)
		}
		c.finish()
		c.step() // finds that the stream has run out of credit
		for _, w := range c.behind {
			w.stream = nil // examining a paused watcher panics
		}
		c.watch(2, 1<<30, "k/", "k0", 2)
		steps := c.finish()
		if c.events[2] != keys {
			t.Fatalf("got %d events, want %d", c.events[2], keys)
		}
		return steps
	}
	if alone, a, b := cost(0), cost(100), cost(1000); a != alone || b != alone {
		t.Errorf("%d steps beside N paused watchers and %d beside 10 N, want %d as without them", a, b, alone)
	}
}

func TestCostOfResumingFromScatteredRevisions(t *testing.T) {
	for _, keys := range []int{2000, 20_000} {
		c, watchers := newCatchUp(t, keys), keys/100
		for i := range watchers {
			c.watch(StreamID(i), 1<<30, fmt.Sprint("idle/", i), "", int64(2+i*7919%keys))
		}
		if steps, pass := c.finish(), keys/stepBudget; steps > 2*pass || c.Behind() > 0 {
			t.Errorf("%d watchers took %d steps and %d still lag, want all to catch up in twice the %d steps of one pass",
				watchers, steps, c.Behind(), pass)
		}
	}
}

func TestLongCatchUpDoesNotDelayShortOne(t *testing.T) {
	c := newCatchUp(t, 2000)
	for range 10 {
		c.watch(1, 1<<30, "k/", "k0", 2)
	}
	c.watch(2, 1<<30, "k/", "k0", c.published)
	for range 3 {
		c.step()
	}
	if c.events[2] != 1 {
		t.Errorf("a watcher that is one revision behind has %d events after three steps, want 1", c.events[2])
	}
}

// changeEveryHundredth updates, deletes or creates one key beside each hundredth of n numbered keys.
func changeEveryHundredth(t testing.TB, s *Store, n int) {
	for i := 0; i < n; i += 100 {
		key := numberedKey(i)
		switch i / 100 % 3 {
		case 0:
			mustPut(t, s, key, nil)
		case 1:
			s.DeleteKeys([][]byte{key}, nil)
		case 2:
			mustPut(t, s, append(key, '+'), nil)
		}
	}
}

// After the first page of a list at a fixed revision, a page reads only the leaves near the ends of its range, even if
// writes continue. The test empties the other leaves, so that reading one of them gives a wrong count.
func TestCostOfPageAtPastRevision(t *testing.T) {
	for _, n := range []int{20_000, 200_000} {
		s := numberedStore(t, n)
		rev := s.rev
		page := func(first int) {
			q := &RangeRequest{Key: numberedKey(first), End: []byte("k0"), Limit: 500, Revision: rev}
			if res, err := s.View().Range(q); err != nil || res.Count != int64(n-first) {
				t.Fatalf("the page from key %d of %d counts %d keys (error %v), want %d", first, n, res.Count, err, n-first)
			}
		}
		changeEveryHundredth(t, s, n)
		page(0)
		for i := 1; i < n; i += 1000 {
			mustPut(t, s, numberedKey(i), nil)
		}
		leaves := s.tree.root.leaves()
		for _, leaf := range leaves[nodeMax : len(leaves)-nodeMax] {
			leaf.items = nil
		}
		page(500)
	}
}

// BenchmarkPageAtPastRevision lists a million keys in pages of 500, after 1 % of the keys have changed.
func BenchmarkPageAtPastRevision(b *testing.B) {
	n := 1_000_000
	if testing.Short() {
		n = 10_000
	}
	s := numberedStore(b, n)
	q := &RangeRequest{End: []byte("k0"), Limit: 500, Revision: s.rev}
	changeEveryHundredth(b, s, n)
	v := s.View()
	for first := 0; b.Loop(); first = (first + 500) % n {
		q.Key = numberedKey(first)
		if _, err := v.Range(q); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkOldestAndNewestKey makes the two reads of a waiter of client/v3's Mutex, among 2,000 waiters.
func BenchmarkOldestAndNewestKey(b *testing.B) {
	s := numberedStore(b, 2000)
	for _, order := range []SortOrder{SortAscend, SortDescend} {
		q := &RangeRequest{Key: []byte("k/"), End: []byte("k0"), Limit: 1, SortTarget: SortByCreate, SortOrder: order}
		b.Run(fmt.Sprint("descend=", order == SortDescend), func(b *testing.B) {
			for b.Loop() {
				if _, err := s.Range(q); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
