package grpcproxy

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/server/proxy/steering"
)

// errEvicted ends a call on an unhealthy member. It has the code of a broken connection, so the proxy and its clients
// repeat the same calls as after a member's crash.
var errEvicted = status.Error(codes.Unavailable, "holdfast: the proxy left an unhealthy member; a write may still take effect")

// memberCall is a call to a member, which ends if the member is evicted. The picker finds the call in its context.
type memberCall struct {
	ctx    context.Context
	cancel context.CancelCauseFunc
	member atomic.Pointer[steering.Member] // nil until a member is picked
}

type memberCallKey struct{}

func newMemberCall(ctx context.Context) *memberCall {
	c := &memberCall{}
	c.ctx, c.cancel = context.WithCancelCause(context.WithValue(ctx, memberCallKey{}, c))
	return c
}

// bind makes the call end with the member's health, until release is called.
func (c *memberCall) bind(m *steering.Member, method string) (release func() bool) {
	c.member.Store(m)
	end := func() { c.cancel(errEvicted) }
	switch {
	case strings.HasPrefix(method, "/etcdserverpb.Maintenance/"):
		// A backup needs no healthy member, and etcd's defragmentation itself makes a member unready.
		return func() bool { return false }
	case method == pb.Lease_LeaseKeepAlive_FullMethodName:
		// A short lease would expire before the eviction.
		return context.AfterFunc(m.Late(), end)
	case method == pb.Watch_Watch_FullMethodName || method == pb.KV_Range_FullMethodName || strings.HasPrefix(method, "/holdfast.v1.History/"):
		return context.AfterFunc(m.Evicted(), end) // these calls continue at another member
	}
	// The other calls would fail, although the member may only be busy with a long command.
	return context.AfterFunc(m.Abandoned(), end)
}

// explain replaces the error of a call that bind has ended.
func (c *memberCall) explain(err error) error {
	if status.Code(err) == codes.Canceled && errors.Is(context.Cause(c.ctx), errEvicted) {
		return errEvicted
	}
	return err
}

// memberCalls replaces the client library's interceptors, which retry.
type memberCalls struct {
	monitor *steering.Monitor
}

// begin starts a call, which the caller must cancel. The members are checked while the call lasts. If their checks
// were suspended, begin waits for a result. A check itself neither waits nor counts as a use.
func (m memberCalls) begin(ctx context.Context) *memberCall {
	c := newMemberCall(ctx)
	if ctx.Value(addressKey{}) == nil {
		context.AfterFunc(c.ctx, m.monitor.Use())
		m.monitor.AwaitChoice(ctx)
	}
	return c
}

func (m memberCalls) unary(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	c := m.begin(ctx)
	defer c.cancel(nil)
	return c.explain(invoke(c.ctx, method, req, reply, cc, opts...))
}

func (m memberCalls) stream(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	c := m.begin(ctx)
	stream, err := open(c.ctx, desc, cc, method, opts...)
	if err != nil {
		c.cancel(nil)
		return nil, c.explain(err)
	}
	return &memberCallStream{ClientStream: stream, call: c, watch: method == pb.Watch_Watch_FullMethodName}, nil
}

type memberCallStream struct {
	grpc.ClientStream
	call  *memberCall
	watch bool
}

// RecvMsg hides "no leader" from watches if another member has a leader. The watches then move, rather than end.
func (s *memberCallStream) RecvMsg(m any) error {
	err := s.ClientStream.RecvMsg(m)
	if err == nil {
		return nil
	}
	s.call.cancel(nil)
	member := s.call.member.Load()
	if s.watch && errors.Is(err, rpctypes.ErrGRPCNoLeader) && member != nil && member.HasReadyPeer() {
		return errEvicted
	}
	return s.call.explain(err)
}
