package api

import (
	"context"
	"regexp"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// targetVersion matches the versions that etcd accepts: 3.6, 3.6.0 or 3.6.0-rc.1+build.
var targetVersion = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^[0-9]+\.[0-9]+(\.[0-9]+(-[0-9A-Za-z.-]+)?(\+[0-9A-Za-z.-]+)?)?$`)
})

// clusterRelease is ClusterVersion as Downgrade writes it.
const clusterRelease = "3.7"

var errUnknownMethod = status.Error(codes.Unknown, "etcdserver: unknown method")

// Downgrade is always refused, with etcd's error for an invalid target version. Cancelling succeeds although no
// downgrade is ever in progress, as with etcd, which only logs that there was none.
func (s *Service) Downgrade(ctx context.Context, r *pb.DowngradeRequest) (*pb.DowngradeResponse, error) {
	switch r.Action {
	case pb.DowngradeRequest_VALIDATE, pb.DowngradeRequest_ENABLE:
		if !targetVersion().MatchString(r.Version) {
			return nil, rpctypes.ErrGRPCWrongDowngradeVersionFormat
		}
		return nil, rpctypes.ErrGRPCInvalidDowngradeTargetVersion
	case pb.DowngradeRequest_CANCEL:
		if _, err := s.authorizedView(ctx, true, checkAdmin); err != nil {
			return nil, err
		}
		return &pb.DowngradeResponse{Header: s.headerNow(), Version: clusterRelease}, nil
	default:
		return nil, errUnknownMethod
	}
}
