package grpcproxy

import (
	"context"
	"crypto/tls"
	"log/slog"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/holdfast-db/holdfast/internal/base/redial"
	"github.com/holdfast-db/holdfast/internal/health/clusterpin"
	"github.com/holdfast-db/holdfast/server/proxy/steering"
)

const dialTimeout = 5 * time.Second

func newPin(c *Config, secure func() *tls.Config) *clusterpin.Pin {
	pin := &clusterpin.Pin{Verify: c.VerifyEndpoint, Report: func(message string) { c.Log.Warn(message) }}
	pin.Ask = func(ctx context.Context, address string) (string, error) {
		return clusterpin.Ask(ctx, address, memberTLS(c.Endpoints[0], secure))
	}
	return pin
}

// dialMembers creates the client whose connection carries all requests to members. The client never retries, because
// only the proxy's clients know whether a write is safe to repeat.
func dialMembers(c *Config, secure func() *tls.Config, monitor *steering.Monitor, pin *clusterpin.Pin) (*clientv3.Client, error) {
	calls := memberCalls{monitor}
	config := clientv3.Config{
		Endpoints: c.Endpoints, DialTimeout: dialTimeout, TLS: secure(), Logger: zap.NewNop(),
		MaxCallSendMsgSize: c.SendBytesMax, MaxCallRecvMsgSize: c.RecvBytesMax,
		DialKeepAliveTime: c.DialKeepAliveTime, DialKeepAliveTimeout: c.DialKeepAliveTimeout, PermitWithoutStream: c.PermitWithoutStream,
		DialOptions: []grpc.DialOption{
			grpc.WithUnaryInterceptor(calls.unary), grpc.WithStreamInterceptor(calls.stream),
			grpc.WithDefaultCallOptions(sizes(c)...),
			grpc.WithTransportCredentials(metered{pin.Credentials(memberCredentials(c.Endpoints[0], secure))}),
			grpc.WithIdleTimeout(0), // new connections would take calls before their first check
		},
	}
	balancing := &balancerConfig{monitor: monitor}
	options, done := balancing.dialOptions()
	defer done()
	config.DialOptions = append(config.DialOptions, options...)
	client, err := clientv3.New(config)
	if err != nil {
		return nil, err
	}
	balancing.conn = client.ActiveConnection()
	pin.Endpoints = client.Endpoints
	client.ActiveConnection().Connect()
	return client, nil
}

// memberTLS chooses TLS, or nil for plaintext, as etcd's client does: the first endpoint's scheme applies to all.
func memberTLS(first string, secure func() *tls.Config) *tls.Config {
	first = strings.ToLower(first)
	switch {
	case strings.HasPrefix(first, "http://"):
		return nil
	case secure() == nil && (strings.HasPrefix(first, "https://") || strings.HasPrefix(first, "unixs:")):
		return &tls.Config{MinVersion: tls.VersionTLS12} // trusts the system's CAs
	}
	return secure()
}

func memberCredentials(first string, secure func() *tls.Config) credentials.TransportCredentials {
	if memberTLS(first, secure) == nil {
		return insecure.NewCredentials()
	}
	return redial.TLS(func() *tls.Config { return memberTLS(first, secure) })
}

// logOutages logs why no member is reachable, until ctx ends. A request that doesn't wait gets gRPC's last connection error.
func logOutages(ctx context.Context, log *slog.Logger, conn *grpc.ClientConn) {
	redial.Watch(ctx, conn, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, dialTimeout)
		defer cancel()
		_, err := pb.NewMaintenanceClient(conn).Status(ctx, &pb.StatusRequest{}, grpc.WaitForReady(false))
		return err
	}, &redial.Reporter{
		Failed:    func(cause string) { log.Warn("the proxy cannot connect to any member; retrying", "error", cause) },
		Recovered: func() { log.Info("the proxy is connected to a member again") },
	})
}

func sizes(c *Config) (out []grpc.CallOption) {
	if c.SendBytesMax > 0 {
		out = append(out, grpc.MaxCallSendMsgSize(c.SendBytesMax))
	}
	if c.RecvBytesMax > 0 {
		out = append(out, grpc.MaxCallRecvMsgSize(c.RecvBytesMax))
	}
	return out
}

// follow replaces the client's endpoints with the cluster's member list, at each AutoSync interval.
func follow(ctx context.Context, c *Config, client *clientv3.Client) {
	ticker := time.NewTicker(c.AutoSync)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		before := client.Endpoints()
		asking, cancel := context.WithTimeout(ctx, dialTimeout)
		err := client.Sync(asking)
		cancel()
		switch now := client.Endpoints(); {
		case ctx.Err() != nil:
			return
		case err != nil:
			c.Log.Warn("Auto sync endpoints failed.", "error", err.Error())
		case !slices.Equal(before, now):
			c.Log.Info("set etcd endpoints by autoSync", "endpoints", now)
		}
	}
}
