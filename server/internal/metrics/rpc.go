package metrics

import (
	"context"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/internal/stopwatch"
)

// Method has the counters of one method. They are looked up once, so that a
// request costs only one map lookup and a few atomic additions.
type Method struct {
	started, received, sent prometheus.Counter
	handled                 [codes.Unauthenticated + 1]prometheus.Counter
	operation               prometheus.Counter     // nil: the operation has no counter
	handling                prometheus.Observer    // seconds to the last answer
	operationTime           prometheus.Observer    // nil: the operation has no histogram
	inflight                prometheus.Gauge       // nil: the method has no such gauge
	refusals                *prometheus.CounterVec // by promotionReason; nil for other methods
	sendFailed, recvFailed  prometheus.Counter     // nil: the method isn't in streamAPIs
	openEnded               bool
}

// Services lists the services of a gRPC server.
type Services interface {
	GetServiceInfo() map[string]grpc.ServiceInfo
}

// Register registers the counters of all methods of the server.
func (m *Metrics) Register(s Services) {
	labels := []string{"grpc_type", "grpc_service", "grpc_method"}
	started := m.counters("grpc_server_started_total", "Total number of RPCs started on the server.", labels...)
	received := m.counters("grpc_server_msg_received_total", "Total number of RPC stream messages received on the server.", labels...)
	sent := m.counters("grpc_server_msg_sent_total", "Total number of gRPC stream messages sent by the server.", labels...)
	handled := m.counters("grpc_server_handled_total", "Total number of RPCs completed on the server, regardless of success or failure.",
		append(labels, "grpc_code")...)
	handling := m.histograms("grpc_server_handling_seconds",
		"Histogram of response latency (seconds) of gRPC that had been application-level handled by the server.", prometheus.DefBuckets, labels...)
	waiting := m.histograms("holdfast_grpc_waiting_seconds",
		"Duration of unary calls that wait for a lock, an election or a password hash.", prometheus.DefBuckets, labels...)
	for service, info := range s.GetServiceInfo() {
		for _, method := range info.Methods {
			values := []string{rpcType(method), service, method.Name}
			r := &Method{
				started: started.WithLabelValues(values...), received: received.WithLabelValues(values...),
				sent: sent.WithLabelValues(values...), operation: m.operations["/"+service+"/"+method.Name],
				handling: handling.WithLabelValues(values...), openEnded: openEnded[method.Name],
			}
			if slowByDesign[method.Name] {
				r.handling = waiting.WithLabelValues(values...)
			}
			m.addOwnMetrics(r, method.Name)
			for code := range r.handled {
				r.handled[code] = handled.WithLabelValues(append(values, codes.Code(code).String())...)
			}
			m.rpcs["/"+service+"/"+method.Name] = r
		}
	}
}

// addOwnMetrics adds the metrics that only some methods have.
func (m *Metrics) addOwnMetrics(r *Method, name string) {
	switch name {
	case "Hash":
		r.operationTime = m.times.hash
	case "HashKV":
		r.operationTime = m.times.hashKV
	case "Defragment":
		r.operationTime, r.inflight = m.times.defrag, m.defragging
	case "MemberPromote":
		r.refusals = m.promotionsFailed
	}
	if label, counted := streamAPIs[name]; counted {
		r.sendFailed = m.streamFailures.WithLabelValues("send", label)
		r.recvFailed = m.streamFailures.WithLabelValues("receive", label)
	}
}

func rpcType(m grpc.MethodInfo) string {
	switch {
	case m.IsClientStream && m.IsServerStream:
		return "bidi_stream"
	case m.IsServerStream:
		return "server_stream"
	case m.IsClientStream:
		return "client_stream"
	default:
		return "unary"
	}
}

// done counts the end of a request.
func (r *Method) done(ctx context.Context, err error, took time.Duration) codes.Code {
	r.handling.Observe(took.Seconds())
	if r.operationTime != nil && err == nil {
		r.operationTime.Observe(took.Seconds())
	}
	code := r.countedCode(ctx, err)
	r.handled[code].Inc()
	if r.refusals != nil && err != nil {
		r.refusals.WithLabelValues(promotionReason(err, code)).Inc()
	}
	return code
}

// Method returns the counters of a method.
func (m *Metrics) Method(path string) *Method { return m.rpcs[path] }

// Client counts the unary requests of all clients with the same API version.
type Client struct{ requests prometheus.Counter }

// Client returns the counter for a request's client. The result depends only on the request's metadata.
func (m *Metrics) Client(ctx context.Context) Client {
	return Client{m.clientVersions.counter(ctx, "unary")}
}

// Began counts a unary request that has come.
func (r *Method) Began(client Client) {
	r.started.Inc()
	r.received.Inc()
	client.requests.Inc()
	if r.inflight != nil {
		r.inflight.Inc()
	}
}

// Ended counts the end of a unary request, and returns the code under which the request was counted.
func (r *Method) Ended(ctx context.Context, err error, took time.Duration) codes.Code {
	if r.inflight != nil {
		r.inflight.Dec()
	}
	if err == nil {
		r.sent.Inc()
		if r.operation != nil {
			r.operation.Inc()
		}
	}
	return r.done(ctx, err, took)
}

// Stream counts streams and their messages around the next interceptor.
func (m *Metrics) Stream(next grpc.StreamServerInterceptor) grpc.StreamServerInterceptor {
	return func(srv any, ss grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
		r := m.rpcs[info.FullMethod]
		began := stopwatch.Start()
		r.started.Inc()
		m.clientVersions.counter(ss.Context(), "stream").Inc()
		watch := strings.HasSuffix(info.FullMethod, "Watch/Watch")
		if watch {
			m.watchStreams.Inc()
			defer m.watchStreams.Dec()
		}
		err := next(srv, &countedStream{ServerStream: ss, rpc: r, events: m.eventsSent}, info, handler)
		r.done(ss.Context(), err, began.Elapsed())
		return err
	}
}

// countedStream counts messages.
type countedStream struct {
	grpc.ServerStream
	rpc    *Method
	events prometheus.Counter
}

func (s *countedStream) SendMsg(m any) error {
	err := s.ServerStream.SendMsg(m)
	if err != nil {
		countStreamFailure(s.Context(), s.rpc.sendFailed, err)
		return err
	}
	s.rpc.sent.Inc()
	if watch, ok := m.(*api.WatchMessage); ok {
		s.events.Add(float64(watch.Events()))
	}
	return nil
}

func (s *countedStream) RecvMsg(m any) error {
	err := s.ServerStream.RecvMsg(m)
	if err != nil {
		countStreamFailure(s.Context(), s.rpc.recvFailed, err)
		return err
	}
	s.rpc.received.Inc()
	return nil
}
