package mvcc_test

import (
	"fmt"
	"math"
	"testing"

	"pgregory.net/rapid"

	"github.com/holdfast-db/holdfast/mvcc"
)

// TestAcceptedCallsReopen makes public calls, including those that etcd's API would reject. Either a call fails and
// changes nothing, or the store's export loads as an equal store.
func TestAcceptedCallsReopen(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, leases := mvcc.NewStore(smallChunks), newLeaseBook(map[int64]bool{7: true, -8: true})
		try := func(call func(*rapid.T) error) func(*rapid.T) {
			return func(t *rapid.T) {
				before := contents(s)
				if err := call(t); err != nil && contents(s) != before {
					t.Fatalf("the store has changed despite the error %q", err)
				}
			}
		}
		t.Repeat(map[string]func(*rapid.T){
			"put":       try(func(t *rapid.T) error { _, err := s.Put(anyPut(t), leases); return err }),
			"delete":    try(func(t *rapid.T) error { _, err := s.DeleteRange(anyDelete(t), leases); return err }),
			"txn":       try(func(t *rapid.T) error { _, err := s.Txn(anyTxn(t, 2), leases); return err }),
			"quiet txn": try(func(t *rapid.T) error { return s.TxnWithoutRanges(anyTxn(t, 2), leases) }),
			"compact":   try(func(t *rapid.T) error { return s.Compact(s.Revision() - oneOf[int64](t, "back", 0, 1, 3, -1)) }),
			"raise":     try(func(t *rapid.T) error { return s.Raise(oneOf[int64](t, "by", 0, -1, 1, 1<<61, math.MaxInt64)) }),
			"revoke":    func(t *rapid.T) { s.DeleteKeys([][]byte{anyKey(t), anyKey(t), anyKey(t)}, leases) },
			"step":      func(t *rapid.T) { s.CompactStep(oneOf(t, "budget", 1000, -1, 5)) },
			"restart":   func(t *rapid.T) { s = reopen(t, s) },
			"":          func(t *rapid.T) { reopen(t, s) },
		})
	})
}

// Only the first field of an operation is validated, so no other field may run.
func TestSkippedRangeHidesOtherFields(t *testing.T) {
	s := mvcc.NewStore(mvcc.Options{})
	op := mvcc.Op{Range: &mvcc.RangeRequest{Key: []byte("a")}, Put: &mvcc.PutRequest{}}
	if err := s.TxnWithoutRanges(&mvcc.TxnRequest{Success: []mvcc.Op{op}}, nil); err != nil || s.Revision() != 1 {
		t.Errorf("revision %d, %v; want no write, as with Txn", s.Revision(), err)
	}
}

func oneOf[T any](t *rapid.T, label string, values ...T) T {
	return rapid.SampledFrom(values).Draw(t, label)
}

func anyKey(t *rapid.T) []byte { return []byte(oneOf(t, "key", "a", "b", "a", "c", "\x00", "")) }

func anyPut(t *rapid.T) *mvcc.PutRequest {
	return &mvcc.PutRequest{
		Key: anyKey(t), Value: make([]byte, oneOf(t, "size", 1, 0, 200)), Lease: oneOf[int64](t, "lease", 0, 0, 0, 7, -8, 9),
		IgnoreValue: oneOf(t, "keep value", false, false, false, true), IgnoreLease: oneOf(t, "keep lease", false, false, false, true),
	}
}

func anyDelete(t *rapid.T) *mvcc.DeleteRangeRequest {
	return &mvcc.DeleteRangeRequest{Key: anyKey(t), End: anyKey(t)}
}

// anyTxn may write a key several times, and set any number of an operation's fields.
func anyTxn(t *rapid.T, depth int) *mvcc.TxnRequest {
	ops := make([]mvcc.Op, rapid.IntRange(0, 4).Draw(t, "operations"))
	for i := range ops {
		for range oneOf(t, "fields", 1, 1, 1, 1, 2, 0) {
			switch kind := oneOf(t, "kind", "put", "delete", "range", "txn"); {
			case kind == "delete":
				ops[i].Delete = anyDelete(t)
			case kind == "range":
				ops[i].Range = &mvcc.RangeRequest{Key: anyKey(t), End: anyKey(t), Revision: oneOf[int64](t, "at", 0, -1, 3), Limit: oneOf[int64](t, "limit", 0, -1)}
			case kind == "txn" && depth > 0:
				ops[i].Txn = anyTxn(t, depth-1)
			default:
				ops[i].Put = anyPut(t)
			}
		}
	}
	return &mvcc.TxnRequest{Compare: []mvcc.Compare{{Key: anyKey(t)}}, Success: ops, Failure: ops[len(ops)/2:]}
}

func exportOf(s *mvcc.Store) (meta mvcc.SnapshotMeta, records []mvcc.Record) {
	e := s.View().Exporter()
	for r, ok := e.Next(); ok; r, ok = e.Next() {
		records = append(records, r)
	}
	return e.Meta(), records
}

func contents(s *mvcc.Store) string {
	meta, records := exportOf(s)
	all, err := s.Range(&mvcc.RangeRequest{Key: []byte{0}, End: []byte{0}})
	return fmt.Sprintf("%+v, %d keys, %d bytes, hash %x, records %x, range %x, %v", meta, s.Keys(), s.Bytes(), s.Hash(), records, all.KVs, err)
}

func reopen(t *rapid.T, s *mvcc.Store) *mvcc.Store {
	meta, records := exportOf(s)
	loaded, err := loadBy(oneOf(t, "records at a time", 1, 4), meta, records, smallChunks)
	if err != nil {
		t.Fatalf("the export does not load: %v", err)
	}
	if got, want := contents(loaded), contents(s); got != want {
		t.Fatalf("loaded %s\nwant   %s", got, want)
	}
	return loaded
}
