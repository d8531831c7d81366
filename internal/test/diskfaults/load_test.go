package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/test/runner"
)

// underLoad is a cluster of three while clients write.
type underLoad struct {
	*cluster
	load *load
}

// runUnderLoad performs steps on a cluster of this binary, with this value of --test-disk. The steps return the member
// that had a fault. Each member must then have all acknowledged keys, and the faulty one must vote.
func runUnderLoad(t testing.TB, binary, testDisk string, steps func(*underLoad) (faulty int)) *load {
	u, trial, s := &underLoad{}, newTrial(t), holdfast()
	trial.Bin.Holdfast, trial.Env = binary, []string{"HOLDFAST_ALLOW_TEST_DISK=yes"}
	s.flags = map[string]string{"test-disk": testDisk}
	err := trial.Try(func() {
		u.cluster = newCluster(trial, s)
		u.startReady(all...)
		u.write(groupKeys, all...)
		u.load = startLoad(t, trial)
		faulty := steps(u)
		u.load.end()
		u.awaitBack(all...)
		u.Must("check the members", u.verdict())
		u.victim, u.others = faulty, []int{all[faulty%3], all[(faulty+1)%3]}
		if !u.victimVotes() {
			t.Error("two members are no majority")
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	return u.load
}

// awaitBack waits until these members have logged that they serve, and have all keys.
func (u *underLoad) awaitBack(ns ...int) {
	u.awaitReady(recoveryTime, ns...)
	u.Await(ns...)
}

func (u *underLoad) zeroSector(n int) {
	u.Must("zero a sector", zeroSector(u.locate(n, keyName(groupKeys/2))))
}

// load is a few clients that write while members come and go.
type load struct {
	t        testing.TB
	ledger   *runner.Ledger
	cancel   context.CancelFunc
	clients  sync.WaitGroup
	written  [4]atomic.Int64 // acknowledged keys of each client
	retries  [4]int
	timeouts [4]int // retries after the server's request timeout
	slowest  [4]time.Duration
}

func startLoad(t testing.TB, trial *runner.Trial) *load {
	ctx, cancel := context.WithCancel(t.Context())
	l := &load{t: t, ledger: trial.Member(1).Ledger, cancel: cancel}
	t.Cleanup(l.clients.Wait)
	for i := range l.written {
		c, err := trial.Connect(t.Context(), all...)
		trial.Must("connect", err)
		l.clients.Go(func() {
			defer c.Close()
			for ctx.Err() == nil {
				if err := l.put(c, i); err != nil {
					t.Errorf("client %d: %v", i, err)
					return
				}
				time.Sleep(5 * time.Millisecond)
			}
		})
	}
	return l
}

func loadKey(client int, n int64) string {
	return fmt.Sprintf("%sload/%d/%06d", runner.Kept, client, n)
}

// put writes a client's next key. "Unavailable" is what clients are told when the leader changes or their member ends;
// they try again, and nothing else may go wrong.
func (l *load) put(c *clientv3.Client, client int) error {
	begin := time.Now()
	ctx, cancel := context.WithTimeout(l.t.Context(), patience)
	defer cancel()
	for {
		key := loadKey(client, l.written[client].Load())
		_, err := c.Put(ctx, key, "v")
		if err == nil {
			l.ledger.Record(key, "v")
			l.written[client].Add(1)
			l.slowest[client] = max(l.slowest[client], time.Since(begin))
			return nil
		}
		var refused rpctypes.EtcdError
		if status.Code(err) != codes.Unavailable && !(errors.As(err, &refused) && refused.Code() == codes.Unavailable) {
			return err
		}
		l.retries[client]++
		if strings.Contains(err.Error(), "request timed out") {
			l.timeouts[client]++
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// acknowledged returns the number of acknowledged keys of each client.
func (l *load) acknowledged() (keys [4]int64) {
	for client := range keys {
		keys[client] = l.written[client].Load()
	}
	return keys
}

// awaitWrites waits until each client has n more acknowledged keys. The time limit applies to each key, so a slow disk
// doesn't fail the test.
func (l *load) awaitWrites(n int64) {
	l.t.Helper()
	for client, before := range l.acknowledged() {
		for key := before; key < before+n; key++ {
			poll.Until(l.t, loadKey(client, key), func() bool { return l.written[client].Load() > key })
		}
	}
}

func (l *load) end() {
	l.cancel()
	l.clients.Wait()
	l.t.Logf("acknowledged %v, tried again %v, the slowest took %v", l.acknowledged(), l.retries, l.slowest)
	if keys := l.acknowledged(); slices.Contains(keys[:], 0) {
		l.t.Error("a client has written nothing")
	}
}
