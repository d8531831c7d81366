package server

import (
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/internal/health/capacity"
	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// smallMemory allows 4.6 MiB of data.
const smallMemory = 16 << 20

// withMemory gives each member its limit. The members share the test's heap, so they measure used instead.
func withMemory(used *atomic.Int64, limits ...int64) func(*Config) {
	return func(cfg *Config) {
		cfg.MemoryLimitBytes, limits = limits[0], limits[1:]
		cfg.Seams.MemoryUsage = func() capacity.Usage { return capacity.Usage{Live: used.Load()} }
	}
}

func isMemoryFull(err error) bool {
	return status.Code(err) == codes.ResourceExhausted && strings.Contains(err.Error(), "not enough memory")
}

// fillMemory puts 6.25 MiB, and reports whether a put was refused. The refused put must have had no effect.
func fillMemory(t *testing.T, cli *clientv3.Client) (refused bool) {
	t.Helper()
	ctx := within(t, time.Minute)
	for i := range 25 {
		key := fmt.Sprint("fill/", i)
		if _, err := cli.Put(ctx, key, strings.Repeat("v", 256<<10)); isMemoryFull(err) {
			if got, err := cli.Get(ctx, key); err != nil || len(got.Kvs) > 0 && got.Kvs[0].ModRevision == got.Header.Revision {
				t.Fatalf("the refused put was stored, or can't be read: %v", err)
			}
			return true
		} else if err != nil {
			t.Fatal(err)
		}
	}
	return false
}

func TestMemoryFull(t *testing.T) {
	var log syncBuffer
	c := newCluster(t, 1, withMemory(new(atomic.Int64), smallMemory), func(cfg *Config) { cfg.Logger = slog.New(slog.NewTextHandler(&log, nil)) })
	cli, ctx := c.client(), within(t, time.Minute)
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	lease, err := cli.Grant(ctx, 600)
	must(lease, err)
	if !fillMemory(t, cli) {
		t.Fatal("no put was refused")
	}
	poll.Until(t, "the warning that memory is full", func() bool { return strings.Contains(log.String(), "memory is full") })
	c.restart(t)
	cli = c.client()
	_, grant := cli.Grant(ctx, 600)
	_, txn := cli.Txn(ctx).Else(clientv3.OpTxn(nil, []clientv3.Op{clientv3.OpPut("k", "v")}, nil)).Commit()
	_, put := cli.Put(ctx, "k", "v")
	if !isMemoryFull(grant) || !isMemoryFull(txn) || !isMemoryFull(put) {
		t.Errorf("after a restart: grant: %v; txn: %v; put: %v", grant, txn, put)
	}
	if st, err := cli.Status(ctx, cli.Endpoints()[0]); err != nil || len(st.Errors) != 1 || !strings.HasPrefix(st.Errors[0], "[memory-full] ") {
		t.Errorf("status: %v, %v", st, err)
	}
	must(cli.KeepAliveOnce(ctx, lease.ID))
	must(cli.Revoke(ctx, lease.ID))
	must(cli.AlarmDisarm(ctx, &clientv3.AlarmMember{MemberID: c.members[0].MemberID(), Alarm: 1}))
	must(cli.Txn(ctx).Then(clientv3.OpDelete("fill/0")).Commit())
	deleted, err := cli.Delete(ctx, "fill/", clientv3.WithPrefix())
	must(deleted, err)
	must(cli.Compact(ctx, deleted.Header.Revision))
	must(cli.Put(ctx, "k", "v"))
}

func TestMemoryPressure(t *testing.T) {
	var used atomic.Int64
	c := newCluster(t, 1, withMemory(&used, 1<<30))
	cli, ctx := c.client(), within(t, time.Minute)
	used.Store(950 << 20)
	poll.Until(t, "a put to be refused", func() bool { _, err := cli.Put(ctx, "k", "v"); return isMemoryFull(err) })
	if _, err := cli.Delete(ctx, "k"); err != nil {
		t.Error(err)
	}
	used.Store(500 << 20)
	poll.Until(t, "a put to succeed", func() bool { _, err := cli.Put(ctx, "k", "v"); return err == nil })
}

// One member with little memory doesn't stop the other two, and applies what they commit. Once the quorum depends on
// that member, the others refuse for it.
func TestMemoryOfAMinority(t *testing.T) {
	const larger = 4 << 30
	c := newCluster(t, 3, withMemory(new(atomic.Int64), -1, larger, smallMemory))
	large, small, ctx := c.client(0), c.client(2), within(t, time.Minute)
	poll.Until(t, "the larger capacity", func() bool { return c.members[0].Status().MemoryCapacity == capacity.DataFor(larger) })
	if fillMemory(t, large) {
		t.Fatal("one member of three stopped the writes of the others")
	}
	if got, err := small.Get(ctx, "fill/", clientv3.WithPrefix(), clientv3.WithCountOnly()); err != nil || got.Count != 25 {
		t.Fatalf("the small member: %v, %v", got, err)
	}
	if _, err := small.Put(ctx, "k", "v"); !isMemoryFull(err) {
		t.Errorf("a put through the small member: %v", err)
	}
	if err := c.members[1].Stop(); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the status to name the full member", func() bool {
		return strings.HasSuffix(c.members[0].Status().MemoryFull, "full on "+c.members[2].Status().Name)
	})
	if _, err := large.Put(ctx, "k", "v"); !isMemoryFull(err) {
		t.Errorf("a put while the quorum depends on the small member: %v", err)
	}
	c.start(1)
	c.ready(1)
	poll.Until(t, "a put to succeed", func() bool { _, err := large.Put(ctx, "k", "v"); return err == nil })
}
