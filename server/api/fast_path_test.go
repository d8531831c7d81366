package api

import (
	"context"
	"slices"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/state"
)

// directBackend takes all direct requests, and answers none.
type directBackend struct{ *fakeBackend }

func (directBackend) ProposeAsync(context.Context, auth.Caller, state.Body, func(*state.Result, error)) bool {
	return true
}
func (directBackend) ViewAsync(context.Context, bool, func(*state.View, error)) bool { return true }
func (directBackend) Renew(int64, func(int64, error)) bool                           { return true }

// The answers of direct requests are made one after the other for each client. So a request that
// may take long isn't one.
func TestLongRequestsAreNotDirect(t *testing.T) {
	s := NewService(directBackend{newFake(t)})
	a, z := []byte("a"), []byte("z")
	txn := func(ops ...*pb.RequestOp) *pb.TxnRequest { return &pb.TxnRequest{Success: ops} }
	for _, c := range []struct {
		name    string
		request any
		direct  bool
	}{
		{"a key", &pb.RangeRequest{Key: a}, true},
		{"a key at a revision", &pb.RangeRequest{Key: a, Revision: 1}, true},
		{"a count", &pb.RangeRequest{Key: a, RangeEnd: z, CountOnly: true}, true},
		{"a count in the past, which visits all keys", &pb.RangeRequest{Key: a, RangeEnd: z, CountOnly: true, Revision: 1}, false},
		{"a page", &pb.RangeRequest{Key: a, RangeEnd: z, Limit: 500}, false},
		{"a queue's first key, behind those deleted", &pb.RangeRequest{Key: a, RangeEnd: z, Limit: 1}, false},
		{"a put", &pb.PutRequest{Key: a}, true},
		{"a delete", &pb.DeleteRangeRequest{Key: a, RangeEnd: z}, true},
		{"a delete that answers with all", &pb.DeleteRangeRequest{Key: a, RangeEnd: z, PrevKv: true}, false},
		{"a transaction", txn(putOp(a, a, 0), rangeOp(&pb.RangeRequest{Key: a})), true},
		{"a transaction with a page", txn(rangeOp(&pb.RangeRequest{Key: a, RangeEnd: z, Limit: 500})), false},
		{"a transaction with many operations", txn(slices.Repeat([]*pb.RequestOp{rangeOp(&pb.RangeRequest{Key: a})}, 128)...), false},
		{"a transaction that compares a key", &pb.TxnRequest{Compare: []*pb.Compare{{Key: a}}}, true},
		{"a transaction that compares a range", &pb.TxnRequest{Compare: []*pb.Compare{{Key: a}, {Key: a, RangeEnd: z}}}, false},
		{"a transaction that counts in the past", txn(rangeOp(&pb.RangeRequest{Key: a, RangeEnd: z, CountOnly: true, Revision: 1})), false},
		{"a filtered range", &pb.RangeRequest{Key: a, RangeEnd: z, Limit: 1, MinModRevision: 1}, false},
		{"a transaction in another", txn(&pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: txn()}}), false},
	} {
		if direct := s.Begin(context.Background(), c.request, new(Outcome), func() {}); direct != c.direct {
			t.Errorf("%s: direct is %v", c.name, direct)
		}
	}
}
