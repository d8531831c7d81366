package front

import (
	"context"
	"log/slog"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/internal/activity"
	"github.com/holdfast-db/holdfast/server/internal/detour"
	"github.com/holdfast-db/holdfast/server/internal/metrics"
	"github.com/holdfast-db/holdfast/server/internal/rpc"
	"github.com/holdfast-db/holdfast/server/internal/stopwatch"
)

// serveDirectly registers the fast path for KV requests, which needs no goroutine per request. The
// fast path bypasses the unary interceptor and records the metrics itself. With a request limit,
// tracing or debug logging, and on a detour, requests take the ordinary path through the interceptor.
func (f *Front) serveDirectly(s *rpc.Server, svc *api.Service) {
	f.member.OnResponses(s.FinishReady) // also needed for lease keep-alives
	s.Flush = f.member.Flush
	if f.tracer != nil || f.member.Limits().RequestsMax > 0 {
		return
	}
	for method, newRequest := range map[string]func() proto.Message{
		pb.KV_Range_FullMethodName:       func() proto.Message { return new(pb.RangeRequest) },
		pb.KV_Put_FullMethodName:         func() proto.Message { return new(pb.PutRequest) },
		pb.KV_DeleteRange_FullMethodName: func() proto.Message { return new(pb.DeleteRangeRequest) },
		pb.KV_Txn_FullMethodName:         func() proto.Message { return new(pb.TxnRequest) },
	} {
		m := &directMethod{front: f, service: svc, path: method, counts: f.metrics.Method(method)}
		m.requests.New = func() any {
			r := &directRequest{method: m, request: newRequest()}
			r.observed = observed{front: f, path: method, counts: m.counts, request: r.request}
			r.onReady, r.onReserved = r.ready, r.answer
			return r
		}
		s.Direct(method, m.begin)
	}
}

// directMethod is a gRPC method that has a fast path.
type directMethod struct {
	front    *Front
	service  *api.Service
	path     string
	counts   *metrics.Method
	requests sync.Pool // of *directRequest
}

// begin implements rpc.Begin.
func (m *directMethod) begin(call rpc.DirectCall) bool {
	ctx, memo := call.Context(), call.Memo()
	if *memo == nil && api.KnownClient(ctx) && !detour.Carries(ctx) {
		*memo = &directClient{version: m.front.metrics.Client(ctx)}
	}
	client, known := (*memo).(*directClient)
	if !known || m.front.log.Enabled(ctx, slog.LevelDebug) {
		return false
	}
	r := m.requests.Get().(*directRequest)
	r.call, r.observed.trace = call, activity.Trace{Context: ctx, Began: stopwatch.Start(), Call: call}
	r.observed.account, r.observed.requestBytes = client.accountAt(ctx, m.front), int64(len(call.Message()))
	if api.DecodeShared(call.Message(), r.request) != nil || !m.service.Begin(&r.observed.trace, r.request, &r.outcome, r.onReady) {
		r.recycle()
		return false
	}
	m.counts.Began(client.version) // r and call may already belong to another request
	return true
}

// directClient caches the values that are derived from the metadata of a connection's requests.
type directClient struct {
	version metrics.Client
	account *activity.Account
	// looked is true once account has been looked up, and authOn is the state of authentication at that time.
	looked, authOn bool
}

// accountAt returns the client's account, or nil if the member didn't know the user at the first request.
func (c *directClient) accountAt(ctx context.Context, f *Front) *activity.Account {
	if authOn := f.member.Auth().Enabled(); !c.looked || authOn != c.authOn {
		c.account, c.looked, c.authOn = nil, true, authOn
		if user := f.guard.UserOf(ctx); authOn == (user != "") {
			c.account = f.accountOf(ctx, user)
		}
	}
	return c.account
}

// directRequest is a request on the fast path. It has one owner at a time, which passes it on with its last access:
//
//	begin ─▶ the member ─▶ ready ─▶ the connection ─▶ Finish ─▶ Responses.Reserve ─▶ answer
//
// Cancellation, a deadline or a closed connection skips none of the steps up to Finish. The member therefore never
// completes a request that has been recycled.
type directRequest struct {
	method   *directMethod
	call     rpc.DirectCall
	observed observed
	request  proto.Message // points into call.Message
	// The method values ready and answer, cached because creating a method value allocates.
	onReady    func()
	onReserved func(any, error)
	outcome    api.Outcome
}

func (r *directRequest) recycle() {
	r.call, r.observed.account = nil, nil
	r.observed.trace.Context, r.observed.trace.Call = nil, nil
	proto.Reset(r.request)
	r.outcome.Reset()
	r.method.requests.Put(r)
}

func (r *directRequest) ready() { r.call.Ready(r) }

// Finish implements rpc.Finisher.
func (r *directRequest) Finish() {
	if err := r.call.Left(); err != nil {
		r.answer(nil, err)
		return
	}
	response, decided, err := r.outcome.Response()
	switch {
	case !decided:
		trace := &activity.Trace{Context: r.call.Context()} // r's own trace is recycled
		trace.Continue(&r.observed.trace)
		r.call.Handle(trace)
		r.recycle()
	case err != nil:
		r.answer(nil, err)
	default:
		r.method.front.responses.Reserve(&r.observed.trace, response, r.onReserved)
	}
}

func (r *directRequest) answer(response any, err error) {
	if err != nil {
		err = retryable(r.call.Context(), r.method.path, err)
	}
	r.observed.end(response, err)
	r.call.Answer(response, err)
	r.recycle()
}
