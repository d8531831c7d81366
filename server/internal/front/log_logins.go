package front

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"time"

	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"github.com/holdfast-db/holdfast/server/internal/logging"
)

// logFailedLogin logs a request that failed because of wrong credentials. Clients retry such requests, so
// the log is rate-limited per host and user. user is "" unless the user exists (see observed.user).
func (f *Front) logFailedLogin(ctx context.Context, user string) {
	reason := "unknown user"
	if user != "" {
		user, reason = logging.Text(user), "wrong password"
	}
	host := clientHost(ctx)
	if times, due := f.failedLogins.Due(host+" "+user, time.Now()); due {
		f.log.Warn("invalid authentication was requested", "user", user, "remote-host", host, "reason", reason, "times", times)
	}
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
