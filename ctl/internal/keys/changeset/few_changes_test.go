package changeset

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// startWithManyKeys returns a cluster with enough keys below "a/" for fewChanges, and the revision after their import.
func startWithManyKeys(t *testing.T) (fixture, int64) {
	f := startWithTimes(t)
	must(f.Apply(t.Context(), must(f.PlanImport(t.Context(), numbered("a/", manyKeys+100), nil, false)), ApplyOptions{Steps: true}))
	return f, f.put("b/0", "v")
}

// withoutHistory returns a client to which the server seems to lack the history service.
func (f fixture) withoutHistory() fixture {
	return f.intercepted(func(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, call grpc.UnaryInvoker, opts ...grpc.CallOption) error {
		if strings.HasPrefix(method, "/holdfast.") {
			return status.Error(codes.Unimplemented, "unknown service")
		}
		return call(ctx, method, request, reply, conn, opts...)
	})
}

// countingScans returns a client that adds the keys of its range responses to scanned.
func (f fixture) countingScans(scanned *int) fixture {
	return f.intercepted(func(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, call grpc.UnaryInvoker, opts ...grpc.CallOption) error {
		err := call(ctx, method, request, reply, conn, opts...)
		if r, ok := reply.(*etcdserverpb.RangeResponse); ok {
			*scanned += len(r.Kvs)
		}
		return err
	})
}

func (f fixture) differences(keys Selection, from, to int64) (changes []Change, revision int64, err error) {
	revision, err = f.Diff(f.t.Context(), keys, from, to, func(c Change) error {
		changes = append(changes, c)
		return nil
	})
	return changes, revision, err
}

// changeAtRandom writes to a few keys, some of them new, so that keys return to earlier values and gain or lose leases.
func (f fixture) changeAtRandom(rng *rand.Rand) int64 {
	key := fmt.Sprintf([]string{"a/%03d", "a/new%d", "b/%d", "c/%d"}[rng.IntN(4)], rng.IntN(4))
	value := []string{"v", "w"}[rng.IntN(2)]
	switch rng.IntN(5) {
	case 0:
		return f.del(key)
	case 1:
		return f.put(key, value, clientv3.WithLease(must(f.Client.Grant(f.t.Context(), 3600)).ID))
	case 2:
		return must(f.Client.Txn(f.t.Context()).Then(clientv3.OpDelete("a/new", clientv3.WithPrefix()), clientv3.OpPut("b/1", value)).Commit()).Header.Revision
	}
	return f.put(key, value)
}

// The oracle is the scan of both revisions.
func TestFewChangesAgreeWithAScan(t *testing.T) {
	f, first := startWithManyKeys(t)
	rng, revisions := rand.New(rand.NewPCG(3, 4)), []int64{first}
	for range 80 {
		revisions = append(revisions, f.changeAtRandom(rng))
	}
	var scanned int
	counted, oracle := f.countingScans(&scanned), f.withoutHistory()
	selections := []Selection{{{Prefix: true}}, {{Key: "a/", Prefix: true}, {Key: "b/", Prefix: true}}, {must(ParsePattern("a/*1"))}}
	for i := range 24 {
		keys, leased, start := selections[i%len(selections)], i%2 == 0, rng.IntN(len(revisions))
		from, to := revisions[start], []int64{0, revisions[start+rng.IntN(len(revisions)-start)]}[rng.IntN(2)]
		want, wantRevision, _ := oracle.differences(keys, from, to)
		scanned = 0
		got, revision, err := counted.differences(keys, from, to)
		if diff := cmp.Diff(want, got); diff != "" || revision != wantRevision || err != nil || scanned > 0 {
			t.Fatalf("%v from %d to %d: revision %d, error %v, %d scanned keys\n%s", keys, from, to, revision, err, scanned, diff)
		}
		wantPlan, plan := must(oracle.PlanRollback(t.Context(), keys, from, to, leased)), must(counted.PlanRollback(t.Context(), keys, from, to, leased))
		samePatterns := cmp.Comparer(func(a, b Scope) bool { return a == b })
		if diff := cmp.Diff(wantPlan, plan, cmp.AllowUnexported(Plan{}), cmpopts.IgnoreFields(Plan{}, "planAt"), samePatterns); diff != "" || scanned >= 2*manyKeys {
			t.Fatalf("rollback of %v from %d to %d: %d scanned keys\n%s", keys, to, from, scanned, diff)
		}
	}
}

func TestScanIfChangesAreNotFew(t *testing.T) {
	for name, c := range map[string]struct{ keys, valueBytes int }{"many": {manyKeys / 3, 1}, "large": {3, 1 << 20}} {
		t.Run(name, func(t *testing.T) {
			f, from := startWithManyKeys(t)
			for _, e := range numbered("a/", c.keys) {
				f.put(e.Key, strings.Repeat("w", c.valueBytes))
			}
			var scanned int
			got, _, err := f.countingScans(&scanned).differences(Selection{{Key: "a/", Prefix: true}}, from, 0)
			if len(got) != c.keys || err != nil || scanned == 0 {
				t.Errorf("got %d changes, want %d; error %v, %d scanned keys", len(got), c.keys, err, scanned)
			}
		})
	}
}

// The changes since a compacted revision may have lost their deletions and their earlier versions.
func TestFewChangesAroundACompaction(t *testing.T) {
	f, from := startWithManyKeys(t)
	keys := Selection{{Key: "a/", Prefix: true}}
	f.del("a/000")
	compacted := f.put("a/001", "w")
	latest := f.put("a/002", "w")
	must(f.Client.Compact(t.Context(), compacted, clientv3.WithCompactPhysical()))
	for _, unreadable := range []int64{from, latest + 1} {
		if got, _, err := f.differences(keys, unreadable, 0); !errors.As(err, new(*RevisionError)) {
			t.Errorf("from revision %d: got %v and the error %v", unreadable, got, err)
		}
	}
	for _, span := range [][2]int64{{compacted, 0}, {latest, compacted}} {
		got, _, err := f.differences(keys, span[0], span[1])
		if err != nil || len(got) != 1 || got[0].Key != "a/002" || got[0].Kind() != "change" {
			t.Errorf("revisions %v: got %v and the error %v", span, got, err)
		}
	}
}
