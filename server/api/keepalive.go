package api

import (
	"context"
	"errors"
	"io"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"github.com/holdfast-db/holdfast/server/internal/condition"
)

// renewalsAhead limits the concurrent renewals of one stream, and renewalsAheadMax those of all streams. Above the
// total limit each stream renews one lease at a time, which leaves room for other requests.
const (
	renewalsAhead    = 1024
	renewalsAheadMax = 16384
)

// KeepAliveConn is a client's stream of keep-alives. Its context ends when the
// stream must end; context.Cause is the reason.
type KeepAliveConn interface {
	Context() context.Context
	Recv() (*pb.LeaseKeepAliveRequest, error)
	Send(*pb.LeaseKeepAliveResponse) error
}

// LeaseKeepAlive renews leases until the client ends the stream, and responds in request order. Renewals are pipelined,
// so that one heartbeat round confirms many. A second goroutine receives, because Recv can't be interrupted when the
// context ends.
func (s *Service) LeaseKeepAlive(conn KeepAliveConn) error {
	ctx, cancel := context.WithCancel(conn.Context())
	defer cancel()
	q := newRenewalQueue()
	if stream, ok := grpc.ServerTransportStreamFromContext(ctx).(directStream); ok {
		q.answerDirectly = func() { stream.AnswerDirectly(func() { answerDirectly(stream, conn, q) }) }
		stream.TakeDirectly(func() bool { return q.hasFew() && s.receiveKeepAlive(ctx, conn, q) == nil })
	}
	go func() { q.close(s.receiveKeepAlives(ctx, conn, q)) }()
	draining, graceOver := s.backend.Draining(), (<-chan time.Time)(nil)
	for {
		select {
		case <-q.ready:
			if over, err := s.answerRenewals(ctx, conn, q); over || err != nil {
				return err
			}
		case <-ctx.Done():
			return streamEnd(conn.Context())
		case <-draining:
			draining, graceOver = nil, time.After(renewalGrace)
		case <-graceOver:
			return errDraining
		case <-s.backend.Stopped():
			return condition.Stopped.Err()
		}
	}
}

// receiveKeepAlives starts a renewal for each request. It returns nil when the client closes its side of the stream.
func (s *Service) receiveKeepAlives(ctx context.Context, conn KeepAliveConn, q *renewalQueue) error {
	for q.awaitRoom(ctx) {
		err := s.receiveKeepAlive(ctx, conn, q)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// receiveKeepAlive queues the next renewal. It blocks only in Recv.
func (s *Service) receiveKeepAlive(ctx context.Context, conn KeepAliveConn, q *renewalQueue) error {
	req, err := conn.Recv()
	if err != nil {
		return err
	}
	r := &renewal{response: &pb.LeaseKeepAliveResponse{ID: req.ID, Header: s.headerNow()}}
	r.begun = s.renewalsAhead.Add(1) <= renewalsAheadMax
	q.add(r)
	if r.begun {
		s.beginRenewal(ctx, q, r)
	} else {
		s.renewalsAhead.Add(-1)
	}
	return nil
}

// beginRenewal starts a renewal without waiting for earlier renewals. While auth is off, it needs no goroutine.
func (s *Service) beginRenewal(ctx context.Context, q *renewalQueue, r *renewal) {
	end := func(ttl int64, err error, direct bool) {
		s.renewalsAhead.Add(-1)
		q.end(r, ttl, err, direct)
	}
	if !s.backend.Auth().Enabled() && !s.missesChanges(ctx) {
		markChecked(ctx)
		if s.backend.Renew(r.response.ID, func(ttl int64, err error) { end(ttl, err, true) }) {
			return
		}
	}
	go func() {
		ttl, err := s.keepAlive(ctx, &q.user, r.response.ID)
		end(ttl, err, false)
	}()
}

// directStream is implemented by the streams of server/internal/rpc (direct_stream.go). It lets other goroutines
// receive and send for a handler, which avoids waking the handler for short work.
type directStream interface {
	TakeDirectly(take func() bool)
	AnswerDirectly(answer func())
	SendsAtOnce() bool
}

// directRenewalsMax is the longest queue that is served through directStream. It is far below renewalsAhead, so that
// those goroutines never block on a full queue.
const directRenewalsMax = 16

// answerDirectly sends the completed responses if it can do so without blocking, and leaves the rest to the handler.
func answerDirectly(stream directStream, conn KeepAliveConn, q *renewalQueue) {
	if stream.SendsAtOnce() {
		for _, r := range q.takeFew(directRenewalsMax) {
			_ = conn.Send(r.response) // fails only if the stream's context has ended, which the handler sees
		}
	}
	q.handOver()
}

// answerRenewals sends the responses that are due. over reports that the client's last request has been served.
func (s *Service) answerRenewals(ctx context.Context, conn KeepAliveConn, q *renewalQueue) (over bool, err error) {
	for {
		first, over, err := q.take()
		if len(first) == 0 {
			return over, err
		}
		for _, r := range first {
			if !r.begun {
				r.end(s.keepAlive(ctx, &q.user, r.response.ID))
			}
			if err := s.answerRenewal(ctx, conn, r); err != nil {
				return false, err
			}
		}
	}
}

func (s *Service) answerRenewal(ctx context.Context, conn KeepAliveConn, r *renewal) error {
	switch {
	case r.err == nil:
		return conn.Send(r.response)
	case ctx.Err() != nil:
		return streamEnd(conn.Context())
	}
	return r.err
}

// keepAlive renews a lease and returns its TTL, -1 if there is no such lease.
func (s *Service) keepAlive(ctx context.Context, user *renewingUser, lease int64) (ttl int64, err error) {
	if s.missesChanges(ctx) {
		return 0, errDiskStalled
	}
	if err := s.authorizeKeepAlive(ctx, user, lease); err != nil {
		return 0, err
	}
	return s.backend.KeepAlive(ctx, lease)
}

// streamEnd returns the status of a stream whose context has ended: the cause
// that the server gave, or the client's cancellation.
func streamEnd(ctx context.Context) error { return ToGRPC(context.Cause(ctx)) }
