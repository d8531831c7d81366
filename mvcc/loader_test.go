package mvcc_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/mvcc"
)

// exported is a small store as records: a@2, b@3 kept under a compaction at 4,
// where c was deleted; then b changes and a dies.
func exported(t testing.TB) (mvcc.SnapshotMeta, []mvcc.Record) {
	s := mvcc.NewStore(mvcc.Options{})
	put := func(key, value string) {
		if _, err := s.Put(&mvcc.PutRequest{Key: []byte(key), Value: []byte(value)}, nil); err != nil {
			t.Fatal(err)
		}
	}
	del := func(key string) {
		if _, err := s.DeleteRange(&mvcc.DeleteRangeRequest{Key: []byte(key)}, nil); err != nil {
			t.Fatal(err)
		}
	}
	put("a", "1")
	put("c", "1")
	del("c")
	if err := s.Compact(s.Revision()); err != nil {
		t.Fatal(err)
	}
	put("b", "1")
	put("b", "2")
	del("a")
	put("a", "again")
	v := s.View()
	var recs []mvcc.Record
	if err := v.Export(func(r mvcc.Record) error { recs = append(recs, r); return nil }); err != nil {
		t.Fatal(err)
	}
	return v.Exporter().Meta(), recs
}

func load(meta mvcc.SnapshotMeta, recs []mvcc.Record) (*mvcc.Store, error) {
	return loadBy(1, meta, recs, mvcc.Options{})
}

// loadBy loads so many records at a time as a part, if they can be one.
func loadBy(n int, meta mvcc.SnapshotMeta, recs []mvcc.Record, o mvcc.Options) (*mvcc.Store, error) {
	l, err := mvcc.NewLoader(meta, o)
	if err != nil {
		return nil, err
	}
	for some := range slices.Chunk(recs, n) {
		if err := addSome(l, some); err != nil {
			return nil, err
		}
	}
	return l.Finish()
}

func addSome(l *mvcc.Loader, recs []mvcc.Record) error {
	apart := !slices.ContainsFunc(recs, func(r mvcc.Record) bool { return !l.MayBeFirst(r.Revision.Main, r.Version) })
	if len(recs) > 1 && apart {
		p := l.Part(100)
		for _, r := range recs {
			p.Add(r)
		}
		p.Close()
		return l.Join(p)
	}
	for _, r := range recs {
		if err := l.Add(r); err != nil {
			return err
		}
	}
	return nil
}

