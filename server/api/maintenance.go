package api

import (
	"context"
	"fmt"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/internal/condition"
)

// emptyBytes is the size that an empty store reports, about that of etcd's
// empty file, because clients divide by the size (etcdctl endpoint status -w
// table). It does not count against the quota.
const emptyBytes = 20 << 10

// joiningText is the status of a new voter that is still catching up. etcd's response has no field for that state.
const joiningText = "[" + string(reason.Joining) + "] etcdserver: the member doesn't vote yet, it is catching up"

// Status describes this member.
func (s *Service) Status(ctx context.Context, _ *pb.StatusRequest) (*pb.StatusResponse, error) {
	if err := s.confirm(ctx); err != nil {
		return nil, err
	}
	st := s.backend.Status()
	setLineageHeader(ctx, st.Lineage)
	setFormatHeader(ctx, &st.Raft.Config.Config)
	resp := &pb.StatusResponse{
		Header:           headerPB(st.Head, st.Revision),
		Version:          Version,
		StorageVersion:   StorageVersion,
		DbSize:           emptyBytes + st.Bytes,
		DbSizeInUse:      emptyBytes + st.InUse,
		DbSizeQuota:      s.limits.QuotaBytes,
		Leader:           uint64(st.Raft.Leader),
		RaftIndex:        max(uint64(st.Raft.Commit), st.Applied), // the commit index may be published later
		RaftAppliedIndex: st.Applied,
		RaftTerm:         uint64(st.Raft.Term),
		IsLearner:        st.Learner,
		DowngradeInfo:    &pb.DowngradeInfo{},
	}
	if problem := st.DataDirProblem(); problem != "" {
		resp.Errors = append(resp.Errors, problem)
	}
	if !st.HasLeader {
		resp.Errors = append(resp.Errors, "etcdserver: no leader")
	}
	if st.Joining() {
		resp.Errors = append(resp.Errors, joiningText)
	}
	if st.MemoryFull != "" {
		resp.Errors = append(resp.Errors, reason.Condition{Code: reason.MemoryFull, Text: st.MemoryFull}.String())
	}
	for _, a := range st.AllAlarms() {
		resp.Errors = append(resp.Errors, alarmText(a))
	}
	return resp, nil
}

// alarmText returns an alarm as etcd prints it: protobuf's text form, without
// fields that are zero.
func alarmText(a state.Alarm) string {
	if a.Member == 0 {
		return "alarm:" + pb.AlarmType(a.Kind).String()
	}
	return fmt.Sprintf("memberID:%d alarm:%s", a.Member, pb.AlarmType(a.Kind))
}

