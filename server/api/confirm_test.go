package api

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"testing"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
)

// test/guarantees tests every call at a real member that lags. These tests cover the cases that it can't stage.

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

// changesWithAuth returns the changes for which a quorum confirms the caller only while auth is on.
func changesWithAuth() map[string]guardedCall {
	return map[string]guardedCall{
		"grant a lease":   guarded(pb.Lease_LeaseGrant_FullMethodName, (*Service).LeaseGrant, &pb.LeaseGrantRequest{TTL: 5}),
		"revoke a lease":  guarded(pb.Lease_LeaseRevoke_FullMethodName, (*Service).LeaseRevoke, &pb.LeaseRevokeRequest{ID: 1}),
		"move the leader": guarded(pb.Maintenance_MoveLeader_FullMethodName, (*Service).MoveLeader, &pb.MoveLeaderRequest{TargetID: 8}),
	}
}

func TestChangesConfirmTheirCallerOnlyWithAuth(t *testing.T) {
	for name, call := range changesWithAuth() {
		s := newTester(t)
		s.apply(&state.LeaseGrantRequest{ID: 1, TTL: 5})
		if err := call(as(""), s.b); err != nil || s.b.views[1] > 0 {
			t.Errorf("%s without auth: %v, after %d quorum rounds", name, err, s.b.views[1])
		}
		s.authOn()
		follower := s.follower()
		s.apply(&auth.UserPassword{Name: "root"})
		before := s.b.proposals()
		if err := call(as("root"), follower); err != rpctypes.ErrGRPCInvalidAuthToken || s.b.proposals() > before {
			t.Errorf("%s with an old password: %v, after %d proposals", name, err, s.b.proposals()-before)
		}
	}
}

// catchingUp is a follower that applies all entries as soon as a request uses its state.
type catchingUp struct{ *staleFollower }

func (b catchingUp) View(ctx context.Context, linearizable bool) (*state.View, error) {
	b.stale = nil
	return b.staleFollower.View(ctx, linearizable)
}

func (b catchingUp) Backup(context.Context) (Backup, error) {
	b.stale = nil
	return &fakeBackup{}, nil
}

func (b catchingUp) Propose(ctx context.Context, body state.Body) (*state.Result, error) {
	b.stale = nil
	return b.staleFollower.Propose(ctx, body)
}

func TestReadIsAuthorizedAgainstItsView(t *testing.T) {
	for name, call := range map[string]guardedCall{
		"hash":             guarded(pb.Maintenance_Hash_FullMethodName, (*Service).Hash, &pb.HashRequest{}),
		"hash of the keys": guarded(pb.Maintenance_HashKV_FullMethodName, (*Service).HashKV, &pb.HashKVRequest{}),
		"alarms":           guarded(pb.Maintenance_Alarm_FullMethodName, (*Service).Alarm, &pb.AlarmRequest{}),
		"members":          guarded(pb.Cluster_MemberList_FullMethodName, (*Service).MemberList, &pb.MemberListRequest{}),
		"TTL":              guarded(pb.Lease_LeaseTimeToLive_FullMethodName, (*Service).LeaseTimeToLive, &pb.LeaseTimeToLiveRequest{ID: 1}),
		"downgrade":        guarded(pb.Maintenance_Downgrade_FullMethodName, (*Service).Downgrade, &pb.DowngradeRequest{Action: pb.DowngradeRequest_CANCEL}),
		"status with a stamp": func(ctx context.Context, b Backend) error {
			md, _ := metadata.FromIncomingContext(ctx)
			ctx = metadata.NewIncomingContext(ctx, metadata.Join(md, metadata.Pairs(StampField, "1")))
			return guarded(pb.Maintenance_Status_FullMethodName, (*Service).Status, &pb.StatusRequest{})(ctx, b)
		},
		"snapshot": func(ctx context.Context, b Backend) error {
			return NewGuard(b).Stream(nil, &silentStream{ctx: ctx}, &grpc.StreamServerInfo{FullMethod: pb.Maintenance_Snapshot_FullMethodName},
				func(_ any, stream grpc.ServerStream) error {
					return NewService(b).Snapshot(nil, &grpc.GenericServerStream[pb.SnapshotRequest, pb.SnapshotResponse]{ServerStream: stream})
				})
		},
	} {
		s := newTester(t)
		beforeAuth := catchingUp{s.follower()}
		s.authOn()
		if err := call(as(""), beforeAuth); err != rpctypes.ErrGRPCUserEmpty {
			t.Errorf("%s without a login: %v", name, err)
		}
		beforePassword := catchingUp{s.follower()}
		s.apply(&auth.UserPassword{Name: "root"})
		if err := call(as("root"), beforePassword); err != rpctypes.ErrGRPCInvalidAuthToken {
			t.Errorf("%s with an old password: %v", name, err)
		}
	}
}

