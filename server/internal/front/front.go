package front

import (
	"cmp"
	"log/slog"
	"net"
	"net/http"
	"sync"

	"google.golang.org/grpc"

	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/internal/activity"
	"github.com/holdfast-db/holdfast/server/internal/budget"
	"github.com/holdfast-db/holdfast/server/internal/condition"
	"github.com/holdfast-db/holdfast/server/internal/detour"
	"github.com/holdfast-db/holdfast/server/internal/logging"
	"github.com/holdfast-db/holdfast/server/internal/metrics"
	"github.com/holdfast-db/holdfast/server/internal/rpc"
	"github.com/holdfast-db/holdfast/server/internal/tracing"
	"github.com/holdfast-db/holdfast/server/settings"
)

// Front serves clients on a member's addresses.
type Front struct {
	set       *settings.Settings
	log       *slog.Logger
	metrics   *metrics.Metrics
	tracer    *tracing.Tracer // nil if tracing is disabled
	member    Member
	responses *api.Responses
	activity  *activity.Registry
	readiness readiness
	detour    *detour.Detour
	receiver  *detour.Receiver // of other members' detours

	addresses *Addresses
	service   *api.Service
	guard     *api.Guard
	grpc      rpcServer
	webGRPC   *grpc.Server // serves gRPC that arrives through net/http; nil unless --rpc-server=grpc-go
	pages     http.Handler // handles all requests other than gRPC
	work      sync.WaitGroup

	webSockets     webSockets
	droppedWatches logging.Repeats
	failedLogins   logging.Repeats
	failures       logging.Repeats
	slow, failed   logging.Rate
	unknown        budget.Conn // stands for the connection of requests that have none
}

// Member is the member that a Front exposes to clients.
type Member interface {
	api.Backend
	condition.Member
	// Flush starts the requests that were submitted on the fast path since the previous call.
	Flush()
	// OnResponses registers a function to be called after each batch of responses.
	OnResponses(func())
	// MemoryExhausted reports whether the process is near its memory limit.
	MemoryExhausted() bool
}

// New returns the servers for a member's addresses.
func New(set *settings.Settings, log *slog.Logger, counts *metrics.Metrics, tracer *tracing.Tracer, member Member, addresses *Addresses,
	writes *detour.Detour) *Front {
	f := &Front{
		set: set, log: log, metrics: counts, tracer: tracer, member: member, addresses: addresses, activity: member.Activity(), detour: writes,
		responses: api.NewResponses(set.ResponseMemory(), set.Limits.ResponseBytes, cmp.Or(set.Seams.ResponseTimeout, set.RequestTimeout())),
	}
	f.activity.Notices = addresses.topNotices
	f.readiness.ready = f.newHealthHandler().ready
	f.receiver = f.newReceiver()
	svc := api.NewService(member)
	f.service, f.guard = svc, api.NewGuard(member)
	f.grpc = f.newRPC(svc)
	f.pages = f.orGRPC(f.webHandler(svc, f.guard))
	return f
}

// ResponseBytes returns the memory that responses hold.
func (f *Front) ResponseBytes() int64 { return f.responses.Held() }

// Discard releases the resources of a Front that was never started.
func (f *Front) Discard() { f.stopGRPC() } // grpc.NewServer has already started goroutines

// Start makes the probes report the member's state. It precedes Serve, because monitoring must also see a member that
// is not ready.
func (f *Front) Start() {
	mux := http.NewServeMux()
	f.handleProbes(mux)
	f.addresses.member.Store(&f.member)
	f.addresses.probes.Store(mux)
	f.work.Go(f.guard.Run)
}

// Serve starts serving clients, including those that are already waiting.
func (f *Front) Serve() {
	f.addresses.splitter.keepPaused = f.keepPaused
	f.addresses.splitter.starvesOthers = f.starvesOthers
	switch s := f.grpc.(type) {
	case *rpc.Server:
		f.addresses.splitter.http2 = func(conn net.Conn, e *endpoint) { f.serveHTTP2(s, conn, e) }
	case *grpc.Server:
		f.work.Go(func() {
			if err := s.Serve(f.addresses.splitter.grpc); err != nil {
				f.log.Warn("gRPC server stopped", "reason", err.Error())
			}
		})
	}
	f.addresses.serveClients(f.pages)
}

// Wait blocks until all of the Front's goroutines have exited.
func (f *Front) Wait() { f.work.Wait() }

// Addrs returns the addresses that clients are served on.
func (f *Front) Addrs() []net.Addr {
	var out []net.Addr
	for _, e := range f.addresses.endpoints {
		out = append(out, e.Addr())
	}
	return out
}

// MonitorAddrs returns the addresses of --listen-metrics-urls.
func (f *Front) MonitorAddrs() (out []string) {
	for _, l := range f.addresses.monitored {
		out = append(out, l.Addr().String())
	}
	return out
}
