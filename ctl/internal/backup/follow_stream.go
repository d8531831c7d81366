package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/holdfast-db/holdfast/ctl/internal/archive"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/member/feed"
)

// baseTimeouts multiplies the timeout during a base snapshot, for which the member may have to walk its whole index.
const baseTimeouts = 6

// feedStream is the follower's end of a stream.
type feedStream struct {
	session *conn.Session
	stream  grpc.ClientStream
	timeout time.Duration
	inBase  bool
	recheck func() // runs after the first response, when the member knows its cluster's current members
}

// feedDialer opens streams. Each stream has its own session, and so the latest TLS files.
// When running ends, the streams stop checking other endpoints, because the backlog needs the remaining time.
func feedDialer(running context.Context, f *conn.Flags, config clientv3.Config) archive.Dial {
	return func(ctx context.Context, endpoint string) (feed.Source, error) {
		if err := f.Recheck(ctx, config, endpoint); err != nil {
			return nil, explainFeedError(err)
		}
		if err := f.Pin.Check(ctx, endpoint); err != nil {
			return nil, err
		}
		config.Endpoints = []string{endpoint}
		return openFeed(ctx, f, config, sync.OnceFunc(func() { f.RecheckAll(running, config) }))
	}
}

// openFeed opens a stream to the only endpoint of config.
func openFeed(ctx context.Context, f *conn.Flags, config clientv3.Config, recheck func()) (_ feed.Source, err error) {
	s := &feedStream{timeout: f.Timeout, recheck: recheck}
	if s.session, err = f.OpenWith(ctx, config); err != nil {
		return nil, explainFeedError(err)
	}
	if err := s.within(s.timeout, func() (err error) {
		s.stream, err = s.session.ActiveConnection().NewStream(s.session.Context, &grpc.StreamDesc{ServerStreams: true, ClientStreams: true},
			feed.FullMethod, grpc.WaitForReady(false), grpc.MaxCallRecvMsgSize(math.MaxInt32))
		return s.session.EndpointCheck.Explain(err)
	}); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// within cancels the stream unless do returns in time.
func (s *feedStream) within(timeout time.Duration, do func() error) error {
	timer := time.AfterFunc(timeout, s.session.EndpointCheck.Stop)
	err := do()
	if !timer.Stop() {
		return fmt.Errorf("no response within %v", timeout)
	}
	return explainFeedError(s.session.Login.Explain(rpctypes.Error(err)))
}

// Next implements feed.Source. The context of the dial cancels the request.
func (s *feedStream) Next(_ context.Context, q feed.Request) (r feed.Response, err error) {
	timeout := s.timeout
	if s.inBase || q.WantBase || q.Restart {
		timeout *= baseTimeouts
	}
	var message wrapperspb.BytesValue
	if err := s.within(timeout, func() error {
		if err := s.stream.SendMsg(wrapperspb.Bytes(feed.AppendFixed(nil, &q))); err != nil && err != io.EOF {
			return err // after io.EOF, RecvMsg returns the reason
		}
		return s.stream.RecvMsg(&message)
	}); err != nil {
		return r, err
	}
	s.recheck()
	r, err = feed.DecodeResponse(message.Value)
	s.inBase = (s.inBase || r.BaseBegins) && !r.BaseEnds
	return r, err
}

func (s *feedStream) Close() { s.session.Close() }

// explainFeedError marks the errors that a retry won't fix.
func explainFeedError(err error) error {
	switch {
	case status.Code(err) == codes.Unimplemented:
		err = errors.New("continuous backup is not supported by this server, which is etcd, a proxy or an older Holdfast: pass the endpoints of current Holdfast members, or omit --follow")
	case errors.Is(err, rpctypes.ErrPermissionDenied), errors.Is(err, rpctypes.ErrUserNotFound):
		err = fmt.Errorf("%w: a backup needs a user with the root role", err)
	case status.Code(err) == codes.Unavailable:
		return errors.New(status.Convert(err).Message())
	case !errors.As(err, new(*conn.LoginError)) && !errors.Is(err, conn.ErrOtherCluster):
		return err
	}
	return &archive.RefusedError{Err: err}
}
