package front

import (
	"cmp"
	"context"
	"net"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-db/holdfast/internal/health/diagnosis"
	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/internal/activity"
	"github.com/holdfast-db/holdfast/server/internal/budget"
	"github.com/holdfast-db/holdfast/server/internal/logging"
	"github.com/holdfast-db/holdfast/server/internal/metrics"
	"github.com/holdfast-db/holdfast/server/internal/stopwatch"
)

// observed is a request on its way into the metrics, its client's account and the log.
type observed struct {
	trace        activity.Trace
	front        *Front
	path         string
	counts       *metrics.Method
	account      *activity.Account // nil until it is known
	request      any
	requestBytes int64
}

// observeUnary observes unary requests around the next interceptor. A request ends when its response is encoded.
func (f *Front) observeUnary(next grpc.UnaryServerInterceptor) grpc.UnaryServerInterceptor {
	return func(ctx context.Context, request any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
		o := &observed{front: f, path: info.FullMethod, counts: f.metrics.Method(info.FullMethod), request: request, requestBytes: bytesOf(request)}
		o.trace.Context, o.trace.Began = ctx, stopwatch.Start()
		if direct := activity.TraceOf(ctx); direct != nil { // the fast path has given up after asking the cluster
			o.trace.Continue(direct)
		} else {
			o.counts.Began(f.metrics.Client(ctx))
		}
		response, err := next(&o.trace, request, info, handler)
		if held, ok := response.(*api.Response); ok {
			if _, encode := held.Pieces(); encode != nil {
				return observedPieces{o, held}, nil
			}
			if w, ok := ctx.Value(jsonWriterKey{}).(*jsonWriter); ok {
				w.request, w.response, w.encoding = o, held, stopwatch.Start()
				return response, nil
			}
		}
		o.end(response, err)
		return response, err
	}
}

// end records the outcome of a unary request.
func (o *observed) end(response any, err error) {
	f, times := o.front, o.trace.Times()
	code := o.counts.Ended(&o.trace, err, times.Spent())
	if times.Reader > 0 {
		f.metrics.ReaderSeconds.Add(times.Reader.Seconds())
	}
	counts := diagnosis.Counts{Requests: 1, BytesIn: float64(o.requestBytes), Work: o.trace.Get(activity.Work).Seconds(), Wait: times.Queue.Seconds()}
	if o.counts.OpenEnded() { // the request has waited for a lock
		times.Queue, times.Response = times.Queue+times.Response, 0
	}
	slow := times.Spent()+times.Reader > f.set.WarningUnary
	// A client's own timeout often arrives as a cancellation.
	failed := err != nil && (code != codes.Canceled || slow && !o.counts.OpenEnded())
	if failed {
		counts.Errors = 1
	} else if err == nil {
		counts.BytesOut = float64(bytesOf(response))
		if o.path == pb.Lease_LeaseGrant_FullMethodName {
			counts.Granted = 1
		}
	}
	o.count(&counts)
	o.report(&outcome{response: response, err: err, times: times, slow: slow, failed: failed})
}

// count adds to the client's account, and to the busiest keys if top is running.
func (o *observed) count(counts *diagnosis.Counts) {
	if o.account == nil {
		o.account = o.front.accountOf(&o.trace, o.user())
	}
	o.account.Add(o.method(), counts)
	if registry := o.front.activity; registry.Observed() {
		if key, isRange := keyOf(o.request); key != nil {
			registry.AddKey(key, &diagnosis.BusyKey{IsPrefix: isRange, Method: o.method(), Client: o.account.Identity,
				Requests: counts.Requests, Bytes: counts.BytesIn + counts.BytesOut, Work: counts.Work})
		}
	}
}

func (o *observed) method() string { return o.path[strings.LastIndexByte(o.path, '/')+1:] }

// user returns the request's user. It is called late, because a member may learn of a new token while it authorizes the
// request. A login counts for the user that it names, if that user exists: an unknown name may be a misplaced password.
func (o *observed) user() string {
	var names []string
	if login, ok := o.request.(*pb.AuthenticateRequest); ok {
		names = []string{login.Name}
	} else if diagnoses(o.path) {
		names = metadata.ValueFromIncomingContext(&o.trace, diagnosis.UserField)
	}
	if len(names) == 0 {
		return o.front.guard.UserOf(&o.trace)
	}
	if users := o.front.member.Auth(); users.Enabled() && users.User(names[0]) != nil {
		return names[0]
	}
	return ""
}

func diagnoses(path string) bool { return strings.HasPrefix(path, "/"+diagnosis.Service) }

// accountOf returns the account of a user on a request's connection.
func (f *Front) accountOf(ctx context.Context, user string) *activity.Account {
	conn := cmp.Or(budget.ConnOf(ctx), &f.unknown)
	return conn.Accounts.Account(f.activity, user[:min(len(user), diagnosis.KeyBytesMax)], func() diagnosis.Identity {
		id := diagnosis.Identity{Host: "local"} // a Unix socket
		if remote, ok := conn.Remote.(*net.TCPAddr); ok {
			id.Host, id.Port, _ = net.SplitHostPort(remote.String())
		}
		for _, field := range []string{"user-agent", "grpcgateway-user-agent"} {
			if agents := metadata.ValueFromIncomingContext(ctx, field); len(agents) > 0 {
				id.Library = logging.Text(agents[0])
			}
		}
		return id
	})
}

// bytesOf returns the size of a message's encoding.
func bytesOf(message any) int64 {
	if size, ok := (api.Codec{}).Size(message); ok {
		return int64(size)
	}
	switch m := message.(type) {
	case *api.Response:
		return m.Bytes()
	case *api.WatchMessage:
		return int64(m.Size())
	case proto.Message:
		return int64(proto.Size(m))
	}
	return 0
}

// keyOf returns the key of a request, or nil. A transaction has the key of its first range, or else its first key.
func keyOf(request any) (key []byte, isRange bool) {
	switch r := request.(type) {
	case interface {
		GetKey() []byte
		GetRangeEnd() []byte
	}:
		return r.GetKey(), len(r.GetRangeEnd()) > 0
	case interface{ GetKey() []byte }:
		return r.GetKey(), false
	case interface{ GetName() []byte }: // of a lock or an election
		return r.GetName(), false
	case *pb.TxnRequest:
		consider := func(parts ...any) {
			for _, part := range parts {
				if k, ranges := keyOf(part); key == nil || ranges && !isRange {
					key, isRange = k, ranges
				}
			}
		}
		for _, c := range r.GetCompare() {
			consider(c)
		}
		for _, ops := range [][]*pb.RequestOp{r.GetSuccess(), r.GetFailure()} {
			for _, op := range ops {
				consider(op.GetRequestRange(), op.GetRequestPut(), op.GetRequestDeleteRange(), op.GetRequestTxn())
			}
		}
	}
	return key, isRange
}
