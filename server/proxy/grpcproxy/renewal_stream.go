package grpcproxy

import (
	"errors"
	"io"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/status"
)

// renewalBacklog is the number of a client's pending requests at which the proxy stops reading from its stream.
const renewalBacklog = 1024

// renewalTimeout is the members' default request timeout. A client that waits this long for a response gets etcd's
// timeout error. The proxy itself retries a failed renewal indefinitely, but a holder must learn of the failure before
// its lease expires.
const renewalTimeout = 7 * time.Second

// renewalStream is one client's keep-alive stream.
type renewalStream struct {
	ready chan struct{}
	// leases contains the leases with a pending renewal, and is nil once the stream is detached. The upstream's mutex
	// guards it.
	leases map[int64]struct{}

	mu         sync.Mutex
	room       sync.Cond
	items      []*pb.LeaseKeepAliveResponse
	unanswered int // requests whose responses have not been sent
	err        error
	closed     bool
}

func newRenewalStream() *renewalStream {
	s := &renewalStream{ready: make(chan struct{}, 1), leases: map[int64]struct{}{}}
	s.room.L = &s.mu
	return s
}

func (s *renewalStream) wake() {
	select {
	case s.ready <- struct{}{}:
	default: // a wake-up is already pending
	}
}

func (s *renewalStream) push(resp *pb.LeaseKeepAliveResponse) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.items = append(s.items, resp)
	s.wake()
}

func (s *renewalStream) fail(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = err
	s.wake()
}

// waitForRoom blocks while renewalBacklog requests are pending. It returns false if the stream has ended.
func (s *renewalStream) waitForRoom() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.unanswered >= renewalBacklog && !s.closed {
		s.room.Wait()
	}
	return !s.closed
}

func (s *renewalStream) addUnanswered() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.unanswered++; s.unanswered == 1 {
		s.wake() // to start the timeout
	}
}

// drain removes and returns the queued responses. settled reports that no other request is pending.
func (s *renewalStream) drain() (items []*pb.LeaseKeepAliveResponse, settled bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	items, s.items = s.items, nil
	s.unanswered -= len(items)
	s.room.Broadcast()
	return items, s.unanswered == 0, s.err
}

func (s *renewalStream) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	s.room.Broadcast()
}

type keepAliveServer = grpc.BidiStreamingServer[pb.LeaseKeepAliveRequest, pb.LeaseKeepAliveResponse]

// serve serves one client's stream. The calling goroutine sends responses, and a second goroutine receives requests.
func (h *renewalHub) serve(conn keepAliveServer) error {
	s := newRenewalStream()
	defer s.close()
	u := h.attach(callerOf(conn.Context()))
	defer h.detach(u, s)
	received := make(chan error, 1)
	go func() { received <- s.receive(conn, u) }()
	over := false                // the client has half-closed the stream
	var overdue <-chan time.Time // nil while no request is pending
	for {
		select {
		case <-s.ready:
			sent, done, err := s.flush(conn)
			switch {
			case err != nil || over && done:
				return err
			case done:
				overdue = nil
			case sent > 0 || overdue == nil:
				overdue = time.After(renewalTimeout)
			}
		case <-overdue:
			return rpctypes.ErrGRPCTimeout
		case err := <-received:
			if err != nil {
				return err
			}
			received, over = nil, true
			s.nudge() // the client still gets its pending responses
		case <-conn.Context().Done():
			return status.FromContextError(conn.Context().Err()).Err()
		case <-h.ctx.Done():
			return errStopping
		}
	}
}

func (s *renewalStream) nudge() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wake()
}

func (s *renewalStream) flush(conn keepAliveServer) (sent int, settled bool, err error) {
	items, settled, end := s.drain()
	for _, item := range items {
		if err := conn.Send(item); err != nil {
			return 0, false, err
		}
	}
	return len(items), settled, end
}

func (s *renewalStream) receive(conn keepAliveServer, u *renewalUpstream) error {
	for first := true; s.waitForRoom(); first = false {
		req, err := conn.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		s.addUnanswered()
		if first {
			if err := u.checkToken(conn.Context(), req.ID); err != nil {
				return err
			}
		}
		u.renew(req.ID, s)
	}
	return nil
}
