package console

import (
	"context"
	"fmt"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// startFailingConsole returns a console whose writes fail with cause, after the server has applied them or not.
func startFailingConsole(t *testing.T, endpoint string, applied bool, cause error) *server {
	s := startConsole(t, false, endpoint)
	s.cluster.config.DialOptions = append(s.cluster.config.DialOptions, grpc.WithChainUnaryInterceptor(
		func(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, call grpc.UnaryInvoker, opts ...grpc.CallOption) error {
			txn, _ := request.(*pb.TxnRequest)
			if len(txn.GetCompare()) == 0 {
				return call(ctx, method, request, reply, conn, opts...)
			} else if applied {
				must(t, call(ctx, method, request, reply, conn, opts...))
			}
			return cause
		}))
	return s
}

func TestAppliedWriteIsNotReportedAsFailed(t *testing.T) {
	endpoint, client := startMember(t)
	q := fields{"key": "k", "value": value{"mine", formText}}
	reset := startFailingConsole(t, endpoint, true, status.Error(codes.Internal, "stream terminated by RST_STREAM"))
	wantFailure(t, reset, "save", q, kindUnknown, "may or may not")
	wantFailure(t, reset, "delete", fields{"key": "k", "seen": put(t, client, "k", "")}, kindUnknown, "may or may not")

	// etcd applies the write that exceeds the quota, and refuses later writes, with the same error.
	wantFailure(t, startFailingConsole(t, endpoint, false, rpctypes.ErrGRPCNoSpace), "save", q, kindAlarm, "The database is full")
	r := ask[saved](t, startFailingConsole(t, endpoint, true, rpctypes.ErrGRPCNoSpace), "save", q)
	if r.Conflict || r.Current.Value.Text != "mine" || stored(t, client, "k") != "mine" {
		t.Errorf("the write that exceeds the quota: %+v", r)
	}
}

func TestTTLThatExceedsTheQuota(t *testing.T) {
	endpoint, client := startMember(t)
	q := fields{"key": "k", "seen": put(t, client, "k", "v"), "ttl": 900}
	wantFailure(t, startFailingConsole(t, endpoint, false, rpctypes.ErrGRPCNoSpace), "set-ttl", q, kindAlarm, "The database is full")
	if set := ask[expiry](t, startFailingConsole(t, endpoint, true, rpctypes.ErrGRPCNoSpace), "set-ttl", q); set.Granted != 900 {
		t.Errorf("the applied write is reported as %+v", set)
	}
}

// The page says that trying again is safe after a lost response. The first attempt is then no other client's change.
func TestRepeatedRollbackIsNoConflict(t *testing.T) {
	endpoint, client := startMember(t)
	s := startConsole(t, false, endpoint)
	q := fields{"key": "k", "revision": put(t, client, "k", "old")}
	q["seen"] = put(t, client, "k", "new")
	first := ask[outcome](t, s, "rollback", q)
	if again := ask[outcome](t, s, "rollback", q); first.Count != 1 || again.Count != 0 || again.Revision != first.Revision {
		t.Errorf("got %+v, then %+v", first, again)
	}
	put(t, client, "k", "theirs")
	wantFailure(t, s, "rollback", q, kindConflict, "Nothing was rolled back")
}

func TestRollbackNoticesChangesOfUnchangedKeys(t *testing.T) {
	endpoint, client := startMember(t)
	s := startConsole(t, false, endpoint)
	q := fields{"key": "a/", "prefix": true}
	for i := range 140 { // more keys than a transaction can compare
		q["revision"] = put(t, client, fmt.Sprintf("a/%03d", i), "old")
	}
	q["seen"] = put(t, client, "a/000", "new")
	put(t, client, "a/138", "theirs")
	wantFailure(t, s, "rollback", q, kindConflict, "Nothing was rolled back (conflict: another client changed a/138")
	q["seen"] = ask[preview](t, s, "plan-rollback", q).Revision
	_, err := client.Delete(t.Context(), "a/139")
	must(t, err)
	wantFailure(t, s, "rollback", q, kindConflict, "All changes were written")

	lease, err := client.Grant(t.Context(), 3600)
	must(t, err)
	_, err = client.Put(t.Context(), "a/001", "old", clientv3.WithLease(lease.ID))
	must(t, err)
	if plan := ask[preview](t, s, "plan-rollback", q); plan.Expiring != "a/001" || plan.Count != 1 {
		t.Errorf("a key has gained a lease: %+v", plan)
	}
}
