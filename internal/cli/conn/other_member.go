package conn

import (
	"context"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// otherMemberPause lets the connections to the other endpoints become ready before a request is repeated.
const otherMemberPause = 50 * time.Millisecond

// RefusedByMember reports whether a member has rejected a request, without any effect, because of its own disk. Another
// member may serve the request.
func RefusedByMember(err error) bool {
	text := status.Convert(err).Message()
	return status.Code(err) == codes.Unavailable &&
		(strings.Contains(text, "the request had no effect") || strings.Contains(text, "data directory was removed"))
}

// tryOtherMembers repeats a request after RefusedByMember, because etcd's client repeats no write and keeps using such
// a member. The client picks the endpoints in turn, and each gets up to two attempts.
func tryOtherMembers(endpoints int) grpc.DialOption {
	return grpc.WithChainUnaryInterceptor(func(ctx context.Context, method string, request, response any, cc *grpc.ClientConn, send grpc.UnaryInvoker, opts ...grpc.CallOption) error {
		for left := 2 * (endpoints - 1); ; left-- {
			err := send(ctx, method, request, response, cc, opts...)
			if left == 0 || !RefusedByMember(err) {
				return err
			}
			select {
			case <-time.After(otherMemberPause):
			case <-ctx.Done():
				return err
			}
		}
	})
}
