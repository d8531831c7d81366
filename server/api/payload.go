package api

import (
	"context"
	"math"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/server/api/historypb"
)

// manyRows reports whether a request may read more than a few keys.
func manyRows(request any) bool {
	switch r := request.(type) {
	case *pb.RangeRequest:
		return manyInRange(r)
	case *pb.DeleteRangeRequest:
		return manyDeleted(r)
	case *pb.TxnRequest:
		return manyInOps(r.GetSuccess()) || manyInOps(r.GetFailure())
	case *historypb.ChangesRequest, *historypb.AttributionsRequest:
		return true
	}
	return false
}

func manyInRange(r *pb.RangeRequest) bool {
	if len(r.GetRangeEnd()) == 0 || r.CountOnly {
		return false
	}
	n := rangeFromPB(r).Reads()
	return n <= 0 || n > fewKeys
}

func manyDeleted(r *pb.DeleteRangeRequest) bool { return len(r.GetRangeEnd()) > 0 && r.PrevKv }

func manyInOps(ops []*pb.RequestOp) bool {
	for _, op := range ops {
		switch u := op.GetRequest().(type) {
		case *pb.RequestOp_RequestRange:
			if manyInRange(u.RequestRange) {
				return true
			}
		case *pb.RequestOp_RequestDeleteRange:
			if manyDeleted(u.RequestDeleteRange) {
				return true
			}
		case *pb.RequestOp_RequestTxn:
			if manyRows(u.RequestTxn) {
				return true
			}
		}
	}
	return false
}

// rowsOf returns how many keys a request reads at most in a view, counting only
// operations that may read many. For a transaction it adds up both branches.
func rowsOf(view *mvcc.View, request any) (keys int64) {
	switch r := request.(type) {
	case *pb.RangeRequest:
		if manyInRange(r) {
			keys = countAt(view, r)
			if n := rangeFromPB(r).Reads(); n > 0 {
				keys = min(keys, n)
			}
		}
	case *pb.DeleteRangeRequest:
		if manyDeleted(r) {
			keys = view.Count(r.Key, r.RangeEnd)
		}
	case *pb.TxnRequest:
		for _, ops := range [2][]*pb.RequestOp{r.GetSuccess(), r.GetFailure()} {
			for _, op := range ops {
				keys += rowsOf(view, requestOf(op))
			}
		}
	}
	return keys
}

// countAt returns how many keys a range has at its revision.
func countAt(view *mvcc.View, r *pb.RangeRequest) int64 {
	if r.Revision > 0 {
		if l, err := view.List(&mvcc.RangeRequest{Key: r.Key, End: r.RangeEnd, Revision: r.Revision}); err == nil {
			return l.Count
		}
	}
	return view.Count(r.Key, r.RangeEnd)
}

// branchSelector returns the branches of a transaction that an estimate considers.
type branchSelector func(*mvcc.View, *pb.TxnRequest) [][]*pb.RequestOp

func possibleBranches(_ *mvcc.View, r *pb.TxnRequest) [][]*pb.RequestOp {
	if len(r.GetCompare()) == 0 {
		return [][]*pb.RequestOp{r.GetSuccess()}
	}
	return [][]*pb.RequestOp{r.GetSuccess(), r.GetFailure()}
}

// likelyBranches returns the predicted branch, or all possible branches if a prediction would save too little.
func likelyBranches(view *mvcc.View, r *pb.TxnRequest) [][]*pb.RequestOp {
	if succeeds, ok := predict(view, r); ok {
		return [][]*pb.RequestOp{branchOf(r, succeeds)}
	}
	return possibleBranches(view, r)
}

// expectedPayload estimates the payload of a write's response from the view before the write. least
// and most are the extremes among the selected branches. Only operations that may read many keys count.
func expectedPayload(ctx context.Context, view *mvcc.View, request any, branches branchSelector) (least, most int64) {
	switch r := request.(type) {
	case *pb.RangeRequest:
		if q := rangeFromPB(r); manyInRange(r) && q.Listable() {
			most = listPayload(ctx, view, q)
		}
	case *pb.DeleteRangeRequest:
		if manyDeleted(r) {
			most = listPayload(ctx, view, &mvcc.RangeRequest{Key: r.Key, End: r.RangeEnd})
		}
	case *pb.TxnRequest:
		least = math.MaxInt64
		for _, ops := range branches(view, r) {
			l, m := expectedOfOps(ctx, view, ops, branches)
			least, most = min(least, l), max(most, m)
		}
		return least, most
	}
	return most, most
}

