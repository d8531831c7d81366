package api

import (
	"context"
	"strconv"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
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
