package mvcc_test

import (
	"encoding/binary"
	"fmt"
	"runtime"
	"testing"

	"github.com/holdfast-db/holdfast/mvcc"
)

// gauge measures the live heap of a store against the size that the quota counts.
type gauge struct {
	t    *testing.T
	s    *mvcc.Store
	base int64
	keys uint64
}

func liveHeap() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func newGauge(t *testing.T) *gauge {
	return &gauge{t: t, base: liveHeap(), s: mvcc.NewStore(mvcc.Options{})}
}

// scattered is the i-th of a sequence of different keys in no order.
func scattered(i uint64) []byte { return binary.BigEndian.AppendUint64(nil, i*0x9e3779b97f4a7c15) }

// fill puts new keys, with values of the given sizes in turn, until the store has that size.
func (g *gauge) fill(bytes int64, sizes ...int) {
	value := make([]byte, 1<<20)
	for ; g.s.Bytes() < bytes; g.keys++ {
		if _, err := g.s.Put(&mvcc.PutRequest{Key: scattered(g.keys), Value: value[:sizes[g.keys%uint64(len(sizes))]]}, nil); err != nil {
			g.t.Fatal(err)
		}
		g.s.CompactStep(1000)
	}
}

func (g *gauge) deleteAll() {
	want := g.s.Keys()
	if r, err := g.s.DeleteRange(&mvcc.DeleteRangeRequest{Key: []byte{0}, End: []byte{0}}, nil); err != nil || r.Deleted != want || g.s.Keys() != 0 {
		g.t.Fatalf("deleted %+v of %d keys: %v", r, want, err)
	}
}

// compact forgets all history, the last tombstones too.
func (g *gauge) compact() {
	if _, err := g.s.Put(&mvcc.PutRequest{Key: []byte("last")}, nil); err != nil {
		g.t.Fatal(err)
	}
	if err := g.s.Compact(g.s.Revision()); err != nil {
		g.t.Fatal(err)
	}
}

func (g *gauge) work() {
	for !g.s.CompactStep(1000) {
	}
}

func (g *gauge) atMost(when string, factor float64, bytes int64) {
	g.t.Helper()
	got := float64(liveHeap()-g.base) / float64(bytes)
	g.t.Logf("%s: %.2f", when, got)
	if got > factor {
		g.t.Errorf("%s: the heap is %.2f times %d bytes, want at most %.2f", when, got, bytes, factor)
	}
	runtime.KeepAlive(g.s)
}

func TestMemoryOfTinyKeys(t *testing.T) {
	const quota = 8 << 20
	g := newGauge(t)
	g.fill(quota, 1)
	g.atMost("full", 0.95, quota)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	g.deleteAll()
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; allocated > quota*7/10 {
		t.Errorf("the delete allocated %d bytes", allocated)
	}
	g.atMost("deleted", 1.55, quota)
	e := g.s.View().Exporter()
	g.atMost("exporting", 1.62, quota)
	e.Close()
	if err := g.s.Compact(g.s.Revision()); err != nil {
		t.Fatal(err)
	}
	g.work()
	g.atMost("compacted at the delete", 0.35, quota)
	g.fill(quota, 1)
	g.atMost("filled again", 1.25, quota)
	readers := g.s.View() // a server's readers use the old index until a request has been applied
	g.deleteAll()
	g.atMost("deleted again, beside readers", 2.4, quota)
	runtime.KeepAlive(readers)
	g.compact()
	g.work()
	g.atMost("compacted", 0.1, quota)
}

func TestMemoryOfAwkwardValues(t *testing.T) {
	const quota = 64 << 20
	for _, sizes := range [][]int{{129 << 10}, {10, 257 << 10}, {60 << 10, 200 << 10, 100}} {
		g := newGauge(t)
		g.fill(quota, sizes...)
		g.atMost(fmt.Sprint(sizes), 1.35, quota)
	}
}

// Deletes all over history leave every chunk and every leaf partly alive.
func TestMemoryAfterScatteredDeletes(t *testing.T) {
	for _, c := range []struct {
		value       int
		deleted, of uint64
	}{{2000, 2, 5}, {1, 2, 3}} {
		g := newGauge(t)
		g.fill(8<<20, c.value)
		for i := range g.keys {
			if i%c.of < c.deleted {
				g.s.DeleteKeys([][]byte{scattered(i)}, nil)
			}
		}
		g.compact()
		g.work()
		g.atMost(fmt.Sprintf("%+v", c), 1.5, g.s.Bytes())
	}
}