func expectedOfOps(ctx context.Context, view *mvcc.View, ops []*pb.RequestOp, branches branchSelector) (least, most int64) {
	for _, op := range ops {
		l, m := expectedPayload(ctx, view, requestOf(op), branches)
		least, most = least+l, most+m
	}
	return least, most
}

// listPayload ignores errors: the request meets them again before it is applied.
func listPayload(ctx context.Context, view *mvcc.View, q *mvcc.RangeRequest) (total int64) {
	if l, err := view.List(q); err == nil {
		_ = eachKey(ctx, l, func(kv *mvcc.KeyValue) bool { total += kvFrame + int64(len(kv.Key)+len(kv.Value)); return true })
	}
	return total
}

// wrote reports whether a response that has a payload is that of a write.
func wrote(response any) bool {
	switch r := response.(type) {
	case *pb.PutResponse, *pb.DeleteRangeResponse:
		return true
	case *pb.TxnResponse:
		return slices.ContainsFunc(r.GetResponses(), func(op *pb.ResponseOp) bool {
			return op.GetResponsePut() != nil || op.GetResponseDeleteRange() != nil || wrote(op.GetResponseTxn())
		})
	}
	return false
}

// requestOf returns the request in an operation.
func requestOf(op *pb.RequestOp) any {
	switch u := op.GetRequest().(type) {
	case *pb.RequestOp_RequestRange:
		return u.RequestRange
	case *pb.RequestOp_RequestDeleteRange:
		return u.RequestDeleteRange
	case *pb.RequestOp_RequestTxn:
		return u.RequestTxn
	}
	return nil
}

// payload returns roughly how many bytes a response's encoding takes, for
// responses that may be large.
func payload(response any) int64 {
	switch r := response.(type) {
	case *pb.RangeResponse:
		return kvsPayload(r.GetKvs())
	case *pb.RangeStreamResponse:
		return kvsPayload(r.GetRangeResponse().GetKvs())
	case *pb.PutResponse:
		return kvPayload(r.GetPrevKv())
	case *pb.DeleteRangeResponse:
		return kvsPayload(r.GetPrevKvs())
	case *pb.TxnResponse:
		var total int64
		for _, op := range r.GetResponses() {
			total += opPayload(op)
		}
		return total
	case *historypb.ChangesResponse, *historypb.AttributionsResponse:
		return int64(proto.Size(r.(proto.Message)))
	case *pb.LeaseLeasesResponse:
		return int64(len(r.GetLeases())) * keyBytes // nearly all of it rows
	case *pb.LeaseTimeToLiveResponse:
		var total int64
		for _, key := range r.GetKeys() {
			total += kvFrame + int64(len(key))
		}
		return total
	}
	return 0
}

func opPayload(op *pb.ResponseOp) int64 {
	switch u := op.GetResponse().(type) {
	case *pb.ResponseOp_ResponseRange:
		return payload(u.ResponseRange)
	case *pb.ResponseOp_ResponsePut:
		return payload(u.ResponsePut)
	case *pb.ResponseOp_ResponseDeleteRange:
		return payload(u.ResponseDeleteRange)
	case *pb.ResponseOp_ResponseTxn:
		return payload(u.ResponseTxn)
	}
	return 0
}

// kvFrame is how many bytes a key-value takes besides its key and value.
const kvFrame = 32

func kvPayload(kv *mvccpb.KeyValue) int64 {
	if kv == nil {
		return 0
	}
	return kvFrame + int64(len(kv.Key)+len(kv.Value))
}

func kvsPayload(kvs []*mvccpb.KeyValue) (total int64) {
	for _, kv := range kvs {
		total += kvPayload(kv)
	}
	return total
}
