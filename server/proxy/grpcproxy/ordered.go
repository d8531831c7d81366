package grpcproxy

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// ordered prevents serializable reads from going back in time, which they otherwise can because some members lag behind
// others. If a response is older than the latest revision that the proxy has seen, ordered retries on other members,
// and finally falls back to a linearizable read.
type ordered struct {
	keys
	latest *latestRevision
	count  func() int
}

func (o *ordered) Range(ctx context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	if !r.Serializable {
		return o.keys.Range(ctx, r)
	}
	mark := o.latest.get() // read before the request, because concurrent requests may raise it
	for range 2 * o.count() {
		resp, err := o.keys.Range(ctx, r)
		if err != nil || resp.Header.GetRevision() >= mark {
			return resp, err
		}
	}
	r.Serializable = false
	return o.keys.Range(ctx, r)
}

// RangeStream is always linearizable, because the revision arrives with the last part, after the earlier parts have
// been sent to the client.
func (o *ordered) RangeStream(ctx context.Context, r *pb.RangeRequest, send func(*pb.RangeStreamResponse) error) error {
	r.Serializable = false
	return o.keys.RangeStream(ctx, r, send)
}

// Txn retries only read-only transactions. A member serves such a transaction locally if all its ranges are
// serializable.
func (o *ordered) Txn(ctx context.Context, r *pb.TxnRequest) (*pb.TxnResponse, error) {
	if !readsOnly(r) {
		return o.keys.Txn(ctx, r)
	}
	mark := o.latest.get()
	for range 2 * o.count() {
		resp, err := o.keys.Txn(ctx, r)
		if err != nil || resp.Header.GetRevision() >= mark {
			return resp, err
		}
	}
	walk(r, func(op *pb.RequestOp) {
		if read := op.GetRequestRange(); read != nil {
			read.Serializable = false
		}
	})
	return o.keys.Txn(ctx, r)
}

func readsOnly(r *pb.TxnRequest) bool {
	writes := false
	walk(r, func(op *pb.RequestOp) {
		writes = writes || op.GetRequestPut() != nil || op.GetRequestDeleteRange() != nil
	})
	return !writes
}

// walk calls f for each operation in both branches, including those of nested transactions.
func walk(r *pb.TxnRequest, f func(*pb.RequestOp)) {
	for _, branch := range [][]*pb.RequestOp{r.Success, r.Failure} {
		for _, op := range branch {
			f(op)
			if nested := op.GetRequestTxn(); nested != nil {
				walk(nested, f)
			}
		}
	}
}