// A compaction frees each chunk when it has copied it, not all of them at its end.
func TestMemoryDuringRewrite(t *testing.T) {
	const quota = 16 << 20
	g := newGauge(t)
	g.fill(quota, 2000)
	for i := uint64(0); i < g.keys; i += 3 {
		g.s.DeleteKeys([][]byte{scattered(i)}, nil)
	}
	g.compact()
	for !g.s.CompactStep(8000) {
		g.atMost("compacting", 1.15, quota)
	}
}

// Snapshots and backups keep what they have yet to read, and say how much of it is garbage to the store.
func TestMemoryOfScans(t *testing.T) {
	const quota = 16 << 20
	type scan interface{ Retained() int64 }
	for name, open := range map[string]func(*mvcc.View) (scan, func() bool){
		"export": func(v *mvcc.View) (scan, func() bool) {
			e := v.Exporter()
			return e, func() bool { _, ok := e.Next(); return ok }
		},
		"rows": func(v *mvcc.View) (scan, func() bool) {
			r := v.Rows()
			r.Consume()
			return r, func() bool { _, _, ok := r.Next(); return ok }
		},
	} {
		g := newGauge(t)
		g.fill(quota, 500)
		left := g.keys
		s, next := open(g.s.View())
		if s.Retained() != 0 {
			t.Errorf("%s: retains %d bytes before a compaction", name, s.Retained())
		}
		g.deleteAll()
		g.compact()
		g.work()
		for ; left > g.keys/4; left-- {
			next()
		}
		g.atMost(name, 0.35, quota)
		if got := s.Retained(); got < quota/5 || got > quota/3 {
			t.Errorf("%s: retains %d bytes with a quarter of %d to read", name, got, quota)
		}
		for next() {
			left--
		}
		if left != 0 || s.Retained() != 0 {
			t.Errorf("%s: ended with %d records missing and %d bytes retained", name, left, s.Retained())
		}
	}
}

// While a scan holds the chunks, copies of them would only add memory. They are made later.
func TestRewriteWaitsForScan(t *testing.T) {
	const quota = 32 << 20
	g := newGauge(t)
	g.fill(quota, 2000)
	e := g.s.View().Exporter()
	for i := uint64(0); i < g.keys; i += 2 {
		g.s.DeleteKeys([][]byte{scattered(i)}, nil)
	}
	g.compact()
	g.work()
	g.atMost("beside the scan", 1.1, quota)
	e.Close()
	g.fill(quota+quota/8, 2000)
	g.work()
	g.atMost("after the scan", 1.1, g.s.Bytes())
}

// The hub's position in history keeps no chunk, also when its last watcher is gone.
func TestMemoryOfHub(t *testing.T) {
	const quota = 8 << 20
	g := newGauge(t)
	h, drop := mvcc.NewHub(g.s, mvcc.HubOptions{}), func(mvcc.StreamID, []mvcc.WatchResponse) {}
	h.Open(1)
	h.Create(1, &mvcc.WatchRequest{Key: []byte("other")})
	g.fill(quota, 2000)
	h.Publish(drop)
	h.Close(1)
	g.deleteAll()
	g.compact()
	h.Publish(drop)
	g.work()
	g.atMost("compacted", 0.1, quota)
	runtime.KeepAlive(h)
}

// The hub frees the buffers that a very large revision has grown.
func TestMemoryOfHubAfterLargeRevision(t *testing.T) {
	const quota = 5 << 20
	g := newGauge(t)
	g.fill(quota, 1)
	h, drop := mvcc.NewHub(g.s, mvcc.HubOptions{}), func(mvcc.StreamID, []mvcc.WatchResponse) {}
	h.Open(1)
	h.Grant(1, plenty)
	h.Create(1, &mvcc.WatchRequest{Key: []byte{0}, End: []byte{0}})
	g.deleteAll()
	g.compact()
	h.Publish(drop)
	g.work()
	g.atMost("compacted", 0.2, quota)
	runtime.KeepAlive(h)
}

// A caller that keeps the result of one put doesn't keep the previous values that other puts have returned.
func TestMemoryOfPutResults(t *testing.T) {
	const quota = 4 << 20
	g := newGauge(t)
	kept, err := g.s.Put(&mvcc.PutRequest{Key: []byte("kept")}, nil)
	if err != nil {
		t.Fatal(err)
	}
	g.fill(quota, 1<<20)
	for i := range g.keys {
		if _, err := g.s.Put(&mvcc.PutRequest{Key: scattered(i), PrevKV: true}, nil); err != nil {
			t.Fatal(err)
		}
	}
	g.compact()
	g.work()
	g.atMost("compacted", 0.4, quota)
	runtime.KeepAlive(kept)
}
