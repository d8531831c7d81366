package front

import (
	"context"
	"log/slog"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/peer"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-db/holdfast/server/api"
)

// requestStats holds the fields of a request's log line. A count or size is -1 if it does not apply to the request
// type. content never includes stored values.
type requestStats struct {
	requests, requestBytes, responses, responseBytes int64
	content                                          string
}

// logUnary logs requests that take longer than
// --warning-unary-request-duration, and at level debug all requests, with
// etcd's text and fields.
func (f *Front) logUnary(next grpc.UnaryServerInterceptor) grpc.UnaryServerInterceptor {
	limit := f.set.WarningUnary
	return func(ctx context.Context, request any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
		began := time.Now()
		response, err := next(ctx, request, info, handler)
		took := time.Since(began)
		f.logFailedLogin(ctx, request, err)
		switch {
		case f.log.Enabled(ctx, slog.LevelDebug):
			f.logRequest(ctx, slog.LevelDebug, began, took, info.FullMethod, request, response)
		case took > limit:
			f.logSlow(ctx, began, took, info.FullMethod, request, response)
		}
		return response, err
	}
}

// slowLinesMax limits the slow requests that are logged per second. An overloaded member has thousands, and logging
// them would cost more than serving them.
const slowLinesMax = 10

// logSlow logs a slow request, subject to slowLinesMax.
func (f *Front) logSlow(ctx context.Context, began time.Time, took time.Duration, method string, request, response any) {
	ok, leftOut, first := f.slow.Take(time.Now(), slowLinesMax)
	if !ok {
		return
	}
	if leftOut > 0 {
		f.log.Warn("some slow requests were not logged because of rate limiting", "left out", leftOut, "since", first)
	}
	f.logRequest(ctx, slog.LevelWarn, began, took, method, request, response)
}

func (f *Front) logRequest(ctx context.Context, level slog.Level, began time.Time, took time.Duration, method string, request, response any) {
	remote := "No remote client info."
	if p, ok := peer.FromContext(ctx); ok {
		remote = p.Addr.String()
	}
	s := statsOf(request, response)
	f.log.Log(ctx, level, "request stats", "start time", began, "time spent", took, "remote", remote, "response type", method,
		"request count", s.requests, "request size", s.requestBytes, "response count", s.responses, "response size", s.responseBytes,
		"request content", s.content)
}

func statsOf(request, response any) requestStats {
	held, _ := response.(*api.Response)
	if held != nil {
		response = held.Message
	}
	switch r := request.(type) {
	case *pb.RangeRequest:
		answer, _ := response.(*pb.RangeResponse)
		bytes := bytesOf(answer)
		if held != nil {
			bytes = held.Bytes()
		}
		return requestStats{0, bytesOf(r), answer.GetCount(), bytes, r.String()}
	case *pb.PutRequest:
		answer, _ := response.(*pb.PutResponse)
		return requestStats{1, bytesOf(r), 0, bytesOf(answer), pb.NewLoggablePutRequest(r).String()}
	case *pb.DeleteRangeRequest:
		answer, _ := response.(*pb.DeleteRangeResponse)
		return requestStats{0, bytesOf(r), answer.GetDeleted(), bytesOf(answer), r.String()}
	case *pb.TxnRequest:
		answer, _ := response.(*pb.TxnResponse)
		return txnStats(r, answer)
	}
	return requestStats{-1, -1, -1, -1, ""}
}

// txnStats counts the operations of the branch that ran.
func txnStats(r *pb.TxnRequest, answer *pb.TxnResponse) requestStats {
	ops := r.GetFailure()
	if answer.GetSucceeded() {
		ops = r.GetSuccess()
	}
	s := requestStats{requests: int64(len(ops)), responseBytes: bytesOf(answer), content: pb.NewLoggableTxnRequest(r).String()}
	for _, op := range ops {
		s.requestBytes += bytesOf(op)
	}
	return s
}

func bytesOf(m proto.Message) int64 { return int64(proto.Size(m)) }
