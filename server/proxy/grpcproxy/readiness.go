package grpcproxy

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/internal/base/socket"
	"github.com/holdfast-db/holdfast/server/proxy/steering"
)

const (
	// abandonAfter lets a write outlast the members' default request timeout, after which a live member responds.
	abandonAfter = 7 * time.Second
	leaderPause  = 500 * time.Millisecond
)

var errNotReady = errors.New("the member is not ready: see its /readyz for the reason")

// readiness checks one member over the connection that carries the clients' requests. It needs no login.
type readiness struct {
	conn    *grpc.ClientConn
	address string
	// noService is set if the member's health service doesn't report readiness, as in etcd and in early releases.
	noService bool
	meter     atomic.Pointer[socket.Meter] // of the connection; nil until the first ping
}

// check implements steering.Check.
func (r *readiness) check(ctx context.Context) error {
	err := r.ask(context.WithValue(ctx, addressKey{}, r.address))
	if err == nil || errors.Is(err, errNotReady) || errors.Is(err, rpctypes.ErrGRPCNotSupportedForLearner) {
		return err
	}
	switch status.Code(err) {
	case codes.Unavailable, codes.DeadlineExceeded:
		return err
	}
	return fmt.Errorf("%w: %w", steering.ErrUnsupported, err)
}

func (r *readiness) ask(ctx context.Context) error {
	if r.noService {
		return r.read(ctx)
	}
	resp, err := healthpb.NewHealthClient(r.conn).Check(ctx, &healthpb.HealthCheckRequest{Service: pb.KV_ServiceDesc.ServiceName})
	if code := status.Code(err); code == codes.NotFound || code == codes.Unimplemented {
		r.noService = true
		return r.read(ctx)
	}
	if err == nil && resp.Status != healthpb.HealthCheckResponse_SERVING {
		return errNotReady
	}
	return err
}

// read makes a linearizable read. A member looks for its leader before it demands a login, so that demand is a pass.
func (r *readiness) read(ctx context.Context) error {
	_, err := pb.NewClusterClient(r.conn).MemberList(clientv3.WithRequireLeader(ctx), &pb.MemberListRequest{Linearizable: true})
	if isDenied(err) {
		return nil
	}
	return err
}

// followEvictions abandons an evicted member that is hung or has no leader. Any other member completes or refuses its
// calls by itself, however long it is busy. followEvictions returns when ctx ends.
func (r *readiness) followEvictions(ctx context.Context, m *steering.Member) {
	for {
		select {
		case <-m.Evicted().Done():
		case <-ctx.Done():
			return
		}
		if !r.awaitLeader(ctx) && ctx.Err() == nil {
			m.Abandon()
		}
	}
}

// awaitLeader reports whether the member shows that it has a leader within abandonAfter, which a congested link
// extends. The request is a liveness probe, which waits for no command.
func (r *readiness) awaitLeader(ctx context.Context) bool {
	ctx, cancel := steering.WithTimeout(context.WithValue(ctx, addressKey{}, r.address), r, abandonAfter)
	defer cancel()
	for {
		_, err := healthpb.NewHealthClient(r.conn).Check(clientv3.WithRequireLeader(ctx), &healthpb.HealthCheckRequest{})
		if code := status.Code(err); code != codes.Unavailable && code != codes.DeadlineExceeded && code != codes.Canceled {
			return true
		}
		select {
		case <-time.After(leaderPause):
		case <-ctx.Done():
			return false
		}
	}
}
