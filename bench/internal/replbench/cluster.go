package replbench

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/vfs"
	"github.com/holdfast-db/holdfast/wal"
)

const (
	segmentBytes = 4 << 20
	startMax     = 30 * time.Second // until there is a leader; much less, unless the machine stands still
)

// cluster is a set of running members.
type cluster struct {
	dir     string
	fs      vfs.FS
	members []*member
	over    chan struct{}
	broken  chan struct{} // closed when the first log has failed
	failed  sync.Once
	done    sync.WaitGroup
	links   transports
}

// start makes members with empty disks below dir, and the first one the leader.
func start(ctx context.Context, dir string, fs vfs.FS, s setting) (*cluster, error) {
	c, err := newCluster(dir, fs, s)
	if err != nil {
		return nil, err
	}
	c.run()
	if err = wait(ctx, "links between the members", c.links.connected); err == nil {
		err = c.elect(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, c.close())
	}
	return c, nil
}

// newCluster creates and connects the members, but does not run them.
func newCluster(dir string, fs vfs.FS, s setting) (_ *cluster, err error) {
	c := &cluster{dir: dir, fs: fs, over: make(chan struct{}), broken: make(chan struct{})}
	defer func() {
		if err != nil {
			err = errors.Join(err, c.close())
		}
	}()
	var config raft.Configuration
	for id := 1; id <= s.members; id++ {
		config.Members = append(config.Members, raft.Member{ID: raft.NodeID(id), Incarnation: raft.Incarnation(id), Voter: true})
	}
	for id := range config.Members {
		if err := c.add(raft.NodeID(id+1), s, config); err != nil {
			return nil, err
		}
	}
	if s.network == "tcp" {
		if c.links, err = connectOverTCP(c.members); err != nil {
			return nil, err
		}
	} else {
		connectInMemory(c.members)
	}
	return c, nil
}

// elect makes the first member the leader. The transport may lose messages, so the member campaigns repeatedly. The
// interval doubles, so that slow disks can complete an election.
func (c *cluster) elect(ctx context.Context) error {
	first, next, interval := c.members[0], time.Now(), 250*time.Millisecond
	return wait(ctx, "leader", func() bool {
		if time.Until(next) <= 0 {
			first.box.Put(event{campaign: true})
			next, interval = time.Now().Add(interval), 2*interval
		}
		return first.leads.Load()
	})
}

func (c *cluster) add(id raft.NodeID, s setting, config raft.Configuration) error {
	o := wal.Options{FS: c.fs, Dir: filepath.Join(c.dir, id.String()), SegmentBytes: segmentBytes, Salt: rand.Uint64, Policy: s.sync, SkipVerify: true} // as in a member
	initial := raft.SnapshotMeta{Config: raft.ConfigAt{Config: config}}
	if err := wal.Create(o, wal.Identity{Cluster: 1, Member: uint64(id), Incarnation: raft.Incarnation(id)}, initial); err != nil {
		return err
	}
	log, found, err := wal.Open(o)
	if err != nil {
		return err
	}
	found.Snapshot = initial
	m, err := newMember(id, s, found, newLogger(log, s.members))
	if err != nil {
		return errors.Join(err, log.Close())
	}
	c.members = append(c.members, m)
	return nil
}

// run starts two goroutines for each member, and the clock.
func (c *cluster) run() {
	for _, m := range c.members {
		c.done.Go(func() { m.run(c.over) })
		c.done.Go(func() {
			m.log.run(c.over, m.bring)
			if m.log.err != nil {
				c.failed.Do(func() { close(c.broken) })
			}
		})
	}
	c.done.Go(func() {
		clock := time.NewTicker(time.Duration(defaults.TickMicros) * time.Microsecond)
		defer clock.Stop()
		for {
			select {
			case <-c.over:
				return
			case <-clock.C:
				for _, m := range c.members {
					m.box.Put(event{tick: true})
				}
			}
		}
	})
}

// propose waits until the leader has applied the command; false: it never will.
func (c *cluster) propose(p *proposal) bool {
	c.members[0].box.Put(event{proposal: p})
	select {
	case <-p.done:
		return true
	case <-c.broken:
		return false
	}
}

// fill writes two segments, after which a WAL starts to recycle its files. The commands are small enough that the WAL
// fills new segments with zeros.
func (c *cluster) fill(ctx context.Context) error {
	p := newProposal(128 << 10)
	for written := 0; written < 2*segmentBytes && ctx.Err() == nil && c.propose(p); written += len(p.data) {
	}
	return ctx.Err()
}

func wait(ctx context.Context, what string, until func() bool) error {
	for began := time.Now(); !until(); time.Sleep(time.Millisecond) {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if time.Since(began) > startMax {
			return fmt.Errorf("no %s after %v; the machine is too busy to measure", what, startMax)
		}
	}
	return nil
}

// close ends all members and removes their files.
func (c *cluster) close() error {
	close(c.over)
	c.done.Wait()
	c.links.close()
	var errs []error
	for _, m := range c.members {
		errs = append(errs, m.log.err, m.log.log.Close())
	}
	return errors.Join(append(errs, os.RemoveAll(c.dir))...)
}
