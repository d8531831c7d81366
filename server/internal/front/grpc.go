package front

import (
	"math"
	"net"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/keepalive"

	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/internal/metrics"
	"github.com/holdfast-db/holdfast/server/internal/rpc"
	"github.com/holdfast-db/holdfast/server/settings"
)

// gRPC buffers. Windows are larger than HTTP/2's 64 KiB, so that a large range
// or a burst of puts needs no extra round trips.
const (
	grpcBufferBytes = 32 << 10
	grpcWindowBytes = 1 << 20
	// grpcWorkers is the number of goroutines that are reused between requests, to avoid growing a new stack each time.
	// While all are busy, each further request gets a new goroutine.
	grpcWorkers = 512
)

// rpcServer is the gRPC server that --rpc-server selects: package rpc or grpc-go.
type rpcServer interface {
	grpc.ServiceRegistrar
	metrics.Services
	GracefulStop()
	Stop()
}

func (f *Front) newRPC(svc *api.Service) (s rpcServer) {
	if f.set.RPCServer == settings.RPCServerGo {
		s = f.newGoServer(grpcWorkers)
		// GracefulStop aborts the calls that came through ServeHTTP, so those have their own server.
		f.webGRPC = f.newGoServer(0)
		f.register(f.webGRPC, svc)
	} else {
		s = f.newOwnServer()
	}
	f.register(s, svc)
	f.metrics.Register(s)
	if own, ok := s.(*rpc.Server); ok {
		f.serveDirectly(own, svc)
	}
	return s
}

func (f *Front) newOwnServer() *rpc.Server {
	c := &f.set.Config
	return rpc.New(rpc.Options{
		Codec: api.NewCodec(), Unary: f.unary(f.guard), Stream: f.stream(f.guard), Stats: f.tracer.StatsHandler(), Log: f.log,
		MessageBytesMax: f.set.MessageBytesMax(), HeaderBytesMax: uint32(f.set.Limits.HeaderBytes), StreamsMax: c.MaxConcurrentStreams,
		Window: grpcWindowBytes, HandshakeTimeout: f.set.HandshakeTimeout(),
		PingMinTime: c.KeepAliveMinTime, PingInterval: pingTime(c.KeepAliveInterval), PingTimeout: pingTime(c.KeepAliveTimeout),
		StallTimeout: f.set.Limits.WriteStall, KeepStalled: f.keepStalled, DropSlow: f.dropSlow,
	})
}

// pingTime raises a positive keepalive interval or timeout to at least one second, as grpc-go does with the interval.
// In a configuration file, a number without a unit means nanoseconds, and no client responds that fast.
func pingTime(d time.Duration) time.Duration {
	if d <= 0 {
		return d
	}
	return max(d, time.Second)
}

// serveHTTP2 serves a connection's gRPC and HTTP requests until the connection closes.
func (f *Front) serveHTTP2(s *rpc.Server, conn net.Conn, e *endpoint) {
	web := f.pages
	if e.only == "grpc" {
		web = nil
	}
	s.Serve(conn, rpc.Client{
		Auth: authInfo(conn), Web: web, FrequentPings: e.allowsFrequentPings() && tlsUnder(conn) != nil, Disconnected: reporter(conn),
	})
}

func (f *Front) newGoServer(workers uint32) *grpc.Server {
	c := &f.set.Config
	return grpc.NewServer(append(f.tracer.Options(),
		grpc.Creds(splitterCredentials{c.KeepAliveInterval, pingTime(c.KeepAliveTimeout)}),
		grpc.ForceServerCodecV2(api.NewCodec()),
		grpc.UnaryInterceptor(f.unary(f.guard)),
		grpc.StreamInterceptor(f.stream(f.guard)),
		grpc.MaxRecvMsgSize(f.set.MessageBytesMax()),
		grpc.MaxSendMsgSize(math.MaxInt32),
		grpc.MaxConcurrentStreams(c.MaxConcurrentStreams),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: f.goPingMinTime(), PermitWithoutStream: true}),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: c.KeepAliveInterval, Timeout: pingTime(c.KeepAliveTimeout)}),
		grpc.ReadBufferSize(grpcBufferBytes),
		grpc.WriteBufferSize(grpcBufferBytes),
		grpc.InitialWindowSize(grpcWindowBytes),
		grpc.InitialConnWindowSize(grpcWindowBytes),
		grpc.NumStreamWorkers(workers),
		grpc.ConnectionTimeout(f.set.HandshakeTimeout()),
		grpc.MaxHeaderListSize(uint32(f.set.Limits.HeaderBytes)),
	)...)
}

// unary returns the interceptors of every unary request, over gRPC or the JSON
// gateway.
func (f *Front) unary(guard *api.Guard) grpc.UnaryServerInterceptor {
	return f.observeUnary(f.receiver.Unary(retryableUnary(f.responses.Unary(f.tracer.Unary(f.detour.Unary(guard.Unary))))))
}

// stream returns the interceptors of every stream.
func (f *Front) stream(guard *api.Guard) grpc.StreamServerInterceptor {
	return f.metrics.Stream(f.observeStream(f.receiver.Stream(retryableStream(f.responses.Stream(f.tracer.Stream(guard.Stream))))))
}
