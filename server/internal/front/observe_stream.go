package front

import (
	"context"
	"sync"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/internal/health/diagnosis"
	"github.com/holdfast-db/holdfast/server/internal/activity"
	"github.com/holdfast-db/holdfast/server/internal/stopwatch"
)

// observeStream accounts for the messages of streams, and reports their failures, around the next interceptor.
func (f *Front) observeStream(next grpc.StreamServerInterceptor) grpc.StreamServerInterceptor {
	return func(srv any, ss grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
		s := &observedStream{ServerStream: ss, observed: observed{front: f, path: info.FullMethod}, oneRequest: !info.IsClientStream}
		s.trace.Context = ss.Context()
		if s.path == pb.Watch_Watch_FullMethodName {
			s.trace.Watches = &activity.Watches{Registry: f.activity, Failed: func(key []byte, err error) { s.fail(&pb.WatchCreateRequest{Key: key}, err) }}
		}
		err := next(srv, s, info, handler)
		if err != nil && ss.Context().Err() == nil && status.Code(err) != codes.Canceled && !f.draining() {
			s.requests.CompareAndSwap(0, 1) // a stream may be refused before its first request
			s.fail(s.request, err)
		} else if s.requests.Load() > 0 && !diagnoses(s.path) {
			s.flush(diagnosis.Counts{})
		}
		s.open.Do(func() {}) // the stream's receiver may outlive the handler, and must not show the watches afterwards
		if s.hide != nil {
			s.hide()
		}
		return err
	}
}

func (f *Front) draining() bool {
	select {
	case <-f.member.Draining():
		return true
	default:
		return false
	}
}

// observedStream counts requests when their responses are sent, because the user may be unknown until then.
type observedStream struct {
	grpc.ServerStream
	observed
	oneRequest        bool
	requests, bytesIn atomic.Int64 // since the last flush

	open sync.Once // sets account and hide
	hide func()    // see activity.Account.Show
}

// Context implements grpc.ServerStream.
func (s *observedStream) Context() context.Context { return &s.trace }

// RecvMsg implements grpc.ServerStream.
func (s *observedStream) RecvMsg(m any) error {
	err := s.ServerStream.RecvMsg(m)
	if err == nil {
		if s.oneRequest {
			s.request = m
		}
		s.requests.Add(1)
		s.bytesIn.Add(bytesOf(m))
	}
	return err
}

// SendMsg implements grpc.ServerStream. The calls of top and du aren't counted, so that top doesn't show itself.
func (s *observedStream) SendMsg(m any) error {
	counts := diagnosis.Counts{BytesOut: float64(bytesOf(m))}
	if renewal, ok := m.(*pb.LeaseKeepAliveResponse); ok && renewal.TTL > 0 {
		counts.Renewed = 1
	} else if ok {
		s.fail(nil, rpctypes.ErrGRPCLeaseNotFound)
	}
	if !diagnoses(s.path) {
		s.flush(counts)
	}
	return s.ServerStream.SendMsg(m)
}

func (s *observedStream) flush(counts diagnosis.Counts) {
	s.open.Do(func() {
		s.account = s.front.accountOf(&s.trace, s.user())
		if s.trace.Watches != nil {
			s.hide = s.account.Show(s.trace.Watches)
		}
	})
	if s.requests.Load() > 0 {
		counts.Requests, counts.BytesIn = float64(s.requests.Swap(0)), float64(s.bytesIn.Swap(0))
	}
	if s.trace.Get(activity.Work) > 0 {
		counts.Work = s.trace.Take(activity.Work).Seconds()
	}
	s.count(&counts)
}

// fail reports the failure of a request or of the whole stream. Streams have no times.
func (s *observedStream) fail(request any, err error) {
	s.flush(diagnosis.Counts{Errors: 1})
	o := &observed{front: s.front, path: s.path, account: s.account, request: request}
	o.trace.Context, o.trace.Began = s.trace.Context, stopwatch.Start()
	o.report(&outcome{err: err, failed: true})
}
