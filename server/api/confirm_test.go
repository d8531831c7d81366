package api

import (
	"context"
	"testing"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
)

// internal/test/guarantees tests every call at a real member that lags. These tests cover the cases that it can't stage.

// staleFollower is a follower that applies no entry until a request waits for a linearizable view.
type staleFollower struct {
	*fakeBackend
	stale    *state.View // nil once the follower has caught up
	noQuorum bool
}

func (b *staleFollower) View(ctx context.Context, linearizable bool) (*state.View, error) {
	switch {
	case linearizable && b.noQuorum:
		return nil, replica.ErrTimeout
	case linearizable:
		b.stale = nil
	case b.stale != nil:
		return b.stale, nil
	}
	return b.fakeBackend.View(ctx, linearizable)
}

func (b *staleFollower) Auth() *auth.View {
	if b.stale != nil {
		return b.stale.Auth()
	}
	return b.fakeBackend.Auth()
}

// follower returns a member that lags from now on.
func (t *tester) follower() *staleFollower {
	return &staleFollower{fakeBackend: t.b, stale: t.b.state.View()}
}

// guardedCall runs a request as the server does, behind the guard.
type guardedCall func(context.Context, Backend) error

func guarded[Q, R any](method string, serve func(*Service, context.Context, Q) (R, error), request Q) guardedCall {
	return func(ctx context.Context, b Backend) error {
		_, err := NewGuard(b).Unary(ctx, request, &grpc.UnaryServerInfo{FullMethod: method},
			func(ctx context.Context, _ any) (any, error) { return serve(NewService(b), ctx, request) })
		return err
	}
}

// administration returns every call with which an administrator changes the cluster.
func administration() map[string]guardedCall {
	urls, permission := []string{"http://p:2"}, &authpb.Permission{Key: []byte("k")}
	alarm := func(action pb.AlarmRequest_AlarmAction) guardedCall {
		return guarded(pb.Maintenance_Alarm_FullMethodName, (*Service).Alarm, &pb.AlarmRequest{Action: action, MemberID: fakeMember, Alarm: pb.AlarmType_NOSPACE})
	}
	return map[string]guardedCall{
		"raise an alarm":    alarm(pb.AlarmRequest_ACTIVATE),
		"disarm an alarm":   alarm(pb.AlarmRequest_DEACTIVATE),
		"compact":           guarded(pb.KV_Compact_FullMethodName, (*Service).Compact, &pb.CompactionRequest{Revision: 1}),
		"add a member":      guarded(pb.Cluster_MemberAdd_FullMethodName, (*Service).MemberAdd, &pb.MemberAddRequest{PeerURLs: urls}),
		"remove a member":   guarded(pb.Cluster_MemberRemove_FullMethodName, (*Service).MemberRemove, &pb.MemberRemoveRequest{ID: 8}),
		"update a member":   guarded(pb.Cluster_MemberUpdate_FullMethodName, (*Service).MemberUpdate, &pb.MemberUpdateRequest{ID: 8, PeerURLs: urls}),
		"promote a member":  guarded(pb.Cluster_MemberPromote_FullMethodName, (*Service).MemberPromote, &pb.MemberPromoteRequest{ID: 8}),
		"enable auth":       guarded(pb.Auth_AuthEnable_FullMethodName, (*Service).AuthEnable, &pb.AuthEnableRequest{}),
		"disable auth":      guarded(pb.Auth_AuthDisable_FullMethodName, (*Service).AuthDisable, &pb.AuthDisableRequest{}),
		"add a user":        guarded(pb.Auth_UserAdd_FullMethodName, (*Service).UserAdd, &pb.AuthUserAddRequest{Name: "new"}),
		"delete a user":     guarded(pb.Auth_UserDelete_FullMethodName, (*Service).UserDelete, &pb.AuthUserDeleteRequest{Name: "bob"}),
		"change a password": guarded(pb.Auth_UserChangePassword_FullMethodName, (*Service).UserChangePassword, &pb.AuthUserChangePasswordRequest{Name: "eve", Password: "old"}),
		"grant a role":      guarded(pb.Auth_UserGrantRole_FullMethodName, (*Service).UserGrantRole, &pb.AuthUserGrantRoleRequest{User: "bob", Role: "root"}),
		"revoke a role":     guarded(pb.Auth_UserRevokeRole_FullMethodName, (*Service).UserRevokeRole, &pb.AuthUserRevokeRoleRequest{Name: "bob", Role: "r"}),
		"add a role":        guarded(pb.Auth_RoleAdd_FullMethodName, (*Service).RoleAdd, &pb.AuthRoleAddRequest{Name: "new"}),
		"delete a role":     guarded(pb.Auth_RoleDelete_FullMethodName, (*Service).RoleDelete, &pb.AuthRoleDeleteRequest{Role: "r"}),
		"grant a right":     guarded(pb.Auth_RoleGrantPermission_FullMethodName, (*Service).RoleGrantPermission, &pb.AuthRoleGrantPermissionRequest{Name: "r", Perm: permission}),
		"revoke a right":    guarded(pb.Auth_RoleRevokePermission_FullMethodName, (*Service).RoleRevokePermission, &pb.AuthRoleRevokePermissionRequest{Role: "r", Key: []byte("b")}),
	}
}

// proposals counts the commands and membership changes that have left the service.
func (b *fakeBackend) proposals() int { return b.proposed + len(b.changes) }

func TestLaggingMemberLearnsThatAuthIsOn(t *testing.T) {
	for name, call := range administration() {
		s := newTester(t)
		follower := s.follower()
		s.authOn()
		before := s.b.proposals()
		if err := call(as(""), follower); err != rpctypes.ErrGRPCUserEmpty || s.b.proposals() > before {
			t.Errorf("%s: %v, after %d proposals", name, err, s.b.proposals()-before)
		}
	}
}

// Without a quorum, administration fails with an error that isn't final. No other request has gained a quorum round.
func TestOnlyAdministrationConfirmsItsCaller(t *testing.T) {
	s := newTester(t)
	s.authOn()
	follower := s.follower()
	follower.noQuorum = true
	before := s.b.proposals()
	for name, call := range administration() {
		if err := call(as("root"), follower); err != rpctypes.ErrGRPCTimeout || s.b.proposals() > before {
			t.Errorf("%s: %v, after %d proposals", name, err, s.b.proposals()-before)
		}
	}
	key := []byte("k")
	for name, call := range map[string]guardedCall{
		"put":    guarded(pb.KV_Put_FullMethodName, (*Service).Put, &pb.PutRequest{Key: key}),
		"delete": guarded(pb.KV_DeleteRange_FullMethodName, (*Service).DeleteRange, &pb.DeleteRangeRequest{Key: key}),
		"txn":    guarded(pb.KV_Txn_FullMethodName, (*Service).Txn, &pb.TxnRequest{Success: ops(put("k", ""))}),
		"grant":  guarded(pb.Lease_LeaseGrant_FullMethodName, (*Service).LeaseGrant, &pb.LeaseGrantRequest{TTL: 5}),
		"read":   guarded(pb.KV_Range_FullMethodName, (*Service).Range, &pb.RangeRequest{Key: key, Serializable: true}),
		"status": guarded(pb.Maintenance_Status_FullMethodName, (*Service).Status, &pb.StatusRequest{}),
		"hash":   guarded(pb.Maintenance_HashKV_FullMethodName, (*Service).HashKV, &pb.HashKVRequest{}),
	} {
		if err := call(as("root"), follower); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
