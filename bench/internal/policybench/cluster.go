package policybench

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/bench/internal/grpcclient"
	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/member/batching"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/replica"
	"github.com/holdfast-db/holdfast/server/state"
)

const (
	tick         = 10 * time.Millisecond // as in a server
	segmentBytes = 4 << 20
	commandBytes = 256
	// The timeouts are long, so that neither a busy machine nor a slow policy causes an election.
	electionTicks = 3000
	requestTicks  = 6000
)

// cluster is a set of running members. The first is the leader. It implements load.Sender.
type cluster struct {
	dir       string
	members   []*member
	command   []byte
	syncDelay atomic.Int64 // nanoseconds; 0 while the members start

	ctx     context.Context // its cause is the first failure
	stop    context.CancelCauseFunc
	running sync.WaitGroup
}

var errClosed = errors.New("the benchmark has ended")

// start starts members in a new directory, and waits for their first commit.
func start(ctx context.Context, e *Experiment, policy batching.Choice) (*cluster, error) {
	dir, err := os.MkdirTemp(e.Dir, "holdfast-bench-")
	if err != nil {
		return nil, err
	}
	key := make([]byte, commandBytes)
	for i := range key {
		key[i] = byte(rand.Uint32()) // so that no layer can compress it
	}
	c := &cluster{dir: dir, command: state.AppendBody(nil, &mvcc.DeleteRangeRequest{Key: key})}
	c.ctx, c.stop = context.WithCancelCause(ctx)
	for id := 1; id <= e.Members && err == nil; id++ {
		err = c.add(raft.NodeID(id), e.Members, policy)
	}
	if err == nil {
		c.connect(e.RTT / 2)
		c.members[0].campaign()
		c.run()
		err = c.commit()
	}
	if err != nil {
		c.stop(err)
		return nil, c.close()
	}
	c.syncDelay.Store(int64(e.SyncDelay))
	return c, nil
}

func (c *cluster) add(id raft.NodeID, members int, policy batching.Choice) (err error) {
	cfg, began := replica.DefaultConfig(), time.Now()
	cfg.FS, cfg.Dir, cfg.SegmentBytes = slowDisk{disk.OS{}, c}, filepath.Join(c.dir, id.String()), segmentBytes
	cfg.Member, cfg.Cluster, cfg.Rand = id, 1, rand.New(rand.NewPCG(uint64(id), 1))
	cfg.TickMicros, cfg.ElectionTicks, cfg.RequestTimeoutTicks = tick.Microseconds(), electionTicks, requestTicks
	cfg.Sync, cfg.BatchPolicy = policy.Sync, policy.Batch
	cfg.Clock = func() int64 { return time.Since(began).Microseconds() }
	for other := range raft.NodeID(members) {
		cfg.Initial.Members = append(cfg.Initial.Members, raft.Member{ID: other + 1, Voter: true, Address: fmt.Sprint("member-", other+1)})
	}
	m := &member{cluster: c, links: map[raft.NodeID]*link{}}
	for i := range m.boxes {
		m.boxes[i] = harness.NewMailbox[input]()
	}
	if m.replica, err = replica.Open(cfg); err == nil {
		c.members = append(c.members, m)
	}
	return err
}

func (c *cluster) connect(delay time.Duration) {
	for i, from := range c.members {
		for j, to := range c.members {
			if i == j {
				continue
			}
			l := &link{from: raft.NodeID(i + 1), to: to, delay: delay, frames: make(chan frame, framesMax)}
			from.links[raft.NodeID(j+1)] = l
			c.running.Go(func() { c.stop(l.run(c.ctx)) })
		}
	}
}

// run starts the actors and the clock.
func (c *cluster) run() {
	for _, m := range c.members {
		for id := range m.boxes {
			c.running.Go(func() { m.run(replica.ActorID(id)) })
		}
	}
	c.running.Go(func() {
		clock := time.NewTicker(tick)
		defer clock.Stop()
		for ; c.ctx.Err() == nil; <-clock.C {
			for _, m := range c.members {
				for id := range m.boxes {
					m.boxes[id].Signal()
				}
			}
		}
	})
}

// commit sends one command and waits for its response.
func (c *cluster) commit() error {
	done := make(chan error, 1)
	c.send(func(err error) { done <- err })
	select {
	case err := <-done:
		return err
	case <-c.ctx.Done():
		return context.Cause(c.ctx)
	}
}

func (c *cluster) send(done func(error)) {
	c.members[0].submit(&replica.Request{Kind: replica.Write, Body: c.command, Done: func(r replica.Reply) {
		if r.Err == nil {
			r.Err = r.Result.Err
		}
		done(r.Err)
	}})
}

func (c *cluster) Connections() int { return 1 }
func (c *cluster) Flush(int)        {}

func (c *cluster) Start(_ int, buf []byte, done grpcclient.Receiver) ([]byte, error) {
	c.send(done.End)
	return buf, nil
}

// close stops the members and removes their files. It returns the failure that stopped them earlier, if any.
func (c *cluster) close() error {
	c.stop(errClosed)
	c.running.Wait()
	for _, m := range c.members {
		m.close()
	}
	err := context.Cause(c.ctx)
	if err == errClosed {
		err = nil
	}
	return errors.Join(err, os.RemoveAll(c.dir))
}
