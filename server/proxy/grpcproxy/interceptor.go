package grpcproxy

import (
	"context"
	"log/slog"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
)

// interceptor counts and logs each call, and adds the caller's metadata to the context for requests to members.
type interceptor struct {
	metrics  *metrics
	stopping context.Context // canceled when the proxy stops, which ends all streams
	log      *slog.Logger    // nil if calls are not logged
}

func (f *interceptor) unary(ctx context.Context, req any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
	began := time.Now()
	c := f.metrics.begin(info.FullMethod)
	c.received()
	resp, err := handler(outgoingContext(ctx), req)
	if err == nil {
		c.sent()
	}
	c.end(err)
	f.report(ctx, info.FullMethod, began, err)
	return resp, err
}

func (f *interceptor) stream(srv any, ss grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
	began := time.Now()
	c := f.metrics.begin(info.FullMethod)
	ctx, cancel := context.WithCancel(outgoingContext(ss.Context()))
	defer cancel()
	defer context.AfterFunc(f.stopping, cancel)()
	err := handler(srv, &countedStream{&outgoingStream{ss, ctx}, c})
	if err != nil && f.stopping.Err() != nil {
		err = errStopping
	}
	c.end(err)
	f.report(ss.Context(), info.FullMethod, began, err)
	return err
}

// report logs the method and the result of a call. It omits the messages, which may contain a password.
func (f *interceptor) report(ctx context.Context, method string, began time.Time, err error) {
	if f.log == nil {
		return
	}
	remote := ""
	if p, ok := peer.FromContext(ctx); ok {
		remote = p.Addr.String()
	}
	fields := []any{"method", method, "remote", remote, "took", time.Since(began), "code", status.Code(err).String()}
	if err != nil {
		fields = append(fields, "error", err.Error())
	}
	f.log.Info("finished call", fields...)
}

// outgoingStream wraps a client's stream so that Context returns the context for requests to members.
type outgoingStream struct {
	grpc.ServerStream
	ctx context.Context
}

func (s *outgoingStream) Context() context.Context { return s.ctx }
