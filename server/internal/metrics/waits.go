package metrics

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// etcd's published alerts (contrib/mixin) treat a unary call above 150 ms as slow, and the codes Unknown, Unavailable
// and DeadlineExceeded, among others, as failures of the server. This file keeps ordinary waits out of both.

// openEnded has the names of the methods that last for as long as clients choose. A deadline is a normal end.
var openEnded = map[string]bool{"Lock": true, "Campaign": true, "Observe": true, "Watch": true, "LeaseKeepAlive": true}

// slowByDesign has the names of the unary methods that wait for another client or for bcrypt.
var slowByDesign = map[string]bool{"Lock": true, "Campaign": true, "Authenticate": true, "UserAdd": true, "UserChangePassword": true}

// countedCode returns the code under which a call is counted. ctx is the context that the transport gave the call.
func (r *Method) countedCode(ctx context.Context, err error) codes.Code {
	st, ok := status.FromError(err)
	if !ok {
		st = status.FromContextError(err) // as the gRPC servers do
	}
	code := st.Code()
	if (code == codes.Unknown || code == codes.Unavailable) && ctx.Err() != nil {
		// The client has left, and the handler reports a consequence, such as a closed connection.
		code = status.FromContextError(ctx.Err()).Code()
	}
	switch {
	case code == codes.DeadlineExceeded && r.openEnded:
		return codes.Canceled
	case int(code) >= len(r.handled):
		return codes.Unknown
	}
	return code
}

// OpenEnded reports whether calls of the method last for as long as clients choose.
func (r *Method) OpenEnded() bool { return r.openEnded }
