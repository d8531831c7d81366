package api

import (
	"context"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/internal/health/diagnosis"
	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/feed"
	"github.com/holdfast-db/holdfast/server/api/historypb"
	"github.com/holdfast-db/holdfast/server/api/v3electionpb"
	"github.com/holdfast-db/holdfast/server/api/v3lockpb"
)

// rule says who may call a method while auth is on. The member's own state decides, before the method runs. A method
// that changes or reads the cluster's state therefore checks its caller again (authorize.go).
type rule uint8

const (
	// denied permits no caller. It is the default for a method without a row.
	denied rule = iota
	// anyone also permits anonymous callers.
	anyone
	// users permits authenticated callers.
	users
	// admins permits users with the root role.
	admins
	// byRequest leaves the decision to the method, which must call Service.authorizeRead, Service.propose or another
	// function that calls markChecked. Otherwise its response is withheld.
	byRequest
)

// rules has a row for every method that is served, which a test checks.
var rules = map[string]rule{
	pb.KV_Range_FullMethodName:       byRequest,
	pb.KV_RangeStream_FullMethodName: byRequest,
	pb.KV_Put_FullMethodName:         byRequest,
	pb.KV_DeleteRange_FullMethodName: byRequest,
	pb.KV_Txn_FullMethodName:         byRequest,
	pb.KV_Compact_FullMethodName:     admins,

	pb.Watch_Watch_FullMethodName: byRequest,

	pb.Lease_LeaseGrant_FullMethodName:      users,
	pb.Lease_LeaseRevoke_FullMethodName:     byRequest,
	pb.Lease_LeaseKeepAlive_FullMethodName:  byRequest,
	pb.Lease_LeaseTimeToLive_FullMethodName: users,
	pb.Lease_LeaseLeases_FullMethodName:     byRequest,

	pb.Cluster_MemberAdd_FullMethodName:     admins,
	pb.Cluster_MemberRemove_FullMethodName:  admins,
	pb.Cluster_MemberUpdate_FullMethodName:  admins,
	pb.Cluster_MemberPromote_FullMethodName: admins,
	pb.Cluster_MemberList_FullMethodName:    users,
	RaiseFormatMethod:                       admins,

	pb.Maintenance_Alarm_FullMethodName:      byRequest,
	pb.Maintenance_Status_FullMethodName:     users,
	pb.Maintenance_Defragment_FullMethodName: admins,
	pb.Maintenance_Hash_FullMethodName:       admins,
	pb.Maintenance_HashKV_FullMethodName:     admins,
	pb.Maintenance_Snapshot_FullMethodName:   admins,
	pb.Maintenance_MoveLeader_FullMethodName: admins,
	pb.Maintenance_Downgrade_FullMethodName:  admins,

	historypb.History_Changes_FullMethodName:      byRequest,
	historypb.History_Attributions_FullMethodName: byRequest,
	historypb.History_RevisionAt_FullMethodName:   byRequest,

	feed.FullMethod: admins,

	// These methods require the root role, but accept a password instead of a token.
	diagnosis.MembersMethod: byRequest,
	diagnosis.TopMethod:     byRequest,
	diagnosis.UsageMethod:   byRequest,

	pb.Auth_AuthEnable_FullMethodName:           admins,
	pb.Auth_AuthDisable_FullMethodName:          admins,
	pb.Auth_AuthStatus_FullMethodName:           anyone,
	pb.Auth_Authenticate_FullMethodName:         anyone,
	pb.Auth_UserAdd_FullMethodName:              admins,
	pb.Auth_UserGet_FullMethodName:              byRequest, // a user may ask about itself
	pb.Auth_UserList_FullMethodName:             admins,
	pb.Auth_UserDelete_FullMethodName:           admins,
	pb.Auth_UserChangePassword_FullMethodName:   admins,
	pb.Auth_UserGrantRole_FullMethodName:        admins,
	pb.Auth_UserRevokeRole_FullMethodName:       admins,
	pb.Auth_RoleAdd_FullMethodName:              admins,
	pb.Auth_RoleGet_FullMethodName:              byRequest, // a user may ask about its own roles
	pb.Auth_RoleList_FullMethodName:             admins,
	pb.Auth_RoleDelete_FullMethodName:           admins,
	pb.Auth_RoleGrantPermission_FullMethodName:  admins,
	pb.Auth_RoleRevokePermission_FullMethodName: admins,

	v3lockpb.Lock_Lock_FullMethodName:             byRequest,
	v3lockpb.Lock_Unlock_FullMethodName:           byRequest,
	v3electionpb.Election_Campaign_FullMethodName: byRequest,
	v3electionpb.Election_Proclaim_FullMethodName: byRequest,
	v3electionpb.Election_Leader_FullMethodName:   byRequest,
	v3electionpb.Election_Observe_FullMethodName:  byRequest,
	v3electionpb.Election_Resign_FullMethodName:   byRequest,

	healthpb.Health_Check_FullMethodName: anyone,
	healthpb.Health_List_FullMethodName:  anyone,
	healthpb.Health_Watch_FullMethodName: anyone,
}

// applyRule checks a method's rule before the method runs. While auth is off it costs a map lookup and an atomic load.
func (a authorizer) applyRule(ctx context.Context, method string) (context.Context, error) {
	r := rules[method]
	if r == denied {
		return ctx, errNoRule
	}
	if !a.backend.Auth().Enabled() {
		return ctx, nil
	}
	var err error
	switch r {
	case users:
		_, err = a.require(ctx, checkLogin)
	case admins:
		_, err = a.require(ctx, checkAdmin)
	case byRequest:
		return context.WithValue(ctx, checkedKey{}, new(atomic.Bool)), nil
	}
	return ctx, ToGRPC(err)
}

// requireChecked returns an error if a byRequest method has not checked its caller's permission. A new method that
// omits the check therefore leaks no data.
func (a authorizer) requireChecked(ctx context.Context) error {
	if l, ok := ctx.Value(checkedKey{}).(*atomic.Bool); ok && !l.Load() {
		return ToGRPC(auth.ErrDenied)
	}
	return nil
}

// errNoRule is the error of a method without a row, whether auth is on or off.
var errNoRule = status.Error(codes.PermissionDenied, "etcdserver: permission denied")

type checkedKey struct{}

// markChecked notes that a request's permission is being checked.
func markChecked(ctx context.Context) {
	if l, ok := ctx.Value(checkedKey{}).(*atomic.Bool); ok {
		l.Store(true)
	}
}
