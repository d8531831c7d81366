package api

import (
	"context"
	"errors"
	"math/rand/v2"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/state"
)

// grantTries limits the attempts to find an unused lease ID.
const grantTries = 4

// randomLeaseID returns a start from which a member counts its lease IDs up. etcd's IDs count up too, and applications
// rely on that when they derive small, distinct numbers from the IDs. The range keeps IDs at 16 hexadecimal digits, and
// leaves room for more than 2⁶¹ grants before an ID would be negative.
func randomLeaseID() int64 { return 1<<60 + rand.Int64N(1<<62) }

// LeaseGrant creates a lease. It chooses the ID and TTL before the proposal, so that applying the command is
// deterministic.
func (s *Service) LeaseGrant(ctx context.Context, r *pb.LeaseGrantRequest) (*pb.LeaseGrantResponse, error) {
	if err := s.checkQuota(ctx, leaseCostBytes, func() state.Body { return &state.LeaseGrantRequest{} }); err != nil {
		return nil, err
	}
	ttl := max(r.TTL, s.limits.LeaseTTLMin)
	if r.ID != 0 {
		return s.grant(ctx, r.ID, ttl)
	}
	for try := 1; ; try++ {
		resp, err := s.grant(ctx, s.lastLeaseID.Add(1), ttl)
		if try == grantTries || !errors.Is(err, rpctypes.ErrGRPCLeaseExist) {
			return resp, err
		}
		s.lastLeaseID.Store(randomLeaseID()) // whoever took this ID has probably taken the following IDs too
	}
}

func (s *Service) grant(ctx context.Context, id, ttl int64) (*pb.LeaseGrantResponse, error) {
	open := !s.backend.Auth().Enabled()
	res, err := s.propose(ctx, &state.LeaseGrantRequest{ID: id, TTL: ttl})
	if err != nil {
		return nil, err
	}
	// A lagging member may learn only with the grant that auth is on. This check saves clusters without auth a quorum round.
	if open {
		if _, err := s.authorizer.require(ctx, checkUser); err != nil {
			s.withdrawLease(ctx, id)
			return nil, ToGRPC(err)
		}
	}
	return &pb.LeaseGrantResponse{Header: s.header(res.Revision), ID: res.Lease.ID, TTL: res.Lease.TTL}, nil
}

// withdrawLease revokes a lease that was granted to an unauthorized caller. The command's caller has no permission for
// any key, so apply refuses the command if a client has attached a key since.
func (s *Service) withdrawLease(ctx context.Context, id int64) {
	outdated := auth.Caller{Name: "(withdrawn grant)", Revision: 1}
	_, _ = s.backend.Propose(withCaller(context.WithoutCancel(ctx), outdated), &state.LeaseRevokeRequest{ID: id}) // else the lease expires
}

// LeaseRevoke ends a lease and deletes its keys.
func (s *Service) LeaseRevoke(ctx context.Context, r *pb.LeaseRevokeRequest) (*pb.LeaseRevokeResponse, error) {
	if s.backend.Auth().Enabled() {
		ctx = context.WithoutCancel(ctx) // a client that revokes its lease as it exits may not wait for the quorum round
	}
	res, err := s.propose(ctx, &state.LeaseRevokeRequest{ID: r.ID})
	if err != nil {
		return nil, err
	}
	return &pb.LeaseRevokeResponse{Header: s.header(res.Revision)}, nil
}

// LeaseTimeToLive returns the remaining time of a lease, which the leader
// knows, and on request its keys. A lease that doesn't exist has TTL -1.
func (s *Service) LeaseTimeToLive(ctx context.Context, r *pb.LeaseTimeToLiveRequest) (*pb.LeaseTimeToLiveResponse, error) {
	ttl, granted, err := s.backend.TimeToLive(ctx, r.ID)
	if err != nil {
		return nil, ToGRPC(err)
	}
	// The TTL is the leader's, so the permission and the keys need a view that is at least as new. That also holds
	// while this member has auth off, because the member may not have applied AuthEnable.
	view, err := s.authorizedView(ctx, true, checkLogin)
	if err != nil {
		return nil, err
	}
	resp := &pb.LeaseTimeToLiveResponse{ID: r.ID, TTL: ttl, GrantedTTL: granted}
	if ttl < 0 {
		resp.TTL, resp.GrantedTTL = -1, 0
	} else if r.Keys {
		view, err = s.authorizeRead(ctx, view, true, func(v *state.View, c auth.Caller) error { return v.PermitLease(c, auth.Read, r.ID) })
		if err != nil {
			return nil, err
		}
		done, err := beginLongRead(ctx)
		if err != nil {
			return nil, err
		}
		defer done()
		resp.Keys = view.LeaseKeys(r.ID)
	}
	resp.Header = s.headerNow()
	return resp, nil
}

// allLeases permits a caller that may read the keys of every lease.
func allLeases(v *state.View, c auth.Caller) error {
	err := v.Auth().Login(c)
	if err != nil || v.Auth().Admin(c) == nil {
		return err
	}
	v.AscendLeases(func(l state.Lease) bool {
		err = v.PermitLease(c, auth.Read, l.ID)
		return err == nil
	})
	return err
}

// LeaseLeases lists the leases linearizably. etcd lists those that the member knows of.
func (s *Service) LeaseLeases(ctx context.Context, _ *pb.LeaseLeasesRequest) (*pb.LeaseLeasesResponse, error) {
	view, err := s.backend.View(ctx, true)
	if err != nil {
		return nil, ToGRPC(err)
	}
	done, err := beginLongRead(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	if view, err = s.authorizeRead(ctx, view, true, allLeases); err != nil {
		return nil, err
	}
	resp := &pb.LeaseLeasesResponse{Header: s.header(view.Revision())}
	view.AscendLeases(func(l state.Lease) bool {
		resp.Leases = append(resp.Leases, &pb.LeaseStatus{ID: l.ID})
		return true
	})
	return resp, nil
}
