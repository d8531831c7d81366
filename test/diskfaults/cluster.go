package diskfaults

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/test/runner"
)

const (
	keyPrefix = string(runner.Kept) + "counted/"
	groupKeys = 60 // written sequentially, so that each gets its own record

	idle = 2 * time.Second
	// patience only guards against hangs.
	patience = 2 * time.Minute
	// recoveryTime is how long a member may take to have all keys again.
	recoveryTime = time.Minute
)

// all are the machines of the cluster. Machine n+copyOffset can run a copy of machine n's disk.
var all = []int{1, 2, 3}

const copyOffset = 3

func keyName(n int) string { return fmt.Sprintf("%s%06d", keyPrefix, n) }

// cluster is a trial with three members. Its steps tolerate less than an operator's: a put may fail only in an
// election, a member must exit after SIGTERM, and only a supervised member may exit by itself.
type cluster struct {
	*runner.Trial
	server  *server
	written int   // keys below keyName(written) are acknowledged
	victim  int   // the member that gets the fault
	others  []int // the leader first
}

// newCluster configures the members and their copies, and starts nothing.
func newCluster(t *runner.Trial, s *server) *cluster {
	c := &cluster{Trial: t, server: s}
	c.Patience = recoveryTime
	for _, n := range all {
		c.Set("name", c.Member(n).Name, n+copyOffset)
		c.supervise(0, n, n+copyOffset)
		for flag, value := range s.flags {
			c.Set(flag, value, n, n+copyOffset)
		}
	}
	c.Configure(all...)
	c.Configure(1+copyOffset, 2+copyOffset, 3+copyOffset)
	return c
}

// supervise sets how often these members are restarted after an exit.
func (c *cluster) supervise(restarts int, ns ...int) {
	for _, n := range ns {
		c.Member(n).RestartLimit = restarts
	}
}

// startReady starts members, and waits until each has logged that it serves.
func (c *cluster) startReady(ns ...int) {
	c.Start(ns...)
	c.awaitReady(patience, ns...)
}

func (c *cluster) awaitReady(timeout time.Duration, ns ...int) {
	ctx, cancel := context.WithTimeout(c.Context, timeout)
	defer cancel()
	for _, n := range ns {
		c.Must("start", c.Member(n).WaitReady(ctx))
	}
}

func (c *cluster) running() []int {
	return slices.DeleteFunc(slices.Clone(all), func(n int) bool { return !c.Member(n).Running() })
}

func (c *cluster) stop(n int) { c.Must("stop", c.Member(n).Stop(patience)) }

func (c *cluster) kill(n int) { c.Must("kill", c.Member(n).Kill()) }

func (c *cluster) killAll() { c.Must("kill", c.Pool.KillAll()) }

// saveDisk copies a stopped member's data directory.
func (c *cluster) saveDisk(n int) {
	c.Must("copy a disk", os.CopyFS(c.Member(n).DataDir+".saved", os.DirFS(c.Member(n).DataDir)))
}

// loadDisk replaces the data directory of machine n with the saved disk of machine from.
func (c *cluster) loadDisk(n, from int) {
	c.Wipe(n)
	c.Must("copy a disk", os.CopyFS(c.Member(n).DataDir, os.DirFS(c.Member(from).DataDir+".saved")))
}

// locate returns the record of a key in a member's WAL.
func (c *cluster) locate(n int, key string) site {
	place, err := c.server.locate(c.Member(n).WALDir(), key)
	c.Must("find a record", err)
	return site{c.server, c.Member(n).Member, place}
}

func (c *cluster) snapshots(n int) []string {
	files, err := snapshots(c.Member(n).Member)
	c.Must("list the snapshots", err)
	return files
}

// connect returns a client of these members and a context with this timeout. The caller must call done.
func (c *cluster) connect(timeout time.Duration, ns ...int) (_ context.Context, _ *clientv3.Client, done func()) {
	client, err := c.Connect(c.Context, ns...)
	c.Must("connect", err)
	ctx, cancel := context.WithTimeout(c.Context, timeout)
	return ctx, client, func() { cancel(); client.Close() }
}

func (c *cluster) write(count int, via ...int) { c.Must("put", c.tryWrite(patience, count, via...)) }

// tryWrite writes the next keys, and records them in the ledger.
func (c *cluster) tryWrite(timeout time.Duration, count int, via ...int) error {
	ctx, client, done := c.connect(timeout, via...)
	defer done()
	for range count {
		key := keyName(c.written)
		if err := put(ctx, client, key, runner.Value(key)); err != nil {
			return fmt.Errorf("%s: %w", key, err)
		}
		c.Member(via[0]).Record(key, runner.Value(key))
		c.written++
	}
	return nil
}

// retryWrite is tryWrite for a cluster that has just lost a member. It repeats a put after any error.
func (c *cluster) retryWrite(timeout time.Duration, count int, via ...int) error {
	for end, deadline := c.written+count, time.Now().Add(timeout); ; c.Pause(100 * time.Millisecond) {
		if err := c.tryWrite(5*time.Second, end-c.written, via...); err == nil || time.Now().After(deadline) {
			return err
		}
	}
}

// put retries a put that an election has interrupted. On a busy machine, a healthy cluster can change its leader.
func put(ctx context.Context, c *clientv3.Client, key, value string) error {
	const attemptsMax = 5
	for attempt := 1; ; attempt++ {
		_, err := c.Put(ctx, key, value)
		interrupted := errors.Is(err, rpctypes.ErrTimeoutDueToLeaderFail) || errors.Is(err, rpctypes.ErrLeaderChanged)
		if !interrupted || attempt == attemptsMax {
			return err
		}
	}
}

// fill overwrites an unrecorded key until the log has grown by this many bytes.
func (c *cluster) fill(bytes int64, via ...int) {
	ctx, client, done := c.connect(patience, via...)
	defer done()
	const chunk = 1 << 20
	errs := make([]error, (bytes+chunk-1)/chunk)
	slots := make(chan struct{}, 8)
	var puts sync.WaitGroup
	for i := range errs {
		slots <- struct{}{}
		puts.Go(func() {
			errs[i] = put(ctx, client, "filler", strings.Repeat("x", chunk))
			<-slots
		})
	}
	puts.Wait()
	c.Must("fill the log", errors.Join(errs...))
}

// fillSnapshots writes until a member has this many snapshots.
func (c *cluster) fillSnapshots(n, count int) {
	for deadline := time.Now().Add(patience); len(c.snapshots(n)) < count; c.fill(8<<20, all...) {
		if time.Now().After(deadline) {
			c.Must("wait for a snapshot", context.DeadlineExceeded)
		}
	}
}

func (c *cluster) leads(n int) bool {
	ctx, client, done := c.connect(patience, n)
	defer done()
	status, err := client.Status(ctx, c.ClientURL(n))
	c.Must("status", err)
	return status.Leader == status.Header.MemberId
}

// chooseVictim selects a follower.
func (c *cluster) chooseVictim() {
	leader := max(0, slices.IndexFunc(all, c.leads)) // any member during an election
	followers := slices.Delete(slices.Clone(all), leader, leader+1)
	c.victim, c.others = followers[0], []int{all[leader], followers[1]}
}
