package grpcproxy

import (
	"context"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// leaseServer forwards lease requests. Keep-alives are multiplexed onto shared streams.
type leaseServer struct {
	pb.UnsafeLeaseServer
	client    pb.LeaseClient
	renewals  *renewalHub
	namespace namespace
	cache     *cache
	latest    *latestRevision
}

var _ pb.LeaseServer = (*leaseServer)(nil)

func (s *leaseServer) LeaseGrant(ctx context.Context, r *pb.LeaseGrantRequest) (*pb.LeaseGrantResponse, error) {
	return s.client.LeaseGrant(ctx, r)
}

// LeaseRevoke clears the cache, because the proxy doesn't know which keys the revocation deleted.
func (s *leaseServer) LeaseRevoke(ctx context.Context, r *pb.LeaseRevokeRequest) (*pb.LeaseRevokeResponse, error) {
	resp, err := s.client.LeaseRevoke(ctx, r)
	s.latest.observe(resp.GetHeader())
	s.cache.clear(resp.GetHeader().GetRevision())
	return resp, err
}

// LeaseTimeToLive returns only the keys in the namespace.
func (s *leaseServer) LeaseTimeToLive(ctx context.Context, r *pb.LeaseTimeToLiveRequest) (*pb.LeaseTimeToLiveResponse, error) {
	resp, err := s.client.LeaseTimeToLive(ctx, r)
	if err != nil {
		return nil, err
	}
	resp.Keys = slices.DeleteFunc(resp.Keys, func(key []byte) bool { return !s.namespace.has(key) })
	for i, key := range resp.Keys {
		resp.Keys[i] = s.namespace.strip(key)
	}
	return resp, nil
}

func (s *leaseServer) LeaseLeases(ctx context.Context, r *pb.LeaseLeasesRequest) (*pb.LeaseLeasesResponse, error) {
	return s.client.LeaseLeases(ctx, r)
}

func (s *leaseServer) LeaseKeepAlive(conn keepAliveServer) error {
	return s.renewals.serve(conn)
}
