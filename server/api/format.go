package api

import (
	"context"
	"errors"
	"fmt"
	"path"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
)

// RaiseFormatMethod raises the cluster's format to at least the number in a google.protobuf.UInt32Value, and returns
// google.protobuf.Empty. The code FailedPrecondition means that some member isn't known to read that format.
const RaiseFormatMethod = "/holdfast.v1.Format/Raise"

// formatHeader is the gRPC response header of Maintenance.Status that carries the cluster's format, and the newest format
// that the member reads, as in "1/2".
const formatHeader = "holdfast-format"

// FormatsOf returns the two numbers of formatHeader. Both are 0 for etcd, a proxy and release 0.11.
func FormatsOf(header metadata.MD) (cluster, readable raft.Format) {
	for _, value := range header.Get(formatHeader) {
		if _, err := fmt.Sscanf(value, "%d/%d", &cluster, &readable); err == nil {
			return cluster, readable
		}
	}
	return 0, 0
}

func setFormatHeader(ctx context.Context, config *raft.Configuration) {
	// SetHeader fails only for in-process callers, which have no headers.
	_ = grpc.SetHeader(ctx, metadata.Pairs(formatHeader, fmt.Sprintf("%d/%d", replica.FormatOf(config), replica.FormatMax)))
}

// formatService serves "holdfast format raise". etcd has no such service.
var formatService = grpc.ServiceDesc{
	ServiceName: path.Dir(RaiseFormatMethod)[1:],
	HandlerType: (*any)(nil),
	Methods:     []grpc.MethodDesc{{MethodName: path.Base(RaiseFormatMethod), Handler: handleRaiseFormat}},
}

func handleRaiseFormat(service any, ctx context.Context, decode func(any) error, intercept grpc.UnaryServerInterceptor) (any, error) {
	format := new(wrapperspb.UInt32Value)
	if err := decode(format); err != nil {
		return nil, err
	}
	raise := func(ctx context.Context, _ any) (any, error) {
		return new(emptypb.Empty), ToGRPC(service.(*Service).raiseFormat(ctx, format.Value))
	}
	if intercept == nil {
		return raise(ctx, format)
	}
	return intercept(ctx, format, &grpc.UnaryServerInfo{Server: service, FullMethod: RaiseFormatMethod}, raise)
}

func (s *Service) raiseFormat(ctx context.Context, format uint32) error {
	if format == 0 || format > uint32(replica.FormatMax) {
		return status.Errorf(codes.InvalidArgument, "holdfast: format %d is unknown: pass a format from 1 to %d", format, replica.FormatMax)
	}
	if _, err := s.confirmAdmin(ctx); err != nil {
		return err
	}
	res, err := s.backend.ChangeMember(ctx, replica.MemberChange{Op: replica.RaiseFormat, Format: raft.Format(format)})
	if err == nil {
		err = res.Err
	}
	// A leader of release 0.11 doesn't know the operation.
	if errors.Is(err, replica.ErrFormatUnread) || errors.Is(err, replica.ErrBadMemberChange) {
		return status.Errorf(codes.FailedPrecondition, "holdfast: not every member has told the leader that it reads format %d", format)
	}
	if err != nil {
		return err
	}
	// Times can be looked up from the first command in the new format. If this command fails, the next write takes its place.
	_, _ = s.propose(ctx, &mvcc.TxnRequest{})
	return nil
}
