package grpcproxy

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// leaseServer forwards lease requests. Keep-alives are multiplexed onto shared streams.
type leaseServer struct {
	pb.UnsafeLeaseServer
	client   pb.LeaseClient
	renewals *renewalHub
	cache    *cache
	latest   *latestRevision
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

func (s *leaseServer) LeaseTimeToLive(ctx context.Context, r *pb.LeaseTimeToLiveRequest) (*pb.LeaseTimeToLiveResponse, error) {
	return s.client.LeaseTimeToLive(ctx, r)
}

func (s *leaseServer) LeaseLeases(ctx context.Context, r *pb.LeaseLeasesRequest) (*pb.LeaseLeasesResponse, error) {
	return s.client.LeaseLeases(ctx, r)
}

func (s *leaseServer) LeaseKeepAlive(conn keepAliveServer) error {
	return s.renewals.serve(conn)
}
