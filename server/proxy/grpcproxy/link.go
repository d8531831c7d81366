package grpcproxy

import (
	"context"
	"net"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/peer"

	"github.com/holdfast-db/holdfast/internal/base/socket"
)

// metered gives each connection to a member a meter. The handshake is the only step at which gRPC shows a connection
// that it has dialed. A dialer of our own would lose gRPC's support for HTTPS_PROXY.
type metered struct {
	credentials.TransportCredentials
}

// meteredInfo carries a connection's meter to the calls on that connection.
type meteredInfo struct {
	credentials.AuthInfo
	meter *socket.Meter
}

func (m metered) ClientHandshake(ctx context.Context, authority string, conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	meter, conn := socket.NewMeter(conn)
	conn, info, err := m.TransportCredentials.ClientHandshake(ctx, authority, conn)
	return conn, meteredInfo{info, meter}, err
}

func (m metered) Clone() credentials.TransportCredentials {
	return metered{m.TransportCredentials.Clone()}
}

// Ping implements steering.Link with a liveness probe, and learns the connection's meter.
func (r *readiness) Ping(ctx context.Context) {
	var member peer.Peer
	ctx = context.WithValue(ctx, addressKey{}, r.address)
	_, _ = healthpb.NewHealthClient(r.conn).Check(ctx, &healthpb.HealthCheckRequest{}, grpc.Peer(&member)) // a refusal is a response too
	if info, ok := member.AuthInfo.(meteredInfo); ok {
		r.meter.Store(info.meter)
	}
}

// Observe implements steering.Link. It sees nothing before the first ping.
func (r *readiness) Observe() (moved func() bool) {
	meter := r.meter.Load()
	if meter == nil {
		return func() bool { return false }
	}
	return meter.Observe()
}
