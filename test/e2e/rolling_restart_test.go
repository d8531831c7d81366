package e2e

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// rollingCalls are the calls of TestRollingRestart. Each gets a key of its own, and the number of
// its earlier successes. The writes check that each of those took effect exactly once.
var rollingCalls = map[string]func(ctx context.Context, c *clientv3.Client, key string, done int64) error{
	"put": func(ctx context.Context, c *clientv3.Client, key string, done int64) error {
		r, err := c.Put(ctx, key, "v", clientv3.WithPrevKV())
		if err == nil && r.PrevKv.GetVersion() != done {
			err = fmt.Errorf("version %d after %d puts", r.PrevKv.GetVersion(), done)
		}
		return err
	},
	"txn that requires a leader": func(ctx context.Context, c *clientv3.Client, key string, done int64) error {
		r, err := c.Txn(clientv3.WithRequireLeader(ctx)).If(clientv3.Compare(clientv3.Version(key), "=", done)).Then(clientv3.OpPut(key, "v")).Commit()
		if err == nil && !r.Succeeded {
			err = fmt.Errorf("the version is not %d", done)
		}
		return err
	},
	"read-only txn": func(ctx context.Context, c *clientv3.Client, key string, _ int64) error {
		_, err := c.Txn(ctx).Then(clientv3.OpGet(key)).Commit()
		return err
	},
	"get and delete": func(ctx context.Context, c *clientv3.Client, key string, _ int64) error {
		_, err := c.Get(ctx, key)
		if err == nil {
			_, err = c.Delete(ctx, key)
		}
		return err
	},
	"lease": func(ctx context.Context, c *clientv3.Client, _ string, _ int64) error {
		lease, err := c.Grant(ctx, 60)
		if err == nil {
			_, err = c.KeepAliveOnce(ctx, lease.ID)
		}
		if err == nil {
			_, err = c.TimeToLive(ctx, lease.ID)
		}
		if err == nil {
			_, err = c.Revoke(ctx, lease.ID)
		}
		return err
	},
}

// TestRollingRestart: leaders and followers are restarted with SIGTERM under load. No call fails, and
// a watcher misses no event.
func TestRollingRestart(t *testing.T) {
	needsHoldfast(t) // etcd fails requests when its leader stops
	t.Parallel()
	for _, server := range []string{"holdfast", "grpc-go"} {
		t.Run(server, func(t *testing.T) {
			c := proc.StartForTest(t, proc.Options{Binary: serverBinary, Members: 3, Env: []string{"ETCD_RPC_SERVER=" + server}})
			client := must(clientv3.New(clientv3.Config{Endpoints: c.Endpoints(), DialOptions: []grpc.DialOption{
				// The client reconnects while a member is still starting.
				grpc.WithConnectParams(grpc.ConnectParams{Backoff: backoff.Config{BaseDelay: 5 * time.Millisecond, MaxDelay: 5 * time.Millisecond}, MinConnectTimeout: 20 * time.Second}),
			}}))(t)
			defer client.Close()
			ctx := patient(t)
			events := client.Watch(ctx, "put/0", clientv3.WithRev(1))
			calls, stopLoad := startRollingLoad(ctx, t, client)
			defer stopLoad()
			for round := range 6 {
				next := calls.Load() + 300
				poll.Until(t, "300 more calls", func() bool { return calls.Load() >= next || t.Failed() })
				m := c.Members[round/2]
				if round%2 == 1 {
					m = leaderOf(t, c)
				}
				if err := m.Stop(poll.Limit); err != nil {
					t.Fatal(err)
				}
				if err := m.Restart(ctx); err != nil {
					t.Fatal(err)
				}
			}
			stopLoad()
			expectVersions(t, events, must(client.Get(ctx, "put/0"))(t).Kvs[0].Version)
		})
	}
}

// startRollingLoad runs each of rollingCalls on several goroutines until stop, and counts the calls.
func startRollingLoad(ctx context.Context, t *testing.T, client *clientv3.Client) (calls *atomic.Int64, stop func()) {
	calls = new(atomic.Int64)
	var stopped atomic.Bool
	var workers sync.WaitGroup
	for name, call := range rollingCalls {
		for i := range 6 {
			workers.Go(func() {
				for done := int64(0); !stopped.Load(); done++ {
					if err := call(ctx, client, fmt.Sprint(name, "/", i), done); err != nil {
						t.Errorf("%s: %v", name, err)
						return
					}
					calls.Add(1)
				}
			})
		}
	}
	return calls, func() {
		stopped.Store(true)
		workers.Wait()
	}
}

// expectVersions reads the events of one key, which must have the versions 1 to last in order.
func expectVersions(t *testing.T, events clientv3.WatchChan, last int64) {
	t.Helper()
	for version := int64(0); version < last; {
		r, open := <-events
		if !open || r.Err() != nil {
			t.Fatalf("the watch ended at version %d of %d: %v", version, last, r.Err())
		}
		for _, ev := range r.Events {
			if version++; ev.Kv.Version != version {
				t.Fatalf("event with version %d, want %d", ev.Kv.Version, version)
			}
		}
	}
}
