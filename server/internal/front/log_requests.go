package front

import (
	"errors"
	"fmt"
	"log/slog"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/internal/health/diagnosis"
	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/internal/budget"
	"github.com/holdfast-db/holdfast/server/internal/logging"
)

// requestStats holds the fields of a request's log line. A count or size is -1 if it does not apply to the request
// type.
type requestStats struct {
	requests, requestBytes, responses, responseBytes int64
}

// outcome is the end of an observed request.
type outcome struct {
	response     any
	err          error
	times        diagnosis.Times
	slow, failed bool
}

// linesMax limits the slow requests that are logged per second, and likewise the failed requests. An overloaded member
// has thousands, and logging them would cost more than serving them.
const linesMax = 10

// report logs a request that has failed or has taken longer than --warning-unary-request-duration, and keeps the request
// for top. At level debug, it logs every request.
func (o *observed) report(end *outcome) {
	f := o.front
	if end.slow {
		f.activity.Slow.Add(o.describe(end))
	}
	if end.failed {
		f.activity.Failed.Add(o.describe(end))
		if errors.Is(end.err, rpctypes.ErrGRPCAuthFailed) {
			f.logFailedLogin(&o.trace, o.user())
		} else {
			o.logFailure(end)
		}
	}
	if f.log.Enabled(&o.trace, slog.LevelDebug) {
		f.log.Debug("request stats", o.fields(end)...)
	} else if end.slow && f.admits(&f.slow) {
		f.log.Warn("request stats", o.fields(end)...)
	}
}

func (o *observed) describe(end *outcome) diagnosis.Request {
	key, _ := keyOf(o.request)
	return diagnosis.Request{Member: o.front.set.Name, Client: o.account.Identity, Method: o.method(), Key: diagnosis.KeyOf(key),
		Error: errorText(end.err), Times: end.times}
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return logging.Text(status.Convert(err).Message())
}

// admits reports whether a rate allows another line, and then logs how many lines the rate has left out.
func (f *Front) admits(rate *logging.Rate) bool {
	ok, leftOut, first := rate.Take(time.Now(), linesMax)
	if leftOut > 0 && rate == &f.slow {
		f.log.Warn("some slow requests were not logged because of rate limiting", "left out", leftOut, "since", first)
	} else if leftOut > 0 {
		f.log.Warn("some failed requests were not logged because of rate limiting", "left out", leftOut, "since", first)
	}
	return ok
}

// logFailure logs the first failure of its kind at once, and repetitions ever more rarely. An error that applications
// meet in normal operation, such as a compacted revision, is no warning.
func (o *observed) logFailure(end *outcome) {
	code, level := status.Code(end.err), slog.LevelWarn
	times, due := o.front.failures.Due(o.account.Host+" "+o.account.User+o.path+code.String(), time.Now())
	if !due && times > 0 { // 0 means that there are too many kinds to remember
		return
	}
	switch code {
	case codes.NotFound, codes.OutOfRange, codes.FailedPrecondition, codes.Unauthenticated:
		level = slog.LevelInfo
	}
	if o.front.admits(&o.front.failed) {
		o.front.log.Log(o.trace.Context, level, "request failed", o.fields(end, "times", max(times, 1))...)
	}
}

// fields returns etcd's fields of a line, and the member's own. The content is the last field.
func (o *observed) fields(end *outcome, more ...any) []any {
	client, t, s := o.account.Identity, end.times, statsOf(o.request, end.response)
	remote := client.Host
	if conn := budget.ConnOf(&o.trace); conn != nil && conn.Remote != nil {
		remote = conn.Remote.String()
	}
	fields := append([]any{"start time", time.Now().Add(-o.trace.Began.Elapsed()), "time spent", t.Spent(), "remote", remote, "response type", o.path,
		"request count", s.requests, "request size", s.requestBytes, "response count", s.responses, "response size", s.responseBytes,
		"user", logging.Text(client.User), "library", client.Library,
		"queue", t.Queue, "quorum", t.Quorum, "disk", t.Disk, "apply", t.Apply, "response", t.Response, "reader", t.Reader}, more...)
	if end.err != nil {
		fields = append(fields, "error", errorText(end.err))
	}
	return append(fields, "request content", contentOf(o.request))
}

func statsOf(request, response any) requestStats {
	bytes := bytesOf(response)
	if held, ok := response.(*api.Response); ok {
		response = held.Message
	}
	switch r := request.(type) {
	case *pb.RangeRequest:
		answer, _ := response.(*pb.RangeResponse)
		return requestStats{0, bytesOf(r), answer.GetCount(), bytes}
	case *pb.PutRequest:
		return requestStats{1, bytesOf(r), 0, bytes}
	case *pb.DeleteRangeRequest:
		answer, _ := response.(*pb.DeleteRangeResponse)
		return requestStats{0, bytesOf(r), answer.GetDeleted(), bytes}
	case *pb.TxnRequest:
		answer, _ := response.(*pb.TxnResponse)
		return txnStats(r, answer.GetSucceeded(), bytes)
	}
	return requestStats{-1, -1, -1, -1}
}

// contentBytesMax is the size of the largest request that is logged in full. The cost of formatting a transaction is its size
// times its depth, and a refused transaction may have any depth.
const contentBytesMax = 2 << 10

// contentOf describes a request as etcd does, or only by its key. The result never includes a value.
func contentOf(request any) string {
	small := bytesOf(request) <= contentBytesMax
	switch r := request.(type) {
	case *pb.RangeRequest, *pb.DeleteRangeRequest:
		if small {
			return fmt.Sprint(r)
		}
	case *pb.PutRequest:
		if len(r.Key) <= contentBytesMax {
			return pb.NewLoggablePutRequest(r).String()
		}
	case *pb.TxnRequest:
		if small {
			return pb.NewLoggableTxnRequest(r).String()
		}
	}
	if key, _ := keyOf(request); key != nil {
		return fmt.Sprintf("key:%q", key[:min(len(key), contentBytesMax)])
	}
	return ""
}

// txnStats counts the operations of the branch that ran.
func txnStats(r *pb.TxnRequest, succeeded bool, responseBytes int64) requestStats {
	ops := r.GetFailure()
	if succeeded {
		ops = r.GetSuccess()
	}
	s := requestStats{requests: int64(len(ops)), responseBytes: responseBytes}
	for _, op := range ops {
		s.requestBytes += bytesOf(op)
	}
	return s
}
