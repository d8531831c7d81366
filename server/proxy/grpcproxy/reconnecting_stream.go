package grpcproxy

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// Limits of the backoff before a stream is reopened. The pause doubles after each failure.
const (
	reconnectPauseMin = 20 * time.Millisecond
	reconnectPauseMax = time.Second
)

// reconnectingStream is a stream to a member that survives the member's failure. When it breaks, it is reopened,
// usually on another member, and first sends the requests that resume returns. It ends when its context ends, or when
// failed returns false.
//
// Sending never blocks. Otherwise the goroutine that handles responses could deadlock with a member that is waiting for
// its responses to be read.
type reconnectingStream[Q, R any] struct {
	open func(context.Context) (grpc.BidiStreamingClient[Q, R], error)
	// resume returns the initial requests of a new stream. They must cover the requests that were dropped with the old
	// stream. It is called with mu held.
	resume  func() []*Q
	receive func(*R)
	// failed is called with an error that is not transient. It reports whether to reopen the stream anyway.
	failed func(error) bool

	mu     *sync.Mutex // the owner's mutex
	up     bool        // a stream is open
	unsent []*Q        // requests to send; empty unless up
	wake   chan struct{}
}

// send queues a request. While no stream is open it drops the request, because resume recreates it, and because a queue
// would grow for as long as no member is reachable. The caller holds mu.
func (s *reconnectingStream[Q, R]) send(q *Q) {
	if !s.up {
		return
	}
	s.unsent = append(s.unsent, q)
	select {
	case s.wake <- struct{}{}:
	default: // a wake-up is already pending
	}
}

// run reopens the stream after each failure, until ctx ends or failed returns false.
func (s *reconnectingStream[Q, R]) run(ctx context.Context) {
	for pause := reconnectPauseMin; ; pause = min(2*pause, reconnectPauseMax) {
		began := time.Now()
		err := s.runOnce(ctx)
		if ctx.Err() != nil {
			return
		}
		if !isTransient(err) && !s.failed(err) {
			return
		}
		if time.Since(began) > reconnectPauseMax {
			pause = reconnectPauseMin
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
	}
}

// runOnce opens the stream and handles responses until it breaks.
func (s *reconnectingStream[Q, R]) runOnce(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := s.open(ctx)
	if err != nil {
		return err
	}
	s.mu.Lock()
	s.up = true
	for _, q := range s.resume() {
		s.send(q)
	}
	s.mu.Unlock()
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		s.sendLoop(ctx, stream)
	}()
	err = relay(stream, func(r *R) error { s.receive(r); return nil })
	cancel()
	<-sent
	s.mu.Lock()
	s.up, s.unsent = false, nil
	s.mu.Unlock()
	return err
}

func (s *reconnectingStream[Q, R]) sendLoop(ctx context.Context, stream grpc.BidiStreamingClient[Q, R]) {
	for {
		s.mu.Lock()
		batch := s.unsent
		s.unsent = nil
		s.mu.Unlock()
		for _, q := range batch {
			if stream.Send(q) != nil {
				return // runOnce gets the error from Recv
			}
		}
		select {
		case <-s.wake:
		case <-ctx.Done():
			return
		}
	}
}

// isTransient reports whether a retry on another member may succeed. "No leader" is not transient, because members
// return it only to clients that asked for it with require-leader.
func isTransient(err error) bool {
	if err == nil || errors.Is(err, io.EOF) {
		return true
	}
	s := status.Convert(err)
	switch s.Code() {
	case codes.Unavailable:
		return s.Message() != rpctypes.ErrorDesc(rpctypes.ErrGRPCNoLeader)
	case codes.Internal, codes.Canceled:
		return true
	}
	return false
}
