package api

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// TestGuardEndsStreams: a stream that requires a leader ends after three
// election timeouts without one, others don't.
func TestGuardEndsStreams(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTester(t)
		defer close(s.b.stopped)
		guard := NewGuard(s.b)
		go guard.Run()
		guarded, unguarded := openWatch(t, s.svc), openWatch(t, s.svc)
		ctx, leave := guard.Enter(guarded.ctx)
		defer leave()
		context.AfterFunc(ctx, func() { guarded.end(context.Cause(ctx)) })
		time.Sleep(5 * guard.election)
		if ctx.Err() != nil {
			t.Fatal("ended with a leader")
		}
		s.b.mu.Lock()
		s.b.leaderless = true
		s.b.mu.Unlock()
		if err := guarded.ended(); err != rpctypes.ErrGRPCNoLeader {
			t.Errorf("guarded stream: %v", err)
		}
		if unguarded.ctx.Err() != nil {
			t.Error("a stream that asked for nothing ended")
		}
	})
}

// TestGuardWaitsForLeader: a request that requires a leader waits during an
// election, and is refused when there has been no leader for three election
// timeouts. One that requires nothing is served at once.
func TestGuardWaitsForLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTester(t)
		defer close(s.b.stopped)
		lead := func(there bool) {
			s.b.mu.Lock()
			s.b.leaderless = !there
			s.b.mu.Unlock()
		}
		guard := NewGuard(s.b)
		go guard.Run()
		requires := metadata.NewIncomingContext(t.Context(), metadata.Pairs(rpctypes.MetadataRequireLeaderKey, rpctypes.MetadataHasLeader))
		check := func(ctx context.Context) (time.Duration, error) {
			begin := time.Now()
			_, err := guard.Check(ctx)
			return time.Since(begin), err
		}
		lead(false)
		if took, err := check(t.Context()); err != nil || took > 0 {
			t.Errorf("requires nothing: %v after %v", err, took)
		}
		time.AfterFunc(2*guard.election, func() { lead(true) })
		if took, err := check(requires); err != nil || took < 2*guard.election || took > 2*guard.election+guard.election/5 {
			t.Errorf("during an election of two timeouts: %v after %v", err, took)
		}
		lead(false)
		if took, err := check(requires); err != rpctypes.ErrGRPCNoLeader || took < guard.election*29/10 || took > guard.election*31/10 {
			t.Errorf("without a leader for long: %v after %v", err, took)
		}
		if took, err := check(requires); err != rpctypes.ErrGRPCNoLeader || took > 0 {
			t.Errorf("without a leader since long ago: %v after %v", err, took)
		}
		lead(true)
		time.Sleep(guard.election)
		lead(false)
		short, cancel := context.WithTimeout(requires, guard.election)
		defer cancel()
		if took, err := check(short); status.Code(err) != codes.DeadlineExceeded || took != guard.election {
			t.Errorf("with a deadline: %v after %v", err, took)
		}
	})
}

// signalingBackend signals the loss of its leader, and counts how often it is asked for a leader.
type signalingBackend struct {
	*fakeBackend
	lost  chan struct{}
	looks atomic.Int64
}

func (b *signalingBackend) LeaderLost() <-chan struct{} { return b.lost }

func (b *signalingBackend) Head() Head {
	b.looks.Add(1)
	return b.fakeBackend.Head()
}

// TestGuardSleepsWhileThereIsALeader: the guard doesn't poll a backend that signals the loss of its leader, and
// still ends streams after three election timeouts without a leader.
func TestGuardSleepsWhileThereIsALeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &signalingBackend{fakeBackend: newTester(t).b, lost: make(chan struct{}, 1)}
		defer close(b.stopped)
		guard := NewGuard(b)
		go guard.Run()
		ctx, leave := guard.Enter(t.Context())
		defer leave()
		time.Sleep(10 * guard.election)
		if looks := b.looks.Load(); looks != 1 {
			t.Errorf("%d looks while there was a leader, want 1", looks)
		}
		b.mu.Lock()
		b.leaderless = true
		b.mu.Unlock()
		b.lost <- struct{}{}
		began := time.Now()
		<-ctx.Done()
		if took := time.Since(began); took != leaderlessMax*guard.election {
			t.Errorf("the stream ended after %v", took)
		}
	})
}
