package changeset

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

func numbered(prefix string, n int) (entries []Entry) {
	for i := range n {
		entries = append(entries, Entry{Key: fmt.Sprintf("%s%03d", prefix, i), Value: "v"})
	}
	return entries
}

func (f fixture) wantValues(prefix string, want map[string]string) {
	f.t.Helper()
	if diff := cmp.Diff(want, f.values(prefix, 0)); diff != "" {
		f.t.Errorf("keys (-want +got):\n%s", diff)
	}
}

func TestRollback(t *testing.T) {
	f, ctx := start(t), t.Context()
	old, now := must(f.Client.Grant(ctx, 3600)).ID, must(f.Client.Grant(ctx, 3600)).ID
	f.put("p/changed", "1")
	f.put("p/empty", "")
	f.put("p/same", "s")
	f.put("p/\xff\x00", "\x00\xfe")
	f.put("p/expired", "e", clientv3.WithLease(old))
	to := f.put("p/held", "1")
	f.put("p/changed", "2")
	f.del("p/empty")
	f.del("p/\xff\x00")
	f.put("p/new", "")
	f.put("p0", "outside")
	f.put("p/held", "2", clientv3.WithLease(now))
	must(f.Client.Revoke(ctx, old))

	p := must(f.PlanRollback(ctx, Selection{{Key: "p/", Prefix: true}}, to, 0, false))
	r := must(f.Apply(ctx, p, ApplyOptions{}))
	if !cmp.Equal(r, Result{Applied: 4, Steps: 1, Revision: p.Revision + 1}) || p.Unchanged != 1 || !slices.Equal(p.Leased, []string{"p/expired", "p/held"}) {
		t.Errorf("result %+v of plan %+v", r, p)
	}
	f.wantValues("p", map[string]string{"p/changed": "1", "p/empty": "", "p/same": "s", "p/\xff\x00": "\x00\xfe", "p/held": "2", "p0": "outside"})

	must(f.Apply(ctx, must(f.PlanRollback(ctx, Selection{{Key: "p/", Prefix: true}}, to, 0, true)), ApplyOptions{}))
	f.wantValues("p/", f.values("p/", to))
	for key, want := range map[string]clientv3.LeaseID{"p/held": now, "p/expired": 0} {
		if got := must(f.Client.Get(ctx, key)).Kvs[0].Lease; got != int64(want) {
			t.Errorf("%s has lease %x, want %x", key, got, want)
		}
	}
}

func TestConflictWritesNothing(t *testing.T) {
	f, ctx := start(t), t.Context()
	for i, c := range []struct {
		key    string
		delete bool
	}{{"changed", false}, {"changed", true}, {"added", false}, {"pruned", false}, {"created-meanwhile", false}} {
		prefix := fmt.Sprint(i, "/")
		f.put(prefix+"changed", "old")
		f.put(prefix+"pruned", "old")
		p := must(f.PlanImport(ctx, []Entry{{Key: prefix + "changed", Value: "new"}, {Key: prefix + "added"}}, &Scope{Key: prefix, Prefix: true}, false))
		if c.delete {
			f.del(prefix + c.key)
		} else {
			f.put(prefix+c.key, "theirs")
		}
		want := f.values(prefix, 0)
		var conflict *ConflictError
		if _, err := f.Apply(ctx, p, ApplyOptions{}); !errors.As(err, &conflict) || !slices.Equal(conflict.Keys, []string{prefix + c.key}) {
			t.Errorf("%+v: got %v", c, err)
		}
		f.wantValues(prefix, want)
	}
}

func TestLimitsOfATransaction(t *testing.T) {
	f, ctx := start(t), t.Context()
	megabyte := strings.Repeat("x", 1<<20)
	for prefix, entries := range map[string][]Entry{
		"count/": numbered("count/", 300),
		"bytes/": {{Key: "bytes/a", Value: megabyte}, {Key: "bytes/b", Value: megabyte}, {Key: "bytes/c", Value: megabyte}},
	} {
		p := must(f.PlanImport(ctx, entries, &Scope{Key: prefix, Prefix: true}, false))
		var large *TooLargeError
		if _, err := f.Apply(ctx, p, ApplyOptions{}); !errors.As(err, &large) || large.Key != "" || len(f.values(prefix, 0)) > 0 {
			t.Fatalf("%s in one transaction: %v", prefix, err)
		}
		if r := must(f.Apply(ctx, p, ApplyOptions{Steps: true})); r.Steps != 3 || len(f.values(prefix, 0)) != len(entries) {
			t.Errorf("%s in steps: %+v", prefix, r)
		}
	}

	p := must(f.PlanImport(ctx, append(numbered("last/", 200), Entry{Key: "last/huge", Value: megabyte + megabyte}), nil, false))
	var large *TooLargeError
	if _, err := f.Apply(ctx, p, ApplyOptions{Steps: true}); !errors.As(err, &large) || large.Key != "last/huge" {
		t.Errorf("an oversized value: %v", err)
	}
	f.wantValues("last/", map[string]string{})
}

