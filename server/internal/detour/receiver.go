package detour

import (
	"context"
	"log/slog"
	"net"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/server/internal/logging"
)

// Sender is the credentials.AuthInfo of a connection that arrived on the peer port. Sender names no user, so a peer's
// certificate gives a request no rights.
type Sender struct {
	// Verified is true if the peer port has verified the sender's certificate.
	Verified bool
}

// AuthType implements credentials.AuthInfo.
func (Sender) AuthType() string { return "detour" }

// Carries reports whether the request of ctx arrived on a detour.
func Carries(ctx context.Context) bool {
	_, _, found := senderOf(ctx)
	return found
}

func senderOf(ctx context.Context) (_ Sender, _ net.Addr, found bool) {
	p, ok := peer.FromContext(ctx)
	if !ok {
		return Sender{}, nil, false
	}
	sender, found := p.AuthInfo.(Sender)
	return sender, p.Addr, found
}

var (
	errMethod = status.Error(codes.Unimplemented, "holdfast: the peer port doesn't serve this method: use a client URL")
	// errUnverified is among the errors that a sender replaces with its own refusal.
	errUnverified = rpctypes.ErrGRPCUserEmpty
)

// Receiver refuses the requests that a detour may not carry. Requests from the client port pass. A Receiver is safe for
// concurrent use.
type Receiver struct {
	// NeedsCertificate reports whether a certificate is the client port's only protection. The Receiver asks for each
	// request, because authentication can be disabled while a connection is open.
	NeedsCertificate func() bool
	Log              *slog.Logger

	refusals logging.Repeats
}

// Unary refuses a method that takes no detour, and a sender that lacks a required certificate.
func (r *Receiver) Unary(next grpc.UnaryServerInterceptor) grpc.UnaryServerInterceptor {
	return func(ctx context.Context, request any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
		switch sender, remote, found := senderOf(ctx); {
		case !found:
		case newResponse[info.FullMethod] == nil:
			return nil, errMethod
		case !sender.Verified && r.NeedsCertificate():
			r.logUnverified(remote)
			return nil, errUnverified
		}
		return next(ctx, request, info, handler)
	}
}

// Stream refuses every stream of a detour.
func (r *Receiver) Stream(next grpc.StreamServerInterceptor) grpc.StreamServerInterceptor {
	return func(srv any, ss grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
		if Carries(ss.Context()) {
			return errMethod
		}
		return next(srv, ss, info, handler)
	}
}

func (r *Receiver) logUnverified(remote net.Addr) {
	host, _, _ := net.SplitHostPort(remote.String()) // empty for a Unix socket
	if times, due := r.refusals.Due(host, time.Now()); due {
		r.Log.Warn("refused a write of a peer's client: the client port requires a certificate, and the peer port has verified none",
			"remote", remote.String(), "times", times, "action", "use https peer URLs with --peer-trusted-ca-file, or enable authentication")
	}
}
