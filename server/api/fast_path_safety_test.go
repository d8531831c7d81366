package api

import (
	"context"
	"testing"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
)

// promptBackend responds to direct reads and keep-alives at once.
type promptBackend struct {
	directBackend
	noQuorum bool
}

func (b promptBackend) View(ctx context.Context, linearizable bool) (*state.View, error) {
	if linearizable && b.noQuorum {
		return nil, replica.ErrTimeout
	}
	return b.fakeBackend.View(ctx, linearizable)
}

func (b promptBackend) ViewAsync(_ context.Context, linearizable bool, ready func(*state.View, error)) bool {
	ready(b.View(bg, linearizable))
	return true
}

func (b promptBackend) Renew(lease int64, ready func(int64, error)) bool {
	ready(b.KeepAlive(bg, lease))
	return true
}

// checkServed sends a read down the direct path and to the service's method.
func checkServed(ctx context.Context, t *testing.T, s *Service, request any, want bool) {
	t.Helper()
	var o Outcome
	if !s.Begin(ctx, request, &o, func() {}) {
		t.Fatalf("%v is not direct", request)
	}
	response, _, err := o.Response()
	if (response != nil) != want {
		t.Errorf("%v, direct: %v, %v; want served: %v", request, response, err, want)
	}
	switch r := request.(type) {
	case *pb.RangeRequest:
		_, err = s.Range(ctx, r)
	case *pb.TxnRequest:
		_, err = s.Txn(ctx, r)
	}
	if (err == nil) != want {
		t.Errorf("%v: %v; want served: %v", request, err, want)
	}
}

// TestReadsNeedQuorum: without a quorum a request is served only if all its reads are serializable. Comparisons
// alone can't ask for that.
func TestReadsNeedQuorum(t *testing.T) {
	s := NewService(promptBackend{directBackend{newFake(t)}, true})
	strong, weak := &pb.RangeRequest{Key: []byte("a")}, &pb.RangeRequest{Key: []byte("a"), Serializable: true}
	type ops = []*pb.RequestOp
	absent := created([]byte("a"), 0)
	for request, want := range map[any]bool{
		weak: true, strong: false,
		&pb.TxnRequest{}:                true,
		&pb.TxnRequest{Compare: absent}: false,
		&pb.TxnRequest{Compare: absent, Failure: ops{rangeOp(weak)}}:               true,
		&pb.TxnRequest{Success: ops{rangeOp(weak)}}:                                true,
		&pb.TxnRequest{Success: ops{rangeOp(strong)}}:                              false,
		&pb.TxnRequest{Success: ops{rangeOp(strong), rangeOp(weak)}}:               false,
		&pb.TxnRequest{Success: ops{rangeOp(weak)}, Failure: ops{rangeOp(strong)}}: false,
	} {
		checkServed(bg, t, s, request, want)
	}
}

// readerOf enables authentication and logs in a user who may read one key.
func readerOf(t *testing.T, s *Service, key []byte) context.Context {
	t.Helper()
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	check(s.RoleAdd(bg, &pb.AuthRoleAddRequest{Name: "reader"}))
	check(s.RoleGrantPermission(bg, &pb.AuthRoleGrantPermissionRequest{Name: "reader", Perm: &authpb.Permission{Key: key}}))
	for _, name := range []string{"root", "reader"} {
		check(s.UserAdd(bg, &pb.AuthUserAddRequest{Name: name, Password: "pw"}))
		check(s.UserGrantRole(bg, &pb.AuthUserGrantRoleRequest{User: name, Role: name}))
	}
	check(s.AuthEnable(bg, &pb.AuthEnableRequest{}))
	login, err := s.Authenticate(bg, &pb.AuthenticateRequest{Name: "reader", Password: "pw"})
	check(login, err)
	return as(login.Token)
}

func TestDirectRequestsNeedPermission(t *testing.T) {
	s := NewService(promptBackend{directBackend: directBackend{newFake(t)}})
	a, z := []byte("a"), []byte("z")
	ctx := readerOf(t, s, a)
	for r, want := range map[*pb.RangeRequest]bool{{Key: a}: true, {Key: z}: false, {Key: a, RangeEnd: z, CountOnly: true}: false} {
		checkServed(ctx, t, s, r, want)
		checkServed(ctx, t, s, &pb.TxnRequest{Success: []*pb.RequestOp{rangeOp(r)}}, want)
	}
	q, r := newRenewalQueue(), &renewal{response: &pb.LeaseKeepAliveResponse{ID: 1}, begun: true}
	q.add(r)
	s.beginRenewal(bg, q, r)
	<-q.ready
	if r.err == nil {
		t.Error("a keep-alive without credentials was served")
	}
}

func TestDirectWritesRespectQuota(t *testing.T) {
	b := newFake(t)
	b.limits.QuotaBytes = b.Head().Bytes + 10_000
	s := NewService(directBackend{b})
	for size, want := range map[int]bool{1: true, 10_000: false} {
		key, value := []byte("a"), make([]byte, size)
		for _, r := range []any{&pb.PutRequest{Key: key, Value: value}, &pb.TxnRequest{Success: []*pb.RequestOp{putOp(key, value, 0)}}} {
			if got := s.Begin(bg, r, new(Outcome), func() {}); got != want {
				t.Errorf("%T of %d bytes: submitted: %v", r, size, got)
			}
		}
	}
}
