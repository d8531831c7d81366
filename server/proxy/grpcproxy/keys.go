package grpcproxy

import (
	"context"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// keys is a layer that serves KV requests. The bottom layer sends them to the members. A layer owns the requests and
// responses that it receives, and may modify them.
type keys interface {
	Range(context.Context, *pb.RangeRequest) (*pb.RangeResponse, error)
	// RangeStream calls send for each part of the response, on the calling goroutine.
	RangeStream(ctx context.Context, r *pb.RangeRequest, send func(*pb.RangeStreamResponse) error) error
	Put(context.Context, *pb.PutRequest) (*pb.PutResponse, error)
	DeleteRange(context.Context, *pb.DeleteRangeRequest) (*pb.DeleteRangeResponse, error)
	Txn(context.Context, *pb.TxnRequest) (*pb.TxnResponse, error)
	Compact(context.Context, *pb.CompactionRequest) (*pb.CompactionResponse, error)
}

// latestRevision tracks the highest revision in any response.
type latestRevision struct{ revision atomic.Int64 }

func (l *latestRevision) observe(header *pb.ResponseHeader) {
	revision := header.GetRevision()
	for {
		known := l.revision.Load()
		if revision <= known || l.revision.CompareAndSwap(known, revision) {
			return
		}
	}
}

func (l *latestRevision) get() int64 { return l.revision.Load() }
