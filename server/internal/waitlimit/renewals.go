package waitlimit

import (
	"context"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
)

// Renewals is a keep-alive stream whose context ends when its client has waited too long for the next response.
// The first renewal can continue a wait, because KeepAliveOnce opens a stream for each attempt.
type Renewals struct {
	grpc.ServerStream

	mu                 sync.Mutex
	attempt            *attempt
	lease              int64 // of the first request
	received, answered uint64
	ended              bool // the handler has returned, and only End uses the attempt
}

// Renewals limits the waits on a keep-alive stream. The caller must call End when the stream's handler has returned.
func (l *Limit) Renewals(stream grpc.ServerStream) *Renewals {
	return &Renewals{ServerStream: stream, attempt: l.newAttempt(stream.Context())}
}

// Context implements grpc.ServerStream.
func (s *Renewals) Context() context.Context { return s.attempt.ctx }

// RecvMsg implements grpc.ServerStream.
func (s *Renewals) RecvMsg(m any) error {
	if err := s.ServerStream.RecvMsg(m); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.attempt
	switch {
	case s.ended:
		return nil
	case s.received == 0:
		request, _ := m.(*pb.LeaseKeepAliveRequest)
		s.lease = request.GetID()
		a.start(a.key(afterRenewal, s.lease), a.key(afterLogin, 0))
	case s.received == s.answered:
		a.start()
	}
	s.received++
	return nil
}

// SendMsg implements grpc.ServerStream. The clock stops during the call, which blocks if the client doesn't read.
func (s *Renewals) SendMsg(m any) error {
	s.mu.Lock()
	a := s.attempt
	if !s.ended {
		a.stop()
	}
	if !s.ended && s.answered == 0 && a.retried {
		a.limit.forget(a.key(afterRenewal, s.lease), a.key(afterRefusal, 0), a.key(afterLogin, 0))
	}
	s.mu.Unlock()

	err := s.ServerStream.SendMsg(m)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.answered++
	if s.answered < s.received && !s.ended {
		a.start()
	}
	return err
}

// End returns the stream's status, given the handler's.
func (s *Renewals) End(err error, hasLeader bool) error {
	s.mu.Lock()
	s.ended = true
	received, answered := s.received, s.answered
	s.mu.Unlock() // the connection's reader may call RecvMsg, and must not wait for the pause below
	a := s.attempt
	defer a.close()
	switch {
	case !a.expired(err):
	case hasLeader:
		err = rpctypes.ErrGRPCTimeout
	default:
		err = rpctypes.ErrGRPCNoLeader
	}
	switch {
	case !transient(err):
		return err
	case received == 0:
		a.start(a.key(afterRefusal, 0))
		return a.refused(err, a.key(afterRefusal, 0))
	case answered < received:
		return a.refused(err, a.key(afterRefusal, 0), a.key(afterRenewal, s.lease))
	}
	return err // the client waits for nothing
}
