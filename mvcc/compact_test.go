package mvcc_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/mvcc"
)

func TestCompactErrors(t *testing.T) {
	x := newScript(t)
	x.put("a", "1")
	x.put("a", "2")
	for _, c := range []struct {
		rev  int64
		want error
	}{
		{-1, mvcc.ErrCompacted}, {0, nil}, {0, mvcc.ErrCompacted}, {-1, mvcc.ErrCompacted}, {4, mvcc.ErrFutureRevision}, {2, nil},
		{2, mvcc.ErrCompacted}, {1, mvcc.ErrCompacted}, {3, nil}, {3, mvcc.ErrCompacted},
	} {
		if err := x.s.Compact(c.rev); !errors.Is(err, c.want) {
			t.Errorf("compact %d: %v, want %v", c.rev, err, c.want)
		}
	}
}

func TestCurrentHashAfterCompactionAtZero(t *testing.T) {
	x := newScript(t)
	x.put("a", "1")
	if err := x.s.Compact(0); err != nil {
		t.Fatal(err)
	}
	for !x.s.CompactStep(100) {
	}
	x.put("b", "2")
	want, _, _, _ := x.s.View().HashKV(3)
	if got, _, at, err := x.s.View().HashKV(0); err != nil || got != want || at != 3 {
		t.Errorf("hash %d of revision %d (%v), want %d of revision 3", got, at, err, want)
	}
}

// A chunk that a merge wrote goes on to answer what a later compaction, at a
// revision inside it, will free.
func TestBytesAfterMerge(t *testing.T) {
	x := newScript(t)
	x.s = mvcc.NewStore(mvcc.Options{ChunkBytes: 1000})
	value := strings.Repeat("v", 100)
	for range 20 {
		x.put("a", value)
	}
	for rev := int64(7); rev <= x.s.Revision(); rev++ {
		x.compact(rev)
		if got, want := x.s.Bytes(), x.o.QuotaBytes(); got != want {
			t.Fatalf("compacted at %d: %d bytes, want %d", rev, got, want)
		}
		x.work()
	}
}

// The directory of history is another one after a merge; publishing goes on.
func TestWatchPublishAfterMerge(t *testing.T) {
	x := newWatching(t, 0)
	x.watch(from("a", "", 0))
	for range 5 {
		x.put("a", strings.Repeat("v", 200)) // a chunk each
	}
	x.publish()
	x.compact(6)
	x.work()
	x.got = nil
	x.put("a", "2")
	x.publish()
	x.expect("0: put a=2@7")
}

// During a merge, the index points to the new chunk for some keys and to the old chunks for others. Snapshots, backups
// and hashes must be the same after every step.
func TestReadsDuringMerge(t *testing.T) {
	put := func(key string) mvcc.Op { return mvcc.Op{Put: &mvcc.PutRequest{Key: []byte(key), Value: []byte("v")}} }
	for name, c := range map[string]struct {
		oldest   string // the key of the first record that the merge copies
		together int    // the writes in each revision
	}{
		"single writes": {"discarded", 1},
		"transactions":  {"hot", 2},
	} {
		t.Run(name, func(t *testing.T) {
			x := newScript(t)
			x.s = mvcc.NewStore(mvcc.Options{ChunkBytes: 1000})
			for range 15 {
				x.put(c.oldest, strings.Repeat("v", 20))
			}
			compacted := x.s.Revision()
			for i := range 60 {
				for ops := range slices.Chunk([]mvcc.Op{put("hot"), put(fmt.Sprint("cold", i/2))}, c.together) {
					if _, err := x.s.Txn(&mvcc.TxnRequest{Success: ops}, nil); err != nil {
						t.Fatal(err)
					}
				}
			}
			x.compact(compacted)
			checkReadsDuringMerge(t, x.s)
		})
	}
}

func checkReadsDuringMerge(t *testing.T, s *mvcc.Store) {
	read := func() string {
		var b strings.Builder
		v := s.View()
		err := v.Export(func(r mvcc.Record) error { _, err := fmt.Fprintln(&b, r); return err })
		for rows := v.Rows(); ; {
			key, value, ok := rows.Next()
			if !ok {
				break
			}
			fmt.Fprintln(&b, key, value)
		}
		hash, _, _, hashErr := v.HashKV(0)
		return fmt.Sprint(b.String(), hash, err, hashErr)
	}
	want, merging := read(), 0
	for step := 1; !s.CompactStep(1); step++ {
		if s.DropViewIfMerging() {
			merging++
			if got := read(); got != want {
				t.Fatalf("after step %d:\n%s\nwant:\n%s", step, got, want)
			}
		}
	}
	if merging < 10 {
		t.Errorf("%d steps ended during a merge, want at least 10", merging)
	}
}

// Clients wait while a step runs, so its length must not grow with the size of the values.
func TestCompactStepCountsLargeValues(t *testing.T) {
	const values, budget = 32, 256 // the budget pays for one value
	s := mvcc.NewStore(mvcc.Options{ChunkBytes: 8 << 20})
	put := func(key string, size int) {
		if _, err := s.Put(&mvcc.PutRequest{Key: []byte(key), Value: make([]byte, size)}, nil); err != nil {
			t.Fatal(err)
		}
	}
	compact := func(work string, stepsMin int) {
		put("last", 1)
		if err := s.Compact(s.Revision()); err != nil {
			t.Fatal(err)
		}
		steps := 1
		for !s.CompactStep(budget) {
			steps++
		}
		if steps < stepsMin {
			t.Errorf("%s took %d steps, want at least %d", work, steps, stepsMin)
		}
	}
	for i := range values {
		put(fmt.Sprint(i), 1<<20)
	}
	compact("hashing new values", values)
	compact("computing the CRCs of old values", values)
	for i := range values {
		if i%4 != 0 {
			put(fmt.Sprint(i), 1)
		}
	}
	compact("moving the remaining values", values/4-1) // the last chunk is not merged
}