// TestLoaderRefuses: every way in which records can't be an export.
func TestLoaderRefuses(t *testing.T) {
	meta, recs := exported(t)
	if _, err := load(meta, recs); err != nil {
		t.Fatal(err)
	}
	type alter func(m *mvcc.SnapshotMeta, r []mvcc.Record) []mvcc.Record
	record := func(i int, f func(*mvcc.Record)) alter {
		return func(_ *mvcc.SnapshotMeta, r []mvcc.Record) []mvcc.Record { f(&r[i]); return r }
	}
	described := func(f func(*mvcc.SnapshotMeta)) alter {
		return func(m *mvcc.SnapshotMeta, r []mvcc.Record) []mvcc.Record { f(m); return r }
	}
	// A faulty writer would store the hash of its wrong records, so only these cases may rely on the state hash.
	needHash := []string{"another state hash", "value changed", "lease changed"}
	// a@2 rank 0 · c@4 deleted rank 2 · b@5 rank 1 · b@6 · a@7 deleted · a@8
	for name, f := range map[string]alter{
		"revision zero":                  described(func(m *mvcc.SnapshotMeta) { m.Revision = 0 }),
		"revision too low":               described(func(m *mvcc.SnapshotMeta) { m.Revision = 7 }),
		"compacted beyond it":            described(func(m *mvcc.SnapshotMeta) { m.CompactRevision = 9 }),
		"compacted below -1":             described(func(m *mvcc.SnapshotMeta) { m.CompactRevision = -2 }),
		"compacted later":                described(func(m *mvcc.SnapshotMeta) { m.CompactRevision = 6 }),
		"compacted earlier":              described(func(m *mvcc.SnapshotMeta) { m.CompactRevision = 3 }),
		"raised below zero":              described(func(m *mvcc.SnapshotMeta) { m.Raised = -1 }),
		"raised beyond the compaction":   described(func(m *mvcc.SnapshotMeta) { m.Raised = 9 }),
		"a record at the raise":          described(func(m *mvcc.SnapshotMeta) { m.Raised = 4 }),
		"times since the future":         described(func(m *mvcc.SnapshotMeta) { m.TimedSince = mvcc.TimeMark{Revision: 9, Time: 10} }),
		"more keys than records":         described(func(m *mvcc.SnapshotMeta) { m.Keys = 7 }),
		"too many keys":                  described(func(m *mvcc.SnapshotMeta) { m.Keys, m.Records = 1<<40, 1<<41 }),
		"a key without records":          described(func(m *mvcc.SnapshotMeta) { m.Keys = 4 }),
		"a key too few":                  described(func(m *mvcc.SnapshotMeta) { m.Keys = 2 }),
		"a record too few":               described(func(m *mvcc.SnapshotMeta) { m.Records++ }),
		"a record too many":              described(func(m *mvcc.SnapshotMeta) { m.Records-- }),
		"another state hash":             described(func(m *mvcc.SnapshotMeta) { m.Live++ }),
		"no key":                         record(0, func(r *mvcc.Record) { r.Key = nil }),
		"another key":                    record(3, func(r *mvcc.Record) { r.Key = []byte("bb") }),
		"keys out of order":              record(1, func(r *mvcc.Record) { r.Key = []byte("aa") }),
		"another rank":                   record(1, func(r *mvcc.Record) { r.Rank = 0 }),
		"revision one":                   record(0, func(r *mvcc.Record) { r.Revision.Main, r.CreateRevision = 1, 1 }),
		"revision repeated":              record(1, func(r *mvcc.Record) { r.Revision.Main = 2 }),
		"revision negative":              record(0, func(r *mvcc.Record) { r.Revision.Sub = -1 }),
		"value changed":                  record(5, func(r *mvcc.Record) { r.Value = []byte("x") }),
		"lease changed":                  record(5, func(r *mvcc.Record) { r.Lease = 1 }),
		"a time before any was recorded": record(2, func(r *mvcc.Record) { r.Attribution.Time = 10 }),
		"a user without a time":          record(2, func(r *mvcc.Record) { r.Attribution.User = "alice" }),
		"version skipped":                record(3, func(r *mvcc.Record) { r.Version = 3 }),
		"version negative":               record(3, func(r *mvcc.Record) { r.Version = -1 }),
		"create revision changed":        record(3, func(r *mvcc.Record) { r.CreateRevision = 2 }),
		"created at zero":                record(0, func(r *mvcc.Record) { r.CreateRevision, r.Version = 0, 2 }),
		"created later":                  record(3, func(r *mvcc.Record) { r.CreateRevision = 7 }),
		"first version elsewhere":        record(2, func(r *mvcc.Record) { r.CreateRevision = 3 }),
		"no first version":               record(2, func(r *mvcc.Record) { r.Version, r.CreateRevision = 2, 3 }),
		"tombstone with a value":         record(4, func(r *mvcc.Record) { r.Value = []byte("x") }),
		"tombstone with a lease":         record(4, func(r *mvcc.Record) { r.Lease = 1 }),
		"tombstone below the compaction": record(1, func(r *mvcc.Record) { r.Revision.Main = 3 }),
		"one key at two ranks":           record(1, func(r *mvcc.Record) { r.Key = []byte("b") }),
		"no key at the first rank": func(m *mvcc.SnapshotMeta, r []mvcc.Record) []mvcc.Record {
			m.Keys++
			for i := range r {
				r[i].Rank++
			}
			return r
		},
		"tombstone twice":     record(5, func(r *mvcc.Record) { *r = mvcc.Record{Key: r.Key, Revision: r.Revision} }),
		"tombstone of no key": record(2, func(r *mvcc.Record) { *r = mvcc.Record{Rank: 1, Key: r.Key, Revision: r.Revision} }),
	} {
		t.Run(name, func(t *testing.T) {
			m, r := meta, append([]mvcc.Record(nil), recs...)
			r = f(&m, r)
			wantRefused(t, m, r)
			if !slices.Contains(needHash, name) {
				m.Live = liveHashOf(m, r)
				wantRefused(t, m, r)
			}
		})
	}
}

