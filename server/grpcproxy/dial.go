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

	"github.com/holdfast-db/holdfast/internal/base/redial"
	"github.com/holdfast-db/holdfast/server/internal/steering"
)

const dialTimeout = 5 * time.Second

// dialMembers creates the client whose connection carries all requests to members. The client never retries, because
// only the proxy's clients know whether a write is safe to repeat.
func dialMembers(c *Config, secure func() *tls.Config) (*clientv3.Client, error) {
	config := clientv3.Config{
		Endpoints: c.Endpoints, DialTimeout: dialTimeout, TLS: secure(), Logger: zap.NewNop(),
		MaxCallSendMsgSize: c.SendBytesMax, MaxCallRecvMsgSize: c.RecvBytesMax,
		DialKeepAliveTime: c.DialKeepAliveTime, DialKeepAliveTimeout: c.DialKeepAliveTimeout, PermitWithoutStream: c.PermitWithoutStream,
		DialOptions: []grpc.DialOption{
			grpc.WithUnaryInterceptor(callMember), grpc.WithStreamInterceptor(streamToMember),
			grpc.WithDefaultCallOptions(sizes(c)...),
		},
	}
	if config.TLS != nil && !strings.HasPrefix(strings.ToLower(c.Endpoints[0]), "http://") { // the first endpoint's scheme applies to all
		config.DialOptions = append(config.DialOptions, redial.Credentials(secure))
	}
	balancing := &balancerConfig{monitor: steering.NewMonitor(c.Log)}
	balancing.monitor.Off = c.IgnoreHealth
	options, done := balancing.dialOptions()
	defer done()
	config.DialOptions = append(config.DialOptions, options...)
	client, err := clientv3.New(config)
	if err != nil {
		return nil, err
	}
	balancing.conn = client.ActiveConnection()
	client.ActiveConnection().Connect()
	return client, nil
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
