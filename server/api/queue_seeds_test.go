package api

import (
	"context"
	"flag"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/server/api/v3electionpb"
	"github.com/holdfast-db/holdfast/server/api/v3lockpb"
)

var (
	queueSeeds     = flag.Int("queue-seeds", 100, "number of seeds for the tests of locks and elections under faults")
	firstQueueSeed = flag.Int("queue-seed", 1, "the first of those seeds")
)

// forQueueSeeds runs a test for each seed. A seed determines the random choices, but not the order of
// goroutines that wake at the same instant, so a failure may need -count to recur.
func forQueueSeeds(t *testing.T, test func(*faultyCluster)) {
	for seed := *firstQueueSeed; seed < *firstQueueSeed+*queueSeeds; seed++ {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(newFaultyCluster(t, uint64(seed))) })
		})
	}
}

// contend calls Lock or Campaign on the name "q" at any member. Like a remote client, it returns at its deadline
// without waiting for the member.
func (c *faultyCluster) contend(lease int64, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(bg, timeout)
	defer cancel()
	svc, kind, done := c.anyService(), c.intN(3), make(chan error, 1)
	c.pending.Go(func() {
		var err error
		if kind == 0 {
			_, err = svc.Lock(ctx, &v3lockpb.LockRequest{Name: []byte("q"), Lease: lease})
		} else {
			_, err = svc.Campaign(ctx, &v3electionpb.CampaignRequest{Name: []byte("q"), Lease: lease, Value: []byte{byte(kind)}})
		}
		done <- err
	})
	select {
	case err := <-done:
		return ToGRPC(err)
	case <-ctx.Done():
		return ToGRPC(ctx.Err())
	}
}

// contenders records the results that the applications have received. It knows only their responses and the lifetimes
// of their leases.
type contenders struct {
	*faultyCluster

	told      sync.Mutex
	lastLease int64
	// expired has each expired lease, with the live lease that was then the holder; 0: none.
	expired  map[int64]int64
	holder   int64 // the live lease that was told that it holds the name, and hasn't released it
	acquired int
}

func (c *contenders) grant() int64 {
	c.told.Lock()
	defer c.told.Unlock()
	c.lastLease++
	c.leases(c.lastLease)
	return c.lastLease
}

func (c *contenders) expire(lease int64) {
	c.told.Lock()
	defer c.told.Unlock()
	if _, err := c.svc.LeaseRevoke(bg, &pb.LeaseRevokeRequest{ID: lease}); err != nil {
		return // expired before
	}
	if c.holder == lease {
		c.holder = 0
	}
	c.expired[lease] = c.holder
}

// judge checks the result of a call, and reports whether the lease is alive.
func (c *contenders) judge(lease int64, err error) (alive bool) {
	c.told.Lock()
	defer c.told.Unlock()
	rival, expired := c.expired[lease]
	switch {
	case err == nil && expired && rival != 0:
		c.Errorf("two leaders: lease %d won, although it expired while it waited for lease %d", lease, rival)
	case expired: // a success was true when the member sent it
	case err == nil && c.holder != 0:
		c.Errorf("two leaders: leases %d and %d are alive, and both have won", c.holder, lease)
	case err == nil:
		c.holder = lease
		c.acquired++
	case status.Code(err) != codes.Unavailable && status.Code(err) != codes.DeadlineExceeded:
		c.Errorf("lease %d is alive, but its call failed with an error that clients don't retry: %v", lease, err)
	}
	return !expired
}

func (c *contenders) release(lease int64) {
	c.told.Lock()
	defer c.told.Unlock()
	resp, err := c.svc.DeleteRange(bg, &pb.DeleteRangeRequest{Key: fmt.Appendf(nil, "q/%x", lease)})
	if c.holder == lease {
		c.holder = 0
		if resp.GetDeleted() != 1 {
			c.Errorf("lease %d held the name, but its key was gone (%v)", lease, err)
		}
	}
}