// HashKV hashes the key-value history up to a revision exactly as etcd does. So
// members can be compared, and a Holdfast and an etcd with the same history,
// too.
func (s *Service) HashKV(ctx context.Context, r *pb.HashKVRequest) (*pb.HashKVResponse, error) {
	done, err := beginLongRead(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	view, err := s.authorizedView(ctx, false, checkAdmin)
	if err != nil {
		return nil, err
	}
	hash, compacted, revision, err := view.KV.HashKV(r.Revision)
	if err != nil {
		return nil, ToGRPC(err)
	}
	return &pb.HashKVResponse{
		Header:          s.header(view.Revision()),
		Hash:            hash,
		CompactRevision: compacted,
		HashRevision:    revision,
	}, nil
}

// Hash hashes the whole store. etcd hashes its database file here. The hashes
// of one cluster's members can be compared, those of Holdfast and etcd can't.
func (s *Service) Hash(ctx context.Context, _ *pb.HashRequest) (*pb.HashResponse, error) {
	done, err := beginLongRead(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	view, err := s.authorizedView(ctx, false, checkAdmin)
	if err != nil {
		return nil, err
	}
	hash, _, _, err := view.KV.HashKV(0)
	if err != nil {
		return nil, ToGRPC(err)
	}
	return &pb.HashResponse{Header: s.header(view.Revision()), Hash: hash}, nil
}

// MoveLeader makes another voter the leader. Only the present leader accepts
// the request.
func (s *Service) MoveLeader(ctx context.Context, r *pb.MoveLeaderRequest) (*pb.MoveLeaderResponse, error) {
	st := s.backend.Status()
	if uint64(st.Raft.Leader) != st.Member {
		return nil, rpctypes.ErrGRPCNotLeader
	}
	if s.backend.Auth().Enabled() { // otherwise a leader that is too busy for a read can still be relieved
		if _, err := s.confirmAdmin(ctx); err != nil {
			return nil, ToGRPC(err)
		}
	}
	if err := s.backend.MoveLeader(ctx, r.TargetID); err != nil {
		return nil, ToGRPC(err)
	}
	return &pb.MoveLeaderResponse{}, nil // without a header, as in etcd
}

// Alarm lists, raises or disarms alarms. Kind NONE means all kinds, member 0
// all members, both for GET and DEACTIVATE.
func (s *Service) Alarm(ctx context.Context, r *pb.AlarmRequest) (*pb.AlarmResponse, error) {
	need := checkAdmin
	if r.Action == pb.AlarmRequest_GET {
		need = checkLogin
	}
	markChecked(ctx)
	if _, err := s.authorizer.require(ctx, need); err != nil {
		return nil, ToGRPC(err)
	}
	switch r.Action {
	case pb.AlarmRequest_GET:
		return s.alarms(ctx, r)
	case pb.AlarmRequest_ACTIVATE, pb.AlarmRequest_DEACTIVATE:
		return s.setAlarm(ctx, r)
	default:
		return &pb.AlarmResponse{Header: s.headerNow()}, nil
	}
}

// alarms lists the alarms linearizably. A member whose disk is full may be unable to catch up, and is the only member
// that lists its own alarm. It waits for one election timeout, and then adds that alarm to its last state.
func (s *Service) alarms(ctx context.Context, r *pb.AlarmRequest) (*pb.AlarmResponse, error) {
	st := s.backend.Status()
	listsOwn := st.DiskFull && (r.Alarm == pb.AlarmType_NONE || r.Alarm == pb.AlarmType_NOSPACE)
	confirming := ctx
	if listsOwn {
		var cancel context.CancelFunc
		confirming, cancel = context.WithTimeout(ctx, time.Duration(s.limits.ElectionMS)*time.Millisecond)
		defer cancel()
	}
	view, err := s.backend.View(confirming, true)
	if err != nil && listsOwn {
		view, err = s.backend.View(ctx, false)
	}
	if err == nil {
		err = s.authorizeAt(ctx, view, func(v *state.View, c auth.Caller) error { return v.Auth().Login(c) })
	}
	if err != nil {
		return nil, ToGRPC(err)
	}
	resp := &pb.AlarmResponse{Header: s.header(view.Revision())}
	for _, a := range withOwnAlarm(view.Alarms(), &st) {
		if r.Alarm == pb.AlarmType_NONE || pb.AlarmType(a.Kind) == r.Alarm {
			resp.Alarms = append(resp.Alarms, alarmPB(a))
		}
	}
	return resp, nil
}

func (s *Service) setAlarm(ctx context.Context, r *pb.AlarmRequest) (*pb.AlarmResponse, error) {
	resp := &pb.AlarmResponse{}
	if _, known := pb.AlarmType_name[int32(r.Alarm)]; known && r.Alarm != pb.AlarmType_NONE {
		res, err := s.propose(ctx, &state.AlarmRequest{
			Activate: r.Action == pb.AlarmRequest_ACTIVATE,
			Member:   r.MemberID,
			Kind:     state.AlarmKind(r.Alarm),
		})
		if err != nil {
			return nil, err
		}
		resp.Alarms = alarmsPB(res.Alarms)
	}
	resp.Header = s.headerNow()
	return resp, nil
}

// Defragment succeeds without doing anything, since freed memory is reused at
// once. Operators run it from a schedule, so it must not fail.
func (s *Service) Defragment(context.Context, *pb.DefragmentRequest) (*pb.DefragmentResponse, error) {
	return &pb.DefragmentResponse{}, nil // without a header, as in etcd
}

// Joining reports whether the member is to be a voter, and the cluster can't rely on its vote yet.
// A founder votes even before an entry binds its disk.
func (s *Status) Joining() bool {
	return condition.IsJoining(&s.Raft, raft.NodeID(s.Member), s.conditions())
}
