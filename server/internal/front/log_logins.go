package front

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"github.com/holdfast-db/holdfast/server/internal/logging"
)

// logFailedLogin logs an Authenticate request that failed because of wrong credentials. Clients retry such requests, so
// the log is rate-limited per host and user. The user name is logged only if the user exists, because an unknown name
// may be a password typed into the wrong field. The result reports whether the request was such a login.
func (f *Front) logFailedLogin(ctx context.Context, request any, err error) bool {
	login, ok := request.(*pb.AuthenticateRequest)
	if !ok || !errors.Is(err, rpctypes.ErrGRPCAuthFailed) {
		return false
	}
	user, reason := "", "unknown user"
	if u := f.member.Auth().User(login.Name); u != nil {
		user, reason = logging.Text(u.Name), "wrong password"
	}
	host := clientHost(ctx)
	if times, due := f.failedLogins.Due(host+" "+user, time.Now()); due {
		f.log.Warn("invalid authentication was requested", "user", user, "remote-host", host, "reason", reason, "times", times)
	}
	return true
}

// clientHost returns the IP address that a request came from, or "" for a Unix socket.
func clientHost(ctx context.Context) string {
	if p, ok := peer.FromContext(ctx); ok {
		host, _, _ := net.SplitHostPort(p.Addr.String())
		return host
	}
	// The JSON gateway appends the connection's address. Earlier addresses come from the client and are not trusted.
	forwarded := strings.Join(metadata.ValueFromIncomingContext(ctx, "x-forwarded-for"), " ")
	address, err := netip.ParseAddr(forwarded[strings.LastIndexByte(forwarded, ' ')+1:])
	if err != nil {
		return ""
	}
	return address.WithZone("").String()
}
