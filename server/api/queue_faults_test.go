package api

import (
	"context"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
)

// faultyCluster runs a Service for each of three members on one state machine, in a synctest bubble. It replaces
// Raft by its effects on a request: delays, reordering, and errors that leave the outcome unknown.
type faultyCluster struct {
	*tester
	lossy   bool // requests can fail
	pending sync.WaitGroup

	mu      sync.Mutex
	random  *rand.Rand
	members [3]*faultyMember
}

// faultyMember is one run of a member's process.
type faultyMember struct {
	*fakeBackend
	cluster           *faultyCluster
	svc               *Service
	draining, stopped chan struct{}
}

func newFaultyCluster(t *testing.T, seed uint64) *faultyCluster {
	c := &faultyCluster{tester: newTester(t), random: rand.New(rand.NewPCG(seed, 0))}
	c.b.limits.ElectionMS = 1000
	for i := range c.members {
		c.start(i)
	}
	t.Cleanup(func() {
		for _, m := range c.members {
			close(m.draining)
			close(m.stopped)
		}
		time.Sleep(time.Minute) // delayed commands are applied
		c.pending.Wait()
	})
	return c
}

func (c *faultyCluster) intN(n int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.random.IntN(n)
}

// upTo returns a duration of any magnitude between a thousandth of limit and limit.
func (c *faultyCluster) upTo(limit time.Duration) time.Duration {
	return time.Duration(1+c.intN(1e6)) * (limit / 1e6) >> c.intN(10)
}

func (c *faultyCluster) anyService() *Service {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.members[c.random.IntN(len(c.members))].svc
}

// start replaces a member's process, and returns the previous process.
func (c *faultyCluster) start(i int) *faultyMember {
	m := &faultyMember{fakeBackend: c.b, cluster: c, draining: make(chan struct{}), stopped: make(chan struct{})}
	m.svc = NewService(m)
	c.mu.Lock()
	defer c.mu.Unlock()
	m, c.members[i] = c.members[i], m
	return m
}

// restart kills a member, or stops it after a drain.
func (c *faultyCluster) restart() {
	old := c.start(c.intN(len(c.members)))
	close(old.draining)
	if c.intN(2) == 0 {
		time.Sleep(c.upTo(5 * time.Second))
	}
	close(old.stopped)
}

// restartGracefully stops a member as a server does: after its calls and their clean-ups, or after the request timeout.
func (c *faultyCluster) restartGracefully(i int) {
	old := c.start(i)
	stop := sync.OnceFunc(func() { close(old.stopped) })
	defer time.AfterFunc(7*time.Second, stop).Stop()
	close(old.draining)
	synctest.Wait() // each call that has chosen the old process has begun
	old.svc.AwaitCleanup()
	stop()
}

// pause lets a random simulated time pass.
func (c *faultyCluster) pause(limit time.Duration) { <-time.After(c.upTo(limit)) }

func (m *faultyMember) Draining() <-chan struct{} { return m.draining }
func (m *faultyMember) Stopped() <-chan struct{}  { return m.stopped }

func (m *faultyMember) Propose(ctx context.Context, body state.Body) (*state.Result, error) {
	return delayed(ctx, m, func() (*state.Result, error) { return m.fakeBackend.Propose(ctx, body) })
}

func (m *faultyMember) View(ctx context.Context, linearizable bool) (*state.View, error) {
	return delayed(ctx, m, func() (*state.View, error) { return m.fakeBackend.View(ctx, linearizable) })
}

// delayed executes a request after a delay, even if its caller has given up, and responds after another delay.
func delayed[T any](ctx context.Context, m *faultyMember, execute func() (*T, error)) (*T, error) {
	select {
	case <-m.stopped:
		return nil, replica.ErrStopped
	default:
	}
	c := m.cluster
	before, after := c.upTo(200*time.Millisecond), c.upTo(200*time.Millisecond)
	var timeout <-chan time.Time
	if c.lossy && c.intN(20) == 0 {
		before, timeout = c.upTo(20*time.Second), time.After(after)
	}
	var result *T
	var err error
	done := make(chan struct{})
	c.pending.Go(func() {
		time.Sleep(before)
		result, err = execute()
		time.Sleep(after)
		close(done)
	})
	select {
	case <-done:
		return result, err
	case <-timeout:
		return nil, replica.ErrTimeout
	case <-m.stopped:
		return nil, replica.ErrStopped
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}