// wantRefused checks that the snapshot is refused, whether its records are loaded singly or in parts.
func wantRefused(t *testing.T, meta mvcc.SnapshotMeta, recs []mvcc.Record) {
	t.Helper()
	for n := range 4 {
		if _, err := loadBy(n+1, meta, recs, mvcc.Options{}); !errors.Is(err, mvcc.ErrBadSnapshot) {
			t.Errorf("got %v, %d at a time", err, n+1)
		}
	}
}

// Revisions must increase across the whole snapshot, wherever a part begins or ends.
func TestLoaderRefusesDisorderAcrossParts(t *testing.T) {
	const count = 6
	var ordered []mvcc.Record
	for rank := range uint64(count) {
		rev := int64(2 + rank)
		ordered = append(ordered, mvcc.Record{Rank: rank, Key: []byte{'a' + byte(rank)}, Revision: mvcc.Revision{Main: rev}, CreateRevision: rev, Version: 1})
	}
	meta := mvcc.SnapshotMeta{Revision: 1 + count, CompactRevision: -1, Keys: count, Records: count}
	meta.Live = liveHashOf(meta, ordered) // the state hash doesn't depend on the order
	for size := 1; size <= count; size++ {
		if _, err := loadBy(size, meta, ordered, mvcc.Options{}); err != nil {
			t.Fatalf("in order, %d at a time: %v", size, err)
		}
		for i := 1; i < count; i++ {
			swapped := slices.Clone(ordered)
			slices.Reverse(swapped[i-1 : i+1])
			if _, err := loadBy(size, meta, swapped, mvcc.Options{}); !errors.Is(err, mvcc.ErrBadSnapshot) {
				t.Errorf("records %d and %d swapped, %d at a time: got %v", i-1, i, size, err)
			}
		}
	}
}

// Join reports a part's first bad record by its key, although valid records follow.
func TestJoinRefusesABadRecord(t *testing.T) {
	created := func(rank uint64, key string, rev int64) mvcc.Record {
		return mvcc.Record{Rank: rank, Key: []byte(key), Revision: mvcc.Revision{Main: rev}, CreateRevision: rev, Version: 1}
	}
	for name, bad := range map[string]mvcc.Record{
		"rank beyond the keys":    created(9, "b", 3),
		"rank of another key":     created(0, "b", 3),
		"an existing key created": created(0, "a", 3),
	} {
		l, err := mvcc.NewLoader(mvcc.SnapshotMeta{Revision: 4, CompactRevision: -1, Keys: 3, Records: 3}, mvcc.Options{})
		if err != nil {
			t.Fatal(err)
		}
		err = addSome(l, []mvcc.Record{created(0, "a", 2), bad, created(2, "c", 4)})
		if !errors.Is(err, mvcc.ErrBadSnapshot) || !strings.Contains(err.Error(), fmt.Sprintf("%q", bad.Key)) {
			t.Errorf("%s: got %v, want ErrBadSnapshot for the key %q", name, err, bad.Key)
		}
	}
}

// A store that was loaded from a snapshot doesn't know the last command's time. The replicas' hashes must stay equal
// if the next command has no time.
func TestLoadedStoreKeepsTheSameHash(t *testing.T) {
	x := newScript(t)
	x.s.SetAttribution(mvcc.Attribution{Time: 10, User: "alice"})
	x.put("a", "1")
	loaded := reloaded(t, x.s.View())
	for _, s := range []*mvcc.Store{x.s, loaded} {
		s.SetAttribution(mvcc.Attribution{})
		s.DeleteKeys([][]byte{[]byte("a")}, nil)
	}
	if loaded.Hash() != x.s.Hash() {
		t.Errorf("the loaded store has the hash %#x, want %#x", loaded.Hash(), x.s.Hash())
	}
}