func TestGrantAtMemberThatLearnsThatAuthIsOn(t *testing.T) {
	for user, c := range map[string]struct {
		want   error
		leases int
	}{"": {rpctypes.ErrGRPCUserEmpty, 0}, "eve": {nil, 1}} {
		s := newTester(t)
		follower := catchingUp{s.follower()}
		s.authOn()
		err := changesWithAuth()["grant a lease"](as(user), follower)
		if leases := s.b.state.View().LeaseCount(); err != c.want || leases != c.leases {
			t.Errorf("a grant by %q: %v, and %d leases", user, err, leases)
		}
	}
}

func TestWithdrawalDeletesNoKey(t *testing.T) {
	s := newTester(t)
	s.authOn()
	s.apply(&state.LeaseGrantRequest{ID: 1, TTL: 5})
	s.apply(&mvcc.PutRequest{Key: []byte("k"), Lease: 1})
	s.svc.withdrawLease(t.Context(), 1)
	if len(s.b.state.View().LeaseKeys(1)) != 1 {
		t.Error("the lease's key is deleted")
	}
}

func TestRevocationOutlastsItsClient(t *testing.T) {
	s := newTester(t)
	s.authOn()
	s.apply(&state.LeaseGrantRequest{ID: 1, TTL: 5})
	ctx, cancel := context.WithCancel(as("eve"))
	cancel()
	if err := changesWithAuth()["revoke a lease"](ctx, s.b); err != nil {
		t.Error(err)
	}
}

func TestCertificateOfDeletedUserChangesNoLease(t *testing.T) {
	s := newTester(t)
	s.b.limits.CertUsers = true
	s.authOn()
	s.apply(&state.LeaseGrantRequest{ID: 1, TTL: 5})
	s.apply(&auth.UserDelete{Name: "eve"})
	chains := [][]*x509.Certificate{{{Subject: pkix.Name{CommonName: "eve"}}}}
	ctx := peer.NewContext(as(""), &peer.Peer{AuthInfo: credentials.TLSInfo{State: tls.ConnectionState{VerifiedChains: chains}}})
	for _, name := range []string{"grant a lease", "revoke a lease"} {
		if err := changesWithAuth()[name](ctx, s.b); err != rpctypes.ErrGRPCPermissionDenied {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// The alarm stops the writes of all users, so a caller that may not write must not raise it.
func TestUnauthorizedWriteRaisesNoAlarm(t *testing.T) {
	putOf := func(key string) guardedCall {
		return guarded(pb.KV_Put_FullMethodName, (*Service).Put, &pb.PutRequest{Key: []byte(key)})
	}
	txn := guarded(pb.KV_Txn_FullMethodName, (*Service).Txn, &pb.TxnRequest{Failure: ops(put("k", ""))})
	for name, c := range map[string]struct {
		user string
		call guardedCall
		want error
	}{
		"a put without a login":     {"", putOf("b"), rpctypes.ErrGRPCUserEmpty},
		"a put of a forbidden key":  {"bob", putOf("k"), rpctypes.ErrGRPCPermissionDenied},
		"a forbidden transaction":   {"bob", txn, rpctypes.ErrGRPCPermissionDenied},
		"a put of the caller's key": {"bob", putOf("b"), rpctypes.ErrGRPCNoSpace},
		"a grant by a user":         {"bob", changesWithAuth()["grant a lease"], rpctypes.ErrGRPCNoSpace},
	} {
		s := newTester(t, func(b *fakeBackend) { b.limits.QuotaBytes = 1 })
		s.authOn()
		err := c.call(as(c.user), s.b)
		if alarm := s.b.Head().NoSpace; err != c.want || alarm != (c.want == rpctypes.ErrGRPCNoSpace) {
			t.Errorf("%s: %v, want %v; alarm: %t", name, err, c.want, alarm)
		}
	}
}

// Without a quorum, administration fails with an error that isn't final. Writes of keys and stale reads need no extra round.
func TestCallsWithoutQuorum(t *testing.T) {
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
		"read":   guarded(pb.KV_Range_FullMethodName, (*Service).Range, &pb.RangeRequest{Key: key, Serializable: true}),
		"status": guarded(pb.Maintenance_Status_FullMethodName, (*Service).Status, &pb.StatusRequest{}),
		"hash":   guarded(pb.Maintenance_HashKV_FullMethodName, (*Service).HashKV, &pb.HashKVRequest{}),
	} {
		if err := call(as("root"), follower); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	stream, info := &silentStream{ctx: as("root")}, &grpc.StreamServerInfo{FullMethod: pb.Maintenance_Snapshot_FullMethodName}
	if err := NewGuard(follower).Stream(nil, stream, info, func(any, grpc.ServerStream) error { return nil }); err != nil {
		t.Errorf("a snapshot, which may rescue the last copy: %v", err)
	}
}
