package grpcproxy

import (
	"context"
	"errors"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// The ID of a lease that was granted through a namespace identifies that namespace, at every proxy and after a restart.
// Holdfast's own IDs never begin with 7. The counter starts at random, and counts up as a member's IDs do.
//
//	| 0x7 (4 bits) | hash of the namespace (20 bits) | counter (40 bits) |
const (
	leaseCounterBits = 40
	leaseCounterMask = 1<<leaseCounterBits - 1
)

// grantTries limits the attempts to find an unused lease ID.
const grantTries = 4

var errForeignLease = status.Error(codes.PermissionDenied,
	"holdfast: the lease may belong to a client outside the proxy's --namespace: let it expire, or revoke it at a member")

// namespacedLeases keeps the clients of a namespace from reading or deleting other keys through leases.
type namespacedLeases struct {
	pb.LeaseServer
	namespace namespace
	mark      int64 // the bits above the counter
	counter   atomic.Int64
}

func newNamespacedLeases(below pb.LeaseServer, n namespace) *namespacedLeases {
	s := &namespacedLeases{LeaseServer: below, namespace: n}
	s.mark = 7<<60 | int64(crc32.ChecksumIEEE([]byte(n))>>12)<<leaseCounterBits
	s.counter.Store(rand.Int64())
	return s
}

// LeaseGrant chooses the ID, unless the client has.
func (s *namespacedLeases) LeaseGrant(ctx context.Context, r *pb.LeaseGrantRequest) (*pb.LeaseGrantResponse, error) {
	if r.ID != 0 {
		return s.LeaseServer.LeaseGrant(ctx, r)
	}
	for try := 1; ; try++ {
		r.ID = s.mark | s.counter.Add(1)&leaseCounterMask
		resp, err := s.LeaseServer.LeaseGrant(ctx, r)
		if try == grantTries || !errors.Is(err, rpctypes.ErrGRPCLeaseExist) {
			return resp, err
		}
		s.counter.Store(rand.Int64()) // another proxy has probably taken the following IDs too
	}
}

// LeaseRevoke refuses a lease with a key outside the namespace. The API can't check the keys and revoke in one step, so
// a lease without keys must have the namespace's mark: another client's new lease may be about to get its first key.
func (s *namespacedLeases) LeaseRevoke(ctx context.Context, r *pb.LeaseRevokeRequest) (*pb.LeaseRevokeResponse, error) {
	lease, err := s.LeaseServer.LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: r.ID, Keys: true})
	switch {
	case err != nil:
		return nil, err
	case lease.TTL < 0:
		return nil, rpctypes.ErrGRPCLeaseNotFound
	case slices.ContainsFunc(lease.Keys, s.namespace.lacks), len(lease.Keys) == 0 && r.ID&^leaseCounterMask != s.mark:
		return nil, errForeignLease
	}
	return s.LeaseServer.LeaseRevoke(ctx, r)
}

// LeaseTimeToLive returns only the keys in the namespace.
func (s *namespacedLeases) LeaseTimeToLive(ctx context.Context, r *pb.LeaseTimeToLiveRequest) (*pb.LeaseTimeToLiveResponse, error) {
	resp, err := s.LeaseServer.LeaseTimeToLive(ctx, r)
	if err != nil {
		return nil, err
	}
	resp.Keys = slices.DeleteFunc(resp.Keys, s.namespace.lacks)
	for i, key := range resp.Keys {
		resp.Keys[i] = s.namespace.strip(key)
	}
	return resp, nil
}
