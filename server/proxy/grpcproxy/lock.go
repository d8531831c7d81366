package grpcproxy

import (
	"context"

	"github.com/holdfast-db/holdfast/server/api/v3lockpb"
)

// lockServer forwards lock requests, and maps their names and keys into the namespace. A client can therefore use a
// lock's key in its transactions, which are in the same namespace.
type lockServer struct {
	v3lockpb.UnsafeLockServer
	client    v3lockpb.LockClient
	namespace namespace
	cache     *cache
}

var _ v3lockpb.LockServer = (*lockServer)(nil)

func (s *lockServer) Lock(ctx context.Context, r *v3lockpb.LockRequest) (*v3lockpb.LockResponse, error) {
	r.Name = s.namespace.add(r.Name)
	resp, err := s.client.Lock(ctx, r)
	if err != nil {
		s.cache.clear(0) // the lock may still be acquired
		return nil, err
	}
	resp.Key = s.namespace.strip(resp.Key)
	s.cache.written(resp.Header.GetRevision(), interval{key: resp.Key})
	return resp, nil
}

func (s *lockServer) Unlock(ctx context.Context, r *v3lockpb.UnlockRequest) (*v3lockpb.UnlockResponse, error) {
	key := r.Key
	r.Key = s.namespace.addToKey(key)
	resp, err := s.client.Unlock(ctx, r)
	s.cache.written(resp.GetHeader().GetRevision(), interval{key: key})
	return resp, err
}
