package api

import (
	"context"
	"time"

	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/holdfast-db/holdfast/server/internal/condition"
)

// renewalGrace is how long a keep-alive stream is still served during a drain. Many clients open a
// stream for a single renewal, and don't repeat it.
const renewalGrace = 250 * time.Millisecond

// healthServer is gRPC's health service, with watches that don't delay a drain.
type healthServer struct {
	*health.Server
	service *Service
}

func (h healthServer) Watch(r *healthpb.HealthCheckRequest, stream healthpb.Health_WatchServer) error {
	ctx, cancel := context.WithCancelCause(stream.Context())
	defer cancel(nil)
	go func() {
		select {
		case <-h.service.backend.Draining():
			cancel(condition.Draining.WatchErr())
		case <-ctx.Done():
		}
	}()
	err := h.Server.Watch(r, healthStream{stream, ctx})
	if ctx.Err() == nil {
		return err
	}
	return streamEnd(ctx)
}

type healthStream struct {
	healthpb.Health_WatchServer
	ctx context.Context
}

func (s healthStream) Context() context.Context { return s.ctx }
