package api

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/server/api/v3electionpb"
	"github.com/holdfast-db/holdfast/server/api/v3lockpb"
	"github.com/holdfast-db/holdfast/server/internal/budget"
)

// A stranded member can pass renewals to the leader, but shows its clients no changes. A waiter for a lock or an
// election would keep its place without ever seeing its turn, and so block the queue. Libraries build such queues from
// plain reads and watches, so the member can't recognize a waiter's lease. It therefore refuses the renewals of each
// connection whose read or wait it has refused. That client moves to another member, or loses its leases. A client that
// only renews and writes misses nothing, and keeps its leases.

// noteRefusal records a call's result for missesChanges.
func (g *Guard) noteRefusal(ctx context.Context, method string, err error) {
	if err != errDiskStalled {
		return
	}
	switch method {
	case pb.KV_Range_FullMethodName, pb.KV_RangeStream_FullMethodName, pb.Watch_Watch_FullMethodName,
		v3lockpb.Lock_Lock_FullMethodName, v3electionpb.Election_Campaign_FullMethodName:
		if conn := budget.ConnOf(ctx); conn != nil {
			conn.Stranding.Store(g.backend.Stranded())
		}
	}
}

// missesChanges reports whether the member is stranded, and has since refused the caller's connection a read or a wait.
func (s *Service) missesChanges(ctx context.Context) bool {
	stranded := s.backend.Stranded()
	select {
	case <-stranded:
		conn := budget.ConnOf(ctx)
		return conn != nil && conn.Stranding.Load() == stranded
	default:
		return false
	}
}
