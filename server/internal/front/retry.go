package front

import (
	"context"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/server/api/historypb"
)

// This file gives the transient errors of reads, logins and streams a form that clients retry. Writes keep etcd's
// errors. The rules follow from client/v3 3.7 (retry.go, watch.go, lease.go) and jetcd 0.8.8 (Errors, WatchImpl):
//
//   - Both clients retry reads and watches after the code Unavailable, but not after ResourceExhausted.
//   - Both clients close a watch after the exact text "etcdserver: no leader".
//   - client/v3 converts each of etcd's exact texts to an error without a gRPC status, whatever its code. Such an error
//     is final in KeepAliveOnce, and in the login that precedes each watch stream.
//
// Those two retry loops have no limit, so package waitlimit marks an error as final once the client has waited for the
// request timeout.

// repeatable lists the methods that a client can safely repeat.
var repeatable = []string{
	pb.KV_Range_FullMethodName, pb.KV_RangeStream_FullMethodName, pb.Watch_Watch_FullMethodName,
	pb.Lease_LeaseKeepAlive_FullMethodName, pb.Lease_LeaseTimeToLive_FullMethodName, pb.Lease_LeaseLeases_FullMethodName,
	pb.Cluster_MemberList_FullMethodName, pb.Maintenance_Status_FullMethodName, pb.Maintenance_Snapshot_FullMethodName,
	pb.Maintenance_Hash_FullMethodName, pb.Maintenance_HashKV_FullMethodName,
	pb.Auth_Authenticate_FullMethodName, pb.Auth_AuthStatus_FullMethodName,
	pb.Auth_UserGet_FullMethodName, pb.Auth_UserList_FullMethodName,
	pb.Auth_RoleGet_FullMethodName, pb.Auth_RoleList_FullMethodName,
	historypb.History_Changes_FullMethodName, historypb.History_Attributions_FullMethodName, historypb.History_RevisionAt_FullMethodName,
}

// wronglyFinal reports whether err is transient, but clients would not retry it.
func wronglyFinal(ctx context.Context, method string, err error) bool {
	if _, final := err.(interface{ Final() }); final {
		return false
	}
	textDecides := method == pb.Auth_Authenticate_FullMethodName || method == pb.Lease_LeaseKeepAlive_FullMethodName
	switch err {
	case nil:
		return false
	case rpctypes.ErrGRPCRequestTooManyRequests:
		return slices.Contains(repeatable, method)
	case rpctypes.ErrGRPCNoSpace: // from a follower whose own disk is full
		return textDecides
	case rpctypes.ErrGRPCNoLeader:
		requested := slices.Contains(metadata.ValueFromIncomingContext(ctx, rpctypes.MetadataRequireLeaderKey), rpctypes.MetadataHasLeader)
		return !requested && (textDecides || method == pb.Watch_Watch_FullMethodName)
	}
	known, ok := rpctypes.Error(err).(rpctypes.EtcdError)
	return textDecides && ok && known.Code() == codes.Unavailable
}

// retryable returns the error to send in place of err. A rewritten message still begins with etcd's text.
func retryable(ctx context.Context, method string, err error) error {
	if !wronglyFinal(ctx, method, err) {
		return err
	}
	return status.Error(codes.Unavailable, rpctypes.ErrorDesc(err)+": retry, or use another member")
}

func retryableUnary(next grpc.UnaryServerInterceptor) grpc.UnaryServerInterceptor {
	return func(ctx context.Context, request any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
		response, err := next(ctx, request, info, handler)
		return response, retryable(ctx, info.FullMethod, err)
	}
}

// overloadPause delays the end of a stream on an overloaded member, because KeepAliveOnce retries without backoff.
const overloadPause = 100 * time.Millisecond

func retryableStream(next grpc.StreamServerInterceptor) grpc.StreamServerInterceptor {
	return func(srv any, ss grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
		err := next(srv, ss, info, handler)
		if err == rpctypes.ErrGRPCRequestTooManyRequests {
			time.Sleep(overloadPause)
		}
		return retryable(ss.Context(), info.FullMethod, err)
	}
}
