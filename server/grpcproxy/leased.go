package grpcproxy

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/leasing"
	clientnamespace "go.etcd.io/etcd/client/v3/namespace"
	"google.golang.org/grpc"
	"google.golang.org/grpc/status"
)

// leased serves linearizable reads of single keys from memory while this proxy owns the key. It uses package leasing of
// etcd's client, which records each key's owner under a prefix, and revokes the ownership before another proxy writes
// the key. All proxies of a cluster must use the same prefix, and all writes must go through a proxy.
type leased struct {
	keys // the layer below, for requests that package leasing doesn't support
	kv   clientv3.KV
	// authOn is the cluster's last known state; see followAuth.
	authOn atomic.Bool
}

// authPoll is how often a leasing proxy asks whether authentication is enabled.
const authPoll = 2 * time.Second

// newLeased returns the layer and a function that closes it.
func newLeased(inner *clientv3.Client, below keys, prefix string) (*leased, func(), error) {
	kv, end, err := leasing.NewKV(inner, prefix)
	if err != nil {
		return nil, nil, err
	}
	return &leased{keys: below, kv: kv}, end, nil
}

// followAuth keeps authOn current until ctx ends. An owned key never expires, so nothing else would notice that
// authentication was enabled through a member or another proxy. While no member responds, the last state holds, until
// the proxy's lease expires and takes the owned keys with it.
func (l *leased) followAuth(ctx context.Context, members pb.AuthClient, enabled func()) {
	for {
		asking, cancel := context.WithTimeout(ctx, entryAge)
		resp, err := members.AuthStatus(asking, &pb.AuthStatusRequest{})
		cancel()
		switch {
		case resp.GetEnabled() || isDenied(err):
			if !l.authOn.Swap(true) {
				enabled()
			}
		case err == nil:
			l.authOn.Store(false)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(authPoll):
		}
	}
}

// needsMember reports whether the response depends on the caller's permissions, which only the members know.
func (l *leased) needsMember(ctx context.Context) bool {
	return l.authOn.Load() || callerOf(ctx).token != ""
}

func (l *leased) Range(ctx context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	if l.needsMember(ctx) {
		return l.keys.Range(ctx, r)
	}
	if len(r.Key) == 0 {
		return nil, rpctypes.ErrGRPCEmptyKey
	}
	resp, err := l.kv.Do(ctx, rangeOp(r))
	return (*pb.RangeResponse)(resp.Get()), fromClient(err)
}

func (l *leased) Put(ctx context.Context, r *pb.PutRequest) (*pb.PutResponse, error) {
	if len(r.Key) == 0 {
		return nil, rpctypes.ErrGRPCEmptyKey
	}
	resp, err := l.kv.Do(ctx, putOp(r))
	return (*pb.PutResponse)(resp.Put()), fromClient(err)
}

func (l *leased) DeleteRange(ctx context.Context, r *pb.DeleteRangeRequest) (*pb.DeleteRangeResponse, error) {
	if len(r.Key) == 0 {
		return nil, rpctypes.ErrGRPCEmptyKey
	}
	resp, err := l.kv.Do(ctx, deleteOp(r))
	return (*pb.DeleteRangeResponse)(resp.Del()), fromClient(err)
}

func (l *leased) Txn(ctx context.Context, r *pb.TxnRequest) (*pb.TxnResponse, error) {
	needsMember := l.needsMember(ctx)
	if needsMember && readsOnly(r) {
		return l.keys.Txn(ctx, r)
	}
	op, err := txnOp(r)
	if err != nil {
		return nil, err
	}
	if !needsMember {
		resp, err := l.kv.Do(ctx, op)
		return (*pb.TxnResponse)(resp.Txn()), fromClient(err)
	}
	// A write must revoke other proxies' ownership, so it can't bypass package leasing. That package responds from
	// memory if the chosen branch only reads, but never evaluates a nested transaction.
	outer, err := l.kv.Txn(ctx).Then(op).Commit()
	if err != nil {
		return nil, fromClient(err)
	}
	resp := outer.Responses[0].GetResponseTxn()
	resp.Header = outer.Header
	return resp, nil
}

// fromClient converts an error of the client library to a gRPC status error.
func fromClient(err error) error {
	var known rpctypes.EtcdError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &known):
		return status.Error(known.Code(), known.Error())
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return status.FromContextError(err).Err()
	}
	return err
}

// newInner creates an in-process client of the layer below, for leasing and the resolver. The client sees only the keys
// in the namespace.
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

// RangeStream is unsupported. Only GetStream uses it, which package leasing rejects and the resolver never calls.
func (c keysClient) RangeStream(context.Context, *pb.RangeRequest, ...grpc.CallOption) (grpc.ServerStreamingClient[pb.RangeStreamResponse], error) {
	return nil, errors.New("grpcproxy: in-process streaming is not supported")
}
