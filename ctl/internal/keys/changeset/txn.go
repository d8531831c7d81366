package changeset

import (
	"context"
	"errors"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/connectivity"
)

// Txn sends a user's transaction, which has no nested transaction. The error is an UnknownError if a write may have been applied.
func (s Store) Txn(ctx context.Context, r *pb.TxnRequest) (*pb.TxnResponse, error) {
	if err := s.awaitConnection(ctx); err != nil {
		return nil, err
	}
	resp, err := s.send(ctx, r)
	writes := max(countWrites(r.Success), countWrites(r.Failure))
	if err == nil || writes == 0 || Unwritten(err) || errors.Is(err, rpctypes.ErrCompacted) || errors.Is(err, rpctypes.ErrFutureRev) {
		return resp, err
	}
	return nil, &UnknownError{Changes: writes, Err: err}
}

// awaitConnection tells an unreachable cluster, which has received nothing, from a lost response.
func (s Store) awaitConnection(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, s.timeout())
	defer cancel()
	connection := s.Client.ActiveConnection()
	for state := connection.GetState(); state != connectivity.Ready; state = connection.GetState() {
		connection.Connect()
		if !connection.WaitForStateChange(ctx, state) {
			return ctx.Err()
		}
	}
	return nil
}

func countWrites(ops []*pb.RequestOp) int {
	isRead := func(op *pb.RequestOp) bool { return op.GetRequestRange() != nil }
	return len(slices.DeleteFunc(slices.Clone(ops), isRead))
}
