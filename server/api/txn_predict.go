package api

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-db/holdfast/mvcc"
)

// This file predicts a transaction's branch from the member's current data, so that a write doesn't pay for the keys of its
// other branch. A wrong prediction costs time, but changes no result.

const (
	// cheapKeys is the number of keys that are not worth a prediction.
	cheapKeys = 256
	// longListKeys is the number of rows from which their reservation limits a connection to a few dozen concurrent writes.
	longListKeys = 4096
)

// predict reports whether a transaction's comparisons hold in the view. ok is false if the comparisons would read about as
// many keys as the branches, or more.
func predict(view *mvcc.View, r *pb.TxnRequest) (succeeds, ok bool) {
	condition := txnFromPB(&pb.TxnRequest{Compare: r.GetCompare()})
	var compared int64
	for _, c := range condition.Compare {
		compared += view.Count(c.Key, c.End)
	}
	if rowsOf(view, r) <= compared+cheapKeys {
		return false, false
	}
	outcome, _ := view.ReadTxn(condition) // only operations can fail
	return outcome.Succeeded, true
}

func branchOf(r *pb.TxnRequest, succeeds bool) []*pb.RequestOp {
	if succeeds {
		return r.GetSuccess()
	}
	return r.GetFailure()
}

// withBranch returns a copy of a transaction in which ops replaces one branch.
func withBranch(r *pb.TxnRequest, succeeds bool, ops []*pb.RequestOp) *pb.TxnRequest {
	if succeeds {
		return &pb.TxnRequest{Compare: r.Compare, Success: ops, Failure: r.Failure}
	}
	return &pb.TxnRequest{Compare: r.Compare, Success: r.Success, Failure: ops}
}

// avoidsLongList returns a write's predicted outcome. ok is true if only the other branch reads many keys, and that
// branch consists of ranges.
func (s *Service) avoidsLongList(ctx context.Context, r *pb.TxnRequest, txn *mvcc.TxnRequest) (succeeds, ok bool) {
	memory := reservationOf(ctx)
	if memory == nil {
		return false, false
	}
	view, err := s.backend.View(ctx, false)
	if err != nil || rowsOf(view.KV, r) < longListKeys {
		return false, false
	}
	if _, err := s.authorizeWrite(ctx, txn); err != nil {
		return false, false // writeTxn reports the error
	}
	succeeds, ok = predict(view.KV, r)
	likely, other := withBranch(r, !succeeds, nil), withBranch(r, succeeds, nil)
	if reads := txnReads(other); !ok || !reads.only || reads.nested {
		return false, false
	}
	if rowsOf(view.KV, other) < longListKeys || rowsOf(view.KV, likely) >= longListKeys {
		return false, false
	}
	_, most := expectedPayload(ctx, view.KV, likely, possibleBranches)
	return succeeds, most <= memory.all.responseMax // else writeTxn needs both branches to decide on a refusal
}

// writeWithoutList runs a transaction for which avoidsLongList holds. Such transactions would run one at a time if each reserved
// the list's rows. If none reserved the rows, a change of the compared key would make all of them build the list at once.
//
// There are therefore up to three attempts. An attempt has no effect unless its result is returned:
//  1. A write in which the list is only counted. The permissions and errors are those of the original transaction.
//  2. If the prediction was wrong, a linearizable read without the writing branch.
//  3. If the comparisons have changed again, the original transaction.
func (s *Service) writeWithoutList(ctx context.Context, r *pb.TxnRequest, succeeds bool) (*pb.TxnResponse, error) {
	write := withBranch(r, !succeeds, countsOf(branchOf(r, !succeeds)))
	res, err := s.writeTxn(ctx, write, txnFromPB(write))
	if err != nil || res.Succeeded == succeeds {
		return res, err
	}
	reservationOf(ctx).reset()
	read := withBranch(r, succeeds, nil)
	res, err = s.readTxn(ctx, read, txnFromPB(read), readsOfTxn{only: true})
	if err != nil || res.Succeeded != succeeds {
		return res, err
	}
	reservationOf(ctx).reset()
	return s.writeTxn(ctx, r, txnFromPB(r))
}

// countsOf returns copies of range operations that only count their keys.
func countsOf(ranges []*pb.RequestOp) []*pb.RequestOp {
	counts := make([]*pb.RequestOp, len(ranges))
	for i, op := range ranges {
		counts[i] = proto.CloneOf(op)
		counts[i].GetRequestRange().CountOnly = true
	}
	return counts
}
