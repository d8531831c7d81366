package api

import (
	"context"
	"strconv"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/raft"
)

// LineageHeader is the gRPC response header of Maintenance.Status and Maintenance.Snapshot that
// carries Status.Lineage in hexadecimal. The header is absent while the member has no lineage.
const LineageHeader = "holdfast-lineage"

// LineageOf returns the lineage ID in a response's headers, or 0 if there is none.
func LineageOf(header metadata.MD) uint64 {
	for _, value := range header.Get(LineageHeader) {
		if lineage, err := strconv.ParseUint(value, 16, 64); err == nil {
			return lineage
		}
	}
	return 0
}

func setLineageHeader(ctx context.Context, lineage uint64) {
	if lineage != 0 {
		// SetHeader fails only for in-process callers, which have no headers.
		_ = grpc.SetHeader(ctx, metadata.Pairs(LineageHeader, strconv.FormatUint(lineage, 16)))
	}
}

// StampField is a metadata field of Maintenance.Status. In a request, it has the index of a log entry, in decimal. The
// member, even a learner, then first applies every acknowledged write. The response's header has the entry's
// [raft.Stamp] in hexadecimal, or 0 if that is unknown. Clusters whose disks were reverted differ only in their stamps.
const StampField = "holdfast-stamp"

// confirm serves a request that has StampField.
func (s *Service) confirm(ctx context.Context) error {
	asked := metadata.ValueFromIncomingContext(ctx, StampField)
	if len(asked) == 0 {
		return nil
	}
	index, err := strconv.ParseUint(asked[0], 10, 64)
	if err != nil {
		return status.Errorf(codes.InvalidArgument, "%s is not a number: pass the index of a log entry", StampField)
	}
	if _, err := s.authorizedView(ctx, true, checkLogin); err != nil {
		return err
	}
	var stamp uint64
	if stamps := s.backend.Status().Raft.Stamps.UpTo(raft.Index(index)); len(stamps) > 0 {
		stamp = stamps[len(stamps)-1].Value
	}
	return grpc.SetHeader(ctx, metadata.Pairs(StampField, strconv.FormatUint(stamp, 16)))
}
