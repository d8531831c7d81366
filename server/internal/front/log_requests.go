package front

import (
	"fmt"
	"log/slog"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/internal/member/diagnosis"
	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/internal/budget"
	"github.com/holdfast-db/holdfast/server/internal/logging"
)

// requestStats holds the fields of a request's log line. A count or size is -1 if it does not apply to the request
// type. content never includes stored values.
type requestStats struct {
	requests, requestBytes, responses, responseBytes int64
	content                                          string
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
		if !f.logFailedLogin(&o.trace, o.request, end.err) {
			o.logFailure(end)
		}
	}
	if f.log.Enabled(&o.trace, slog.LevelDebug) {
		f.log.Debug("request stats", o.fields(end)...)
	} else if end.slow {
		o.logSlow(end)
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

func (o *observed) logSlow(end *outcome) {
	ok, leftOut, first := o.front.slow.Take(time.Now(), linesMax)
	if !ok {
		return
	}
	if leftOut > 0 {
		o.front.log.Warn("some slow requests were not logged because of rate limiting", "left out", leftOut, "since", first)
	}
	o.front.log.Warn("request stats", o.fields(end)...)
}

// logFailure logs the first failure of its kind at once, and repetitions ever more rarely. An error that applications
// meet in normal operation, such as a compacted revision, is no warning.
func (o *observed) logFailure(end *outcome) {
	code, level := status.Code(end.err), slog.LevelWarn
	times, due := o.front.failures.Due(o.account.Host+" "+o.account.User+o.path+code.String(), time.Now())
	if !due {
		return
	}
	switch code {
	case codes.NotFound, codes.OutOfRange, codes.FailedPrecondition, codes.Unauthenticated:
		level = slog.LevelInfo
	}
	if ok, _, _ := o.front.failed.Take(time.Now(), linesMax); ok {
		o.front.log.Log(o.trace.Context, level, "request failed", o.fields(end, "times", times)...)
	}
}

// contentBytesMax limits the content of a request in a line. A transaction's keys can fill a whole request.
const contentBytesMax = 4 << 10

// fields returns etcd's fields of a line, and the member's own. The content is the last field, because the support command of
// earlier releases cuts a line there.
func (o *observed) fields(end *outcome, more ...any) []any {
	client, t, s := o.account.Identity, end.times, statsOf(o.request, end.response)
	remote := client.Host
	if conn := budget.ConnOf(&o.trace); conn != nil && conn.Remote != nil {
		remote = conn.Remote.String()
	}
	if len(s.content) > contentBytesMax {
		s.content = s.content[:contentBytesMax] + "…"
	}
	fields := append([]any{"start time", time.Now().Add(-o.trace.Began.Elapsed()), "time spent", t.Spent(), "remote", remote, "response type", o.path,
		"request count", s.requests, "request size", s.requestBytes, "response count", s.responses, "response size", s.responseBytes,
		"user", logging.Text(client.User), "library", client.Library,
		"queue", t.Queue, "quorum", t.Quorum, "disk", t.Disk, "apply", t.Apply, "response", t.Response, "reader", t.Reader}, more...)
	if end.err != nil {
		fields = append(fields, "error", errorText(end.err))
	}
	return append(fields, "request content", s.content)
}

func statsOf(request, response any) requestStats {
	bytes := bytesOf(response)
	if held, ok := response.(*api.Response); ok {
		response = held.Message
	}
	switch r := request.(type) {
	case *pb.RangeRequest:
		answer, _ := response.(*pb.RangeResponse)
		return requestStats{0, bytesOf(r), answer.GetCount(), bytes, r.String()}
	case *pb.PutRequest:
		return requestStats{1, bytesOf(r), 0, bytes, pb.NewLoggablePutRequest(r).String()}
	case *pb.DeleteRangeRequest:
		answer, _ := response.(*pb.DeleteRangeResponse)
		return requestStats{0, bytesOf(r), answer.GetDeleted(), bytes, r.String()}
	case *pb.TxnRequest:
		answer, _ := response.(*pb.TxnResponse)
		return txnStats(r, answer.GetSucceeded(), bytes)
	}
	s := requestStats{-1, -1, -1, -1, ""}
	if key, _ := keyOf(request); key != nil {
		s.content = fmt.Sprintf("key:%q", key[:min(len(key), contentBytesMax)])
	}
	return s
}

// txnStats counts the operations of the branch that ran.
func txnStats(r *pb.TxnRequest, succeeded bool, responseBytes int64) requestStats {
	ops := r.GetFailure()
	if succeeded {
		ops = r.GetSuccess()
	}
	s := requestStats{requests: int64(len(ops)), responseBytes: responseBytes, content: pb.NewLoggableTxnRequest(r).String()}
	for _, op := range ops {
		s.requestBytes += bytesOf(op)
	}
	return s
}
