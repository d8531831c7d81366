package api

import (
	"fmt"
	"runtime"
	"slices"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"pgregory.net/rapid"

	"github.com/holdfast-db/holdfast/internal/test/fuzz"
)

func writesPut(key []byte) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: key}}}
}

func writesDelete(key, end []byte) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: &pb.DeleteRangeRequest{Key: key, RangeEnd: end}}}
}

func writesTxn(success, failure []*pb.RequestOp) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: &pb.TxnRequest{Success: success, Failure: failure}}}
}

// naiveWrites is the rule on plain lists. It returns the puts and deletes of ops, and whether they conflict.
func naiveWrites(ops []*pb.RequestOp) (puts []string, deletes []*pb.DeleteRangeRequest, conflict bool) {
	written := func(key string) bool {
		return slices.Contains(puts, key) || slices.ContainsFunc(deletes, func(d *pb.DeleteRangeRequest) bool {
			return len(d.RangeEnd) == 0 && key == string(d.Key) || string(d.Key) <= key && key < string(d.RangeEnd)
		})
	}
	for _, op := range ops {
		if d := op.GetRequestDeleteRange(); d != nil {
			deletes = append(deletes, d)
		}
	}
	for _, op := range ops {
		if t := op.GetRequestTxn(); t != nil {
			thenPuts, thenDeletes, thenConflict := naiveWrites(t.Success)
			elsePuts, elseDeletes, elseConflict := naiveWrites(t.Failure)
			nested := slices.Concat(thenPuts, elsePuts)
			conflict = conflict || thenConflict || elseConflict || slices.ContainsFunc(nested, written)
			puts, deletes = append(puts, nested...), slices.Concat(deletes, thenDeletes, elseDeletes)
		}
	}
	for _, op := range ops {
		if p := op.GetRequestPut(); p != nil {
			conflict = conflict || written(string(p.Key))
			puts = append(puts, string(p.Key))
		}
	}
	return puts, deletes, conflict
}

func drawWrites(t *rapid.T, depth int) (ops []*pb.RequestOp) {
	key := func(i int) []byte { return fmt.Appendf(nil, "%02d", i) }
	for range rapid.IntRange(0, 3).Draw(t, "ops") {
		from := rapid.IntRange(0, 30).Draw(t, "key")
		switch kind := rapid.IntRange(0, 9).Draw(t, "kind"); {
		case kind < 4 && depth > 0:
			ops = append(ops, writesTxn(drawWrites(t, depth-1), drawWrites(t, depth-1)))
		case kind < 8:
			ops = append(ops, writesPut(key(from)))
		default:
			ends := [][]byte{nil, key(from + 1), key(from + 4), key(from), key(from / 2), {0}}
			ops = append(ops, writesDelete(key(from), rapid.SampledFrom(ends).Draw(t, "end")))
		}
	}
	return ops
}

func TestDuplicateKeysAgainstLists(t *testing.T) { rapid.Check(t, duplicateKeysModel) }

func FuzzDuplicateKeys(f *testing.F) { fuzz.Model(f, duplicateKeysModel) }

func duplicateKeysModel(t *rapid.T) {
	for range 10 {
		ops := drawWrites(t, rapid.IntRange(0, 3).Draw(t, "depth"))
		_, _, want := naiveWrites(ops)
		if _, err := collectWrites(ops); (err != nil) != want {
			t.Fatalf("%v: got %v, want a conflict: %v", ops, err, want)
		}
	}
}

func TestCostOfDuplicateKeyCheck(t *testing.T) {
	pair := func(i int) []*pb.RequestOp {
		return []*pb.RequestOp{writesPut(fmt.Appendf(nil, "p%d", i)), writesDelete(fmt.Appendf(nil, "d%d", i), nil)}
	}
	for name, grow := range map[string]func(ops, pair []*pb.RequestOp) []*pb.RequestOp{
		"siblings": func(ops, pair []*pb.RequestOp) []*pb.RequestOp { return append(ops, writesTxn(pair, pair)) },
		"in success": func(ops, pair []*pb.RequestOp) []*pb.RequestOp {
			return []*pb.RequestOp{writesTxn(ops, nil), pair[0], pair[1]}
		},
		"in failure": func(ops, pair []*pb.RequestOp) []*pb.RequestOp { return []*pb.RequestOp{writesTxn(pair, ops)} },
	} {
		cost := func(n int) uint64 {
			var ops []*pb.RequestOp
			for i := range n {
				ops = grow(ops, pair(i))
			}
			least := uint64(1 << 62)
			for range 3 { // goroutines that other tests have left may allocate too
				var before, after runtime.MemStats
				runtime.ReadMemStats(&before)
				if _, err := collectWrites(ops); err != nil {
					t.Fatal(err)
				}
				runtime.ReadMemStats(&after)
				least = min(least, after.TotalAlloc-before.TotalAlloc)
			}
			return least
		}
		if a, b := cost(100), cost(1000); b > 25*a {
			t.Errorf("%s: %d bytes allocated for N transactions and %d for 10 N, want at most 25 times as much", name, a, b)
		}
	}
}
