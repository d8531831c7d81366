package api

import (
	"context"
	"errors"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/internal/condition"
)

// grpcErrors maps every error that can reach a client to etcd's. The texts are
// part of the API: Go clients turn them back into errors by exact description,
// Kubernetes and Patroni compare them as strings.
//
// The code decides whether a client may retry: the Go client repeats reads on
// any Unavailable, writes only if no connection was made. So the error of a
// write that may have been applied can be Unavailable, and a well-behaved
// client still never applies it twice.
var grpcErrors = map[error]error{
	mvcc.ErrCompacted:      rpctypes.ErrGRPCCompacted,
	mvcc.ErrFutureRevision: rpctypes.ErrGRPCFutureRev,
	mvcc.ErrKeyNotFound:    rpctypes.ErrGRPCKeyNotFound,
	mvcc.ErrLeaseNotFound:  rpctypes.ErrGRPCLeaseNotFound,

	state.ErrLeaseExists:      rpctypes.ErrGRPCLeaseExist,
	state.ErrLeaseTTLTooLarge: rpctypes.ErrGRPCLeaseTTLTooLarge,
	state.ErrNoSpace:          condition.NoSpaceAlarm.Err(),
	state.ErrCorrupt:          condition.CorruptAlarm.Err(),
	state.ErrMemberNotFound:   rpctypes.ErrGRPCMemberNotFound,

	auth.ErrRootUserNotExist:     rpctypes.ErrGRPCRootUserNotExist,
	auth.ErrRootRoleNotExist:     rpctypes.ErrGRPCRootRoleNotExist,
	auth.ErrUserExists:           rpctypes.ErrGRPCUserAlreadyExist,
	auth.ErrUserEmpty:            rpctypes.ErrGRPCUserEmpty,
	auth.ErrUserNotFound:         rpctypes.ErrGRPCUserNotFound,
	auth.ErrRoleExists:           rpctypes.ErrGRPCRoleAlreadyExist,
	auth.ErrRoleNotFound:         rpctypes.ErrGRPCRoleNotFound,
	auth.ErrRoleEmpty:            rpctypes.ErrGRPCRoleEmpty,
	auth.ErrFailed:               rpctypes.ErrGRPCAuthFailed,
	auth.ErrDenied:               rpctypes.ErrGRPCPermissionDenied,
	auth.ErrRoleNotGranted:       rpctypes.ErrGRPCRoleNotGranted,
	auth.ErrPermissionNotGranted: rpctypes.ErrGRPCPermissionNotGranted,
	auth.ErrNotEnabled:           rpctypes.ErrGRPCAuthNotEnabled,
	auth.ErrInvalidManagement:    rpctypes.ErrGRPCInvalidAuthMgmt,
	auth.ErrInvalidToken:         rpctypes.ErrGRPCInvalidAuthToken,
	auth.ErrOldRevision:          rpctypes.ErrGRPCAuthOldRevision,
	auth.ErrNameTooLong:          rpctypes.ErrGRPCRequestTooLarge,

	// The request was repeated or interrupted, and its result is unknown.
	state.ErrDuplicate: rpctypes.ErrGRPCTimeout,
	state.ErrAmbiguous: rpctypes.ErrGRPCTimeout,
	// A revocation from an earlier term has no effect; the client may repeat
	// it.
	state.ErrStaleTerm: rpctypes.ErrGRPCLeaderChanged,

	replica.ErrNoLeader:            rpctypes.ErrGRPCNoLeader,
	replica.ErrNotLeader:           rpctypes.ErrGRPCNotLeader,
	replica.ErrLeaderChanged:       rpctypes.ErrGRPCLeaderChanged,
	replica.ErrTimeout:             rpctypes.ErrGRPCTimeout,
	replica.ErrTimeoutLeaderFailed: rpctypes.ErrGRPCTimeoutDueToLeaderFail,
	replica.ErrTimeoutConnLost:     rpctypes.ErrGRPCTimeoutDueToConnectionLost,
	replica.ErrTimeoutApplied:      rpctypes.ErrGRPCTimeoutWaitAppliedIndex,
	replica.ErrTooManyRequests:     rpctypes.ErrGRPCRequestTooManyRequests,
	replica.ErrDiskStalled:         errDiskStalled,
	replica.ErrDiverged:            errDiverged,
	replica.ErrStopped:             condition.Stopped.Err(),
	replica.ErrUnhealthy:           rpctypes.ErrGRPCUnhealthy,

	replica.ErrMemberExists:    rpctypes.ErrGRPCMemberExist,
	replica.ErrMemberNotFound:  rpctypes.ErrGRPCMemberNotFound,
	replica.ErrPeerURLExists:   rpctypes.ErrGRPCPeerURLExist,
	replica.ErrNotLearner:      rpctypes.ErrGRPCMemberNotLearner,
	replica.ErrLearnerNotReady: rpctypes.ErrGRPCLearnerNotReady,
	replica.ErrTooManyLearners: rpctypes.ErrGRPCTooManyLearners,
	replica.ErrMemberRuns:      rpctypes.ErrGRPCUnhealthy,
	replica.ErrBadMemberChange: rpctypes.ErrGRPCMemberBadURLs,

	raft.ErrNotLeader:     rpctypes.ErrGRPCNotLeader,
	raft.ErrNoLeader:      rpctypes.ErrGRPCNoLeader,
	raft.ErrLeaderChanged: rpctypes.ErrGRPCLeaderChanged,
	raft.ErrOverloaded:    rpctypes.ErrGRPCRequestTooManyRequests,
	raft.ErrBadTransferee: rpctypes.ErrGRPCBadLeaderTransferee,
	// A transfer of leadership ends within an election timeout, successful or
	// not.
	raft.ErrTransferring: rpctypes.ErrGRPCLeaderChanged,
	raft.ErrNotReady:     rpctypes.ErrGRPCLeaderChanged,

	ErrTooLarge:      rpctypes.ErrGRPCRequestTooLarge,
	ErrBadTransferee: rpctypes.ErrGRPCBadLeaderTransferee,
}

// errInternal replaces errors that should not have reached a client. Clients
// can't match their texts, which would only reveal internals (etcd #21671).
var errInternal = status.Error(codes.Internal, "etcdserver: internal error")

// ErrBackupBehind is wrapped by the error of a Backup that the client reads too slowly. The client gets the whole text.
var ErrBackupBehind = errors.New("holdfast: the backup fell behind compaction and cannot be moved to disk")

// ToGRPC maps a Backend's error to etcd's gRPC status. An error with a status is unchanged, and a context error keeps
// its code.
func ToGRPC(err error) error {
	if err == nil {
		return nil
	}
	if mapped, ok := grpcErrors[err]; ok {
		return mapped
	}
	if _, ok := status.FromError(err); ok {
		return err
	}
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return status.FromContextError(err).Err()
	}
	if errors.Is(err, ErrBackupBehind) {
		return status.Error(codes.ResourceExhausted, err.Error())
	}
	for sentinel, mapped := range grpcErrors {
		if errors.Is(err, sentinel) {
			return mapped
		}
	}
	return errInternal
}