// runSession acquires and releases the name with one lease until the lease expires. A second thread of the
// application makes impatient calls with the same lease, and ignores their results.
func (c *contenders) runSession() {
	lease := c.grant()
	defer c.expire(lease)
	defer time.AfterFunc(c.upTo(20*time.Minute), func() { c.expire(lease) }).Stop()
	for range 15 {
		if c.intN(3) == 0 {
			delay, timeout := c.upTo(5*time.Second), c.upTo(2*time.Second)
			c.pending.Go(func() {
				time.Sleep(delay)
				_ = c.contend(lease, timeout)
			})
		}
		err := c.contend(lease, c.upTo(2*time.Minute))
		if !c.judge(lease, err) {
			return
		}
		if err == nil {
			time.Sleep(c.upTo(30 * time.Second))
			c.release(lease)
		}
	}
}

// TestQueueSeedsOneHolder: with deadlines, retries at other members, expiring leases and restarts, at most one
// live lease holds a name, and no call of a live lease loses its key.
func TestQueueSeedsOneHolder(t *testing.T) {
	forQueueSeeds(t, func(cluster *faultyCluster) {
		cluster.lossy = true
		c := &contenders{faultyCluster: cluster, expired: map[int64]int64{}}
		var running sync.WaitGroup
		for range 2 + c.intN(3) {
			delay := c.upTo(time.Second)
			running.Go(func() {
				time.Sleep(delay)
				for range 4 {
					c.runSession()
				}
			})
		}
		for range 20 {
			time.Sleep(c.upTo(time.Minute))
			c.restart()
		}
		running.Wait()
		if c.acquired == 0 {
			c.Error("no call succeeded")
		}
	})
}

// TestQueueSeedsStopsBlockNobody: after a graceful stop, an application repeats its call, or gives up and keeps its
// lease. Every holder releases the name within a minute, so a call that waits for an hour is behind nobody's key.
func TestQueueSeedsStopsBlockNobody(t *testing.T) {
	forQueueSeeds(t, func(cluster *faultyCluster) {
		c := &contenders{faultyCluster: cluster}
		takeTurns := func(turns int) {
			lease := c.grant()
			for range turns {
				err := c.contend(lease, time.Hour)
				c.judge(lease, err)
				switch {
				case err == nil:
					c.pause(time.Minute)
					c.release(lease)
				case status.Code(err) != codes.Unavailable:
					c.Errorf("lease %d: got %v; want the name, which no application holds", lease, err)
					return
				case c.intN(2) == 0:
					return
				}
			}
		}
		var running sync.WaitGroup
		for range 3 + c.intN(4) {
			running.Go(func() { takeTurns(5) })
		}
		for range 10 {
			c.pause(30 * time.Second)
			c.restartGracefully(c.intN(len(c.members)))
		}
		running.Wait()
		takeTurns(1)
	})
}

// TestQueueSeedsAbandonedKeysGo: once all waiting calls of a lease have timed out or were ended by graceful stops,
// their key is deleted, however the calls overlapped.
func TestQueueSeedsAbandonedKeysGo(t *testing.T) {
	forQueueSeeds(t, func(c *faultyCluster) {
		c.leases(1, 2, 3)
		if err := c.contend(1, time.Hour); err != nil {
			c.Fatal(err)
		}
		var threads sync.WaitGroup
		for _, lease := range []int64{2, 3, 3, 3} {
			threads.Go(func() {
				for range 1 + c.intN(4) {
					err := c.contend(lease, c.upTo(5*time.Second))
					if code := status.Code(err); code != codes.DeadlineExceeded && code != codes.Unavailable {
						c.Errorf("lease %d: got %v; want DeadlineExceeded or Unavailable", lease, err)
					}
				}
			})
		}
		for range c.intN(4) {
			c.pause(5 * time.Second)
			c.restartGracefully(c.intN(len(c.members)))
		}
		threads.Wait()
		time.Sleep(time.Minute)
		if !c.has("q/1") || c.has("q/2") || c.has("q/3") {
			c.Errorf("keys of the holder and the two waiters exist: %t, %t, %t", c.has("q/1"), c.has("q/2"), c.has("q/3"))
		}
	})
}
