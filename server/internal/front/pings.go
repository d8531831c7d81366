package front

import (
	"cmp"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/server/internal/rpc"
)

// allowsFrequentPings reports whether TLS clients of the address are exempt from --grpc-keepalive-min-time. Where
// a TLS port also serves HTTP, etcd serves gRPC through net/http, which doesn't limit pings. Clients that are
// configured for such a port ping every few seconds.
func (e *endpoint) allowsFrequentPings() bool { return e.secure && e.only == "" }

// goPingMinTime returns the shortest interval between a client's pings for grpc-go. That server has one limit for
// all its connections, so one exempt address exempts the others too.
func (f *Front) goPingMinTime() time.Duration {
	if !slices.ContainsFunc(f.addresses.endpoints, (*endpoint).allowsFrequentPings) {
		return f.set.KeepAliveMinTime
	}
	const flood = time.Second / rpc.FloodPings
	return min(cmp.Or(f.set.KeepAliveMinTime, flood), flood) // grpc-go reads 0 as five minutes
}
