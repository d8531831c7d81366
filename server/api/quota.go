package api

import (
	"context"
	"errors"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/server/internal/condition"
)

// etcd's estimates for the quota: the overhead of a put, and the size of a lease.
const (
	putOverheadBytes = 256
	leaseCostBytes   = 64
)

// alarmTimeout limits how long a refused request waits for its alarm to be
// raised. The request is refused either way.
const alarmTimeout = time.Second

// checkQuota refuses a request that would exceed the quota, and raises the alarm
// that stops all other writes of data. Requests that free space (deletes,
// compaction, revocation) cost nothing and aren't checked. As in etcd this is the
// first check of all: a full store refuses a request before it looks at its fields.
// A request that fits into the quota is then checked against memory.
//
// The alarm affects all users, so only a caller that may send the request's command raises it.
func (s *Service) checkQuota(ctx context.Context, cost int64, command func() state.Body) error {
	head := s.backend.Head()
	if cost == 0 {
		return nil
	}
	if !s.overQuota(head.Bytes + cost) {
		return s.checkMemory(ctx, &head)
	}
	view, stranded := s.linearizableView(ctx)
	if stranded {
		return errDiskStalled
	}
	if view != nil && !s.overQuota(view.Bytes()+cost) {
		return s.checkMemory(ctx, &head)
	}
	if !head.NoSpace || view != nil && !raised(view, state.AlarmNoSpace) {
		if _, err := s.authorizeWrite(ctx, command()); err != nil {
			return ToGRPC(err)
		}
		s.raiseNoSpace(ctx, head.Member)
	}
	return condition.NoSpaceAlarm.Err()
}

func (s *Service) overQuota(bytes int64) bool {
	return s.limits.QuotaBytes > 0 && bytes >= s.limits.QuotaBytes
}

// linearizableView returns a linearizable view, or nil if the read fails. A lagging member must not refuse a write
// based on stale state, because the client may have compacted or disarmed an alarm through another member. The read
// costs a heartbeat round, so only requests that are about to be refused use it.
//
// A stranded member's state can be arbitrarily old. Such a member refuses the request for its disk, so that a write
// takes the detour, and the leader decides.
func (s *Service) linearizableView(ctx context.Context) (_ *state.View, stranded bool) {
	view, err := s.backend.View(ctx, true)
	if err != nil {
		return nil, errors.Is(err, replica.ErrDiskStalled)
	}
	return view, false
}

func raised(view *state.View, kind state.AlarmKind) bool {
	return slices.ContainsFunc(view.Alarms(), func(a state.Alarm) bool { return a.Kind == kind })
}

// checkAlarms refuses a command that an alarm forbids, before it is proposed. The state machine checks again, so a
// committed alarm also stops writes through members that have not applied it yet.
func (s *Service) checkAlarms(ctx context.Context, body state.Body) error {
	head := s.backend.Head()
	err := state.CheckAlarms(body, head.NoSpace, head.Corrupt)
	if err == nil {
		return nil
	}
	view, stranded := s.linearizableView(ctx)
	if stranded {
		return errDiskStalled
	}
	if view != nil {
		return state.CheckAlarms(body, raised(view, state.AlarmNoSpace), raised(view, state.AlarmCorrupt))
	}
	return err
}

func (s *Service) raiseNoSpace(ctx context.Context, member uint64) {
	ctx, cancel := context.WithTimeout(ctx, alarmTimeout)
	defer cancel()
	// If the alarm isn't raised now, the next request that exceeds the quota
	// tries again.
	_, _ = s.backend.Propose(ctx, &state.AlarmRequest{Activate: true, Member: member, Kind: state.AlarmNoSpace})
}

func putCost(r *pb.PutRequest) int64 {
	return putOverheadBytes + int64(len(r.GetKey())+len(r.GetValue()))
}

// txnCost returns the cost of the more expensive branch.
func txnCost(r *pb.TxnRequest) int64 {
	return max(opsCost(r.GetSuccess()), opsCost(r.GetFailure()))
}

func opsCost(ops []*pb.RequestOp) (cost int64) {
	for _, op := range ops {
		if p := op.GetRequestPut(); p != nil {
			cost += putCost(p)
		}
		if t := op.GetRequestTxn(); t != nil {
			cost += txnCost(t)
		}
	}
	return cost
}