func TestConflictBetweenSteps(t *testing.T) {
	f, ctx := start(t), t.Context()
	p := must(f.PlanImport(ctx, numbered("p/", 200), &Scope{Key: "p/", Prefix: true}, false))
	r, err := f.Apply(ctx, p, ApplyOptions{Steps: true, Progress: func(int, int) { f.put("p/z", "theirs") }})
	if !errors.As(err, new(*ConflictError)) || r.Steps != 1 || len(f.values("p/", 0)) != r.Applied+1 {
		t.Errorf("got %+v, %v", r, err)
	}
}

func TestIndefiniteError(t *testing.T) {
	direct := start(t)
	lost := status.Error(codes.Internal, "lost")
	for _, c := range []struct{ delivered, readable bool }{{true, true}, {false, true}, {true, false}} {
		sent := false
		lose := func(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, call grpc.UnaryInvoker, opts ...grpc.CallOption) error {
			if txn, ok := request.(*pb.TxnRequest); ok && len(txn.Compare) > 0 {
				sent = true
				if c.delivered {
					return errors.Join(call(ctx, method, request, reply, conn, opts...), lost)
				}
				return lost
			} else if sent && !c.readable {
				return lost
			}
			return call(ctx, method, request, reply, conn, opts...)
		}
		f := connect(t, clientv3.Config{Endpoints: direct.Client.Endpoints(), DialOptions: []grpc.DialOption{grpc.WithChainUnaryInterceptor(lose)}})
		p := must(f.PlanImport(t.Context(), []Entry{{Key: fmt.Sprint(c)}}, nil, false))
		r, err := f.Apply(t.Context(), p, ApplyOptions{})
		var unknown *UnknownError
		if c.delivered && c.readable {
			if err != nil || !r.Verified || r.Applied != 1 {
				t.Errorf("%+v: got %+v, %v", c, r, err)
			}
		} else if !errors.As(err, &unknown) || (unknown.NotAt != 0) != c.readable || r.Applied != 0 {
			t.Errorf("%+v: got %+v, %v", c, r, err)
		}
	}
}

// The client sends a canceled transaction again, and the second attempt fails its comparisons.
func TestResentTransactionIsNoConflict(t *testing.T) {
	canceled := false
	cancelOnce := func(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, call grpc.UnaryInvoker, opts ...grpc.CallOption) error {
		err := call(ctx, method, request, reply, conn, opts...)
		if txn, ok := request.(*pb.TxnRequest); ok && len(txn.Compare) > 0 && !canceled {
			canceled, err = true, status.Error(codes.Canceled, "by a proxy")
		}
		return err
	}
	f := connect(t, clientv3.Config{Endpoints: start(t).Client.Endpoints(), DialOptions: []grpc.DialOption{grpc.WithChainUnaryInterceptor(cancelOnce)}})
	if r, err := f.Apply(t.Context(), must(f.PlanImport(t.Context(), numbered("", 1), nil, false)), ApplyOptions{}); err != nil || !r.Verified {
		t.Errorf("got %+v, %v", r, err)
	}
}

func TestRollbackOfASelectionDetectsNewKeysInItsPrefixes(t *testing.T) {
	f, ctx := start(t), t.Context()
	keys := Selection{{Key: "c/", Prefix: true}, {Key: "a/", Prefix: true}, must(ParsePattern("d/*/x"))}
	for created, conflicts := range map[string]bool{"a/z": true, "c/0": true, "b/1": false, "d/1/y": false} {
		for _, key := range []string{"a/1", "c/1", "d/1/x"} {
			f.put(key, "v")
		}
		p := must(f.PlanRollback(ctx, keys, 1, 0, false))
		f.put(created, "theirs")
		if _, err := f.Apply(ctx, p, ApplyOptions{}); errors.As(err, new(*ConflictError)) != conflicts || !conflicts && err != nil {
			t.Errorf("%s: %v", created, err)
		}
	}
}

func TestRollbackOfManyPrefixesInSteps(t *testing.T) {
	f, ctx := start(t), t.Context()
	var keys Selection
	var entries []Entry
	for _, e := range numbered("", 150) {
		keys, entries = append(keys, Scope{Key: e.Key, Prefix: true}), append(entries, numbered(e.Key, 3)...)
	}
	must(f.Apply(ctx, must(f.PlanRestore(ctx, keys, entries, false)), ApplyOptions{Steps: true}))
	if got := len(f.values("", 0)); got != len(entries) {
		t.Errorf("%d keys, want %d", got, len(entries))
	}
	must(f.Apply(ctx, must(f.PlanRollback(ctx, keys, 1, 0, false)), ApplyOptions{Steps: true}))
	f.wantValues("", map[string]string{})
}
