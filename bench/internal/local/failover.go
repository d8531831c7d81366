package local

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// askAgain is how often each member that is left is asked to write while the cluster has no leader.
const askAgain = 2 * time.Millisecond

// Failover kills the leader and returns the time from there to the next write that succeeds, at any other member. Then it
// starts the member again.
func (c *Cluster) Failover(ctx context.Context) (time.Duration, error) {
	return c.failover(ctx, func(leader *proc.Member) error {
		_, err := leader.BeginKill()
		return err
	})
}

// SilentFailover is like Failover, but freezes the leader's process. As after the loss of the leader's machine, no
// connection closes, and the peers must wait for a timeout.
func (c *Cluster) SilentFailover(ctx context.Context) (time.Duration, error) {
	return c.failover(ctx, (*proc.Member).Pause)
}

func (c *Cluster) failover(ctx context.Context, fail func(leader *proc.Member) error) (time.Duration, error) {
	var others []int
	for i := range c.Members {
		if i != c.Leader {
			others = append(others, i)
		}
	}
	pool, err := c.connect(ctx, len(others), others...)
	if err != nil {
		return 0, err
	}
	defer pool.Close()
	put, err := proto.Marshal(&etcdserverpb.PutRequest{Key: []byte(c.Keys.Prefix + "failover"), Value: []byte("x")})
	if err != nil {
		return 0, err
	}
	before, err := c.Client.Status(ctx, c.leaderURL())
	if err != nil {
		return 0, err
	}
	written := &firstSuccess{after: before.RaftTerm, since: time.Now(), took: make(chan time.Duration, 1)}
	if err := fail(c.Members[c.Leader]); err != nil {
		return 0, err
	}
	for again := time.NewTicker(askAgain); ; {
		for i := range others {
			if err := pool.Call(i, "/etcdserverpb.KV/Put", put, written); err == nil {
				pool.Flush(i)
			}
		}
		select {
		case took := <-written.took:
			again.Stop()
			return took, c.recover(ctx)
		case <-ctx.Done():
			again.Stop()
			_ = c.Members[c.Leader].Kill() // a frozen member would look healthy to the caller
			return 0, ctx.Err()
		case <-again.C:
		}
	}
}

// recover restarts the failed member, whose process may still exist, and follows the new leader.
func (c *Cluster) recover(ctx context.Context) error {
	if err := c.Members[c.Leader].Kill(); err != nil && !errors.Is(err, proc.ErrNotRunning) {
		return err
	}
	if err := c.Members[c.Leader].Restart(ctx); err != nil {
		return err
	}
	return c.Follow(ctx)
}

// firstSuccess receives the answers of many puts, and tells when the first came that a later leader than that of term
// after has written.
type firstSuccess struct {
	after uint64
	since time.Time
	had   atomic.Bool
	took  chan time.Duration
}

func (f *firstSuccess) Message(b []byte) {
	var put etcdserverpb.PutResponse
	if proto.Unmarshal(b, &put) == nil && put.Header.GetRaftTerm() > f.after && !f.had.Swap(true) {
		f.took <- time.Since(f.since)
	}
}

func (*firstSuccess) End(error) {}