// TestExportStops: the first error of the taker ends an export.
func TestExportStops(t *testing.T) {
	meta, recs := exported(t)
	s, err := load(meta, recs)
	if err != nil {
		t.Fatal(err)
	}
	stop, n := errors.New("stop"), 0
	if err := s.View().Export(func(mvcc.Record) error { n++; return stop }); !errors.Is(err, stop) || n != 1 {
		t.Errorf("%v after %d", err, n)
	}
}

// FuzzLoader feeds records made of random bytes: a store that comes out is
// whole and exports what went in.
func FuzzLoader(f *testing.F) {
	meta, recs := exported(f)
	f.Add(meta.Revision, meta.CompactRevision, meta.Keys, encodeRecords(recs))
	f.Add(int64(1), int64(-1), uint64(0), []byte{})
	f.Add(int64(3), int64(2), uint64(1), []byte{0, 2, 0, 2, 1, 1, 0, 1, 'a', 1, 'v'})
	f.Fuzz(func(t *testing.T, rev, compacted int64, keys uint64, data []byte) {
		recs := decodeRecords(data)
		meta := mvcc.SnapshotMeta{Revision: rev, CompactRevision: compacted, Keys: keys % 1024, Records: uint64(len(recs))}
		meta.Live = liveHashOf(meta, recs)
		s, err := load(meta, recs)
		apart, apartErr := loadBy(3, meta, recs, mvcc.Options{ChunkBytes: 40})
		if (err == nil) != (apartErr == nil) {
			t.Fatalf("%v, but in parts: %v", err, apartErr)
		}
		if err == nil && len(recs)%2 == 1 {
			s = apart
		}
		if err != nil {
			if !errors.Is(err, mvcc.ErrBadSnapshot) {
				t.Fatal(err)
			}
			return
		}
		if err := s.CheckInvariants(); err != nil {
			t.Fatal(err)
		}
		var again []mvcc.Record
		if err := s.View().Export(func(r mvcc.Record) error { again = append(again, r); return nil }); err != nil {
			t.Fatal(err)
		}
		if string(encodeRecords(again)) != string(encodeRecords(recs)) {
			t.Fatalf("in  %v\nout %v", recs, again)
		}
		if got := s.View().Exporter().Meta(); got != meta {
			t.Fatalf("in  %+v\nout %+v", meta, got)
		}
	})
}

// encodeRecords writes small records: rank, main, sub, create, version, lease,
// key and value, each a byte or bytes after their length.
func encodeRecords(recs []mvcc.Record) (b []byte) {
	for _, r := range recs {
		b = append(b, byte(r.Rank), byte(r.Revision.Main), byte(r.Revision.Sub), byte(r.CreateRevision), byte(r.Version), byte(r.Lease))
		b = append(append(b, byte(len(r.Key))), r.Key...)
		b = append(append(b, byte(len(r.Value))), r.Value...)
	}
	return b
}

func decodeRecords(b []byte) (recs []mvcc.Record) {
	take := func(n int) []byte {
		n = min(n, len(b))
		x := b[:n]
		b = b[n:]
		return x
	}
	for len(b) >= 8 {
		x := take(6)
		r := mvcc.Record{Rank: uint64(x[0]), Revision: mvcc.Revision{Main: int64(int8(x[1])), Sub: int64(int8(x[2]))},
			CreateRevision: int64(int8(x[3])), Version: int64(int8(x[4])), Lease: int64(int8(x[5]))}
		r.Key = take(int(take(1)[0]))
		if len(b) > 0 {
			r.Value = take(int(take(1)[0]))
		}
		recs = append(recs, r)
	}
	return recs
}

// liveHashOf is the state hash that the loader will find, so that the fuzzer
// needn't guess it: a first attempt tells.
func liveHashOf(meta mvcc.SnapshotMeta, recs []mvcc.Record) uint64 {
	l, err := mvcc.NewLoader(meta, mvcc.Options{})
	if err != nil {
		return 0
	}
	for _, r := range recs {
		if l.Add(r) != nil {
			return 0
		}
	}
	return l.LiveHash()
}
