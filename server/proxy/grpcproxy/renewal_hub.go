package grpcproxy

import (
	"context"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
)

// renewalHub holds one renewalUpstream for each caller that renews leases.
type renewalHub struct {
	ctx    context.Context
	client pb.LeaseClient

	mu        sync.Mutex
	upstreams map[caller]*renewalUpstream
}

// attach returns the caller's upstream, and creates it if necessary. Each call must be paired with detach.
func (h *renewalHub) attach(c caller) *renewalUpstream {
	h.mu.Lock()
	defer h.mu.Unlock()
	u := h.upstreams[c]
	if u == nil {
		ctx, cancel := context.WithCancel(metadata.NewOutgoingContext(h.ctx, c.header()))
		u = &renewalUpstream{hub: h, caller: c, ctx: ctx, cancel: cancel, renewals: map[int64]*renewal{}}
		u.stream = reconnectingStream[pb.LeaseKeepAliveRequest, pb.LeaseKeepAliveResponse]{
			open: func(ctx context.Context) (grpc.BidiStreamingClient[pb.LeaseKeepAliveRequest, pb.LeaseKeepAliveResponse], error) {
				return h.client.LeaseKeepAlive(ctx)
			},
			resume: u.resume, receive: u.receive, failed: u.failed,
			mu: &u.mu, wake: make(chan struct{}, 1),
		}
		h.upstreams[c] = u
		go u.stream.run(ctx)
	}
	u.users++
	return u
}

// detach removes a client's stream and its pending requests. It closes the upstream if no other stream uses it.
func (h *renewalHub) detach(u *renewalUpstream, s *renewalStream) {
	u.forget(s)
	h.mu.Lock()
	defer h.mu.Unlock()
	u.users--
	if u.users == 0 {
		u.cancel()
		delete(h.upstreams, u.caller)
	}
}
