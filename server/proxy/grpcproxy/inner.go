package grpcproxy

import (
	"context"
	"errors"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	clientnamespace "go.etcd.io/etcd/client/v3/namespace"
	"google.golang.org/grpc"
)

// newInner creates an in-process client of the layer below, for the resolver. The client sees only the keys in the
// namespace.
func newInner(ctx context.Context, client *clientv3.Client, below keys, n namespace) *clientv3.Client {
	inner := clientv3.NewCtxClient(ctx)
	inner.KV, inner.Watcher, inner.Lease = clientv3.NewKVFromKVClient(keysClient{below}, nil), clientv3.NewWatcher(client), clientv3.NewLease(client)
	if n != "" {
		inner.KV = clientnamespace.NewKV(inner.KV, string(n))
		inner.Watcher = clientnamespace.NewWatcher(inner.Watcher, string(n))
		inner.Lease = clientnamespace.NewLease(inner.Lease, string(n))
	}
	return inner
}

// keysClient adapts a layer to pb.KVClient.
type keysClient struct{ below keys }

var _ pb.KVClient = keysClient{}

func (c keysClient) Range(ctx context.Context, r *pb.RangeRequest, _ ...grpc.CallOption) (*pb.RangeResponse, error) {
	return c.below.Range(ctx, r)
}

func (c keysClient) Put(ctx context.Context, r *pb.PutRequest, _ ...grpc.CallOption) (*pb.PutResponse, error) {
	return c.below.Put(ctx, r)
}

func (c keysClient) DeleteRange(ctx context.Context, r *pb.DeleteRangeRequest, _ ...grpc.CallOption) (*pb.DeleteRangeResponse, error) {
	return c.below.DeleteRange(ctx, r)
}

func (c keysClient) Txn(ctx context.Context, r *pb.TxnRequest, _ ...grpc.CallOption) (*pb.TxnResponse, error) {
	return c.below.Txn(ctx, r)
}

func (c keysClient) Compact(ctx context.Context, r *pb.CompactionRequest, _ ...grpc.CallOption) (*pb.CompactionResponse, error) {
	return c.below.Compact(ctx, r)
}

// RangeStream is unsupported. Only GetStream uses it, which the resolver never calls.
func (c keysClient) RangeStream(context.Context, *pb.RangeRequest, ...grpc.CallOption) (grpc.ServerStreamingClient[pb.RangeStreamResponse], error) {
	return nil, errors.New("grpcproxy: in-process streaming is not supported")
}
