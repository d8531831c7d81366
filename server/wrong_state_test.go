package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/test/wrongstate"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/server/api/v3lockpb"
)

// spoilState gives a member that is stopped a snapshot in which another value stands than
// its log has: as if its memory had failed when it applied the put.
func spoilState(t testing.TB, cfg Config, member, cluster uint64, from, to string) {
	t.Helper()
	if err := wrongstate.Replace(cfg.DataDir, member, cluster, from, to); err != nil {
		t.Fatal(err)
	}
}

// outvote gives a member a wrong value of a key. It answers with that, until it finds out by
// comparing its state, and ends.
func (c *cluster) outvote(i int, key string) {
	c.t.Helper()
	if _, err := c.client(0).Put(within(c.t, poll.Limit), key, "right "+key); err != nil {
		c.t.Fatal(err)
	}
	c.put("behind it")
	st := c.members[i].Status()
	c.halt(i)
	spoilState(c.t, c.configs[i], st.Member, st.Cluster, "right "+key, "wrong "+key)
	c.start(i)
	c.readyOrEnded(i)                                                                    // on a busy machine it may find out first, or before it is asked
	if got, err := c.readOn(i, key, 10*time.Second); err == nil && got != "wrong "+key { // expires if the member has ended
		c.t.Fatalf("its state is sound: %q", got)
	}
	for n := range 10 {
		c.put(fmt.Sprint(n), 0, 1)
	}
	c.await("end of the member", func() bool {
		select {
		case <-c.members[i].Stopped():
			return true
		default:
			return false
		}
	})
	if err := c.members[i].Err(); !errors.Is(err, replica.ErrDiverged) {
		c.t.Fatal(err)
	}
}

// valueOn returns a key's value in one member's own state.
func (c *cluster) valueOn(i int, key string) string {
	c.t.Helper()
	value, err := c.readOn(i, key, poll.Limit)
	if err != nil {
		c.t.Fatal(err)
	}
	return value
}

func (c *cluster) readOn(i int, key string, limit time.Duration) (string, error) {
	c.t.Helper()
	got, err := c.client(i).Get(within(c.t, limit), key, clientv3.WithSerializable())
	if err != nil {
		return "", err
	}
	if len(got.Kvs) != 1 {
		return "", fmt.Errorf("%d keys", len(got.Kvs))
	}
	return string(got.Kvs[0].Value), nil
}

func comparingOften(cfg *Config) {
	cfg.Seams.HashEntries, cfg.Seams.StatesPause = 8, 50*time.Millisecond
}

// A member answers falsely, since its state isn't what its log says. It finds out by
// comparing, and gets the state of the others, while clients of these notice nothing.
func TestMemberWithWrongStateIsTakenInAgain(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, comparingOften)
	c.outvote(2, "key")
	c.startAgain(2)
	c.await("three voters", func() bool { return c.voters(0) == 3 })
	if got := c.valueOn(2, "key"); got != "right key" {
		t.Errorf("taken in again, it reads %q", got)
	}
}

// The state of a member differs again and again, as with bad memory. It waits before it joins
// once more, and in the end stays out, and says so to its log, to probes and to `holdfast status`.
func TestMemberWithBadMemoryStaysOut(t *testing.T) {
	t.Parallel()
	var logs syncBuffer
	pause := 300 * time.Millisecond
	c := newCluster(t, 3, comparingOften, func(cfg *Config) {
		cfg.Seams.RejoinPauses = []time.Duration{0, pause}
		cfg.Logger = slog.New(slog.NewTextHandler(&logs, nil))
	})
	for n, key := range []string{"a", "b"} {
		c.outvote(2, key)
		began := time.Now()
		c.startAgain(2)
		c.await("three voters", func() bool { return c.voters(0) == 3 })
		if waited := strings.Contains(logs.String(), "rejoining in 300ms"); waited != (n == 1) || waited && time.Since(began) < pause {
			t.Errorf("time %d: after %v; waited %t", n, time.Since(began), waited)
		}
	}
	c.outvote(2, "c")
	third := c.configs[2]
	starting, stop := context.WithCancel(context.Background())
	third.Starting = starting
	ended := make(chan error, 1)
	go func() {
		_, err := Start(third)
		ended <- err
	}()
	const want = "3 times in a row, so automatic rejoin has stopped: replace the machine (holdfast member replace n3)"
	c.await("the reason in the log", func() bool { return strings.Contains(logs.String(), want) })
	c.await("the reason in /readyz", func() bool { return strings.Contains(fetch(t, third.ListenClientURLs+"/readyz"), want) })
	stop()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("it ended with %v", err)
	}
	remove(t, third.DataDir, "member/wrong-state.json") // the machine was repaired
	c.startAgain(2)
	c.await("three voters", func() bool { return c.voters(0) == 3 })
}

// A diverged member can't exit before its disk has recorded the verdict. While that disk hangs, no client may get the
// wrong state, and a client with all endpoints must continue at the other members.
func TestOutvotedMemberDismissesItsClients(t *testing.T) {
	t.Parallel()
	const hashEntries = 64
	var gate sync.RWMutex
	c := newCluster(t, 3, comparingOften, func(cfg *Config) { cfg.Seams.HashEntries = hashEntries })
	ctx := within(t, poll.Limit)
	if _, err := c.client(0).Put(ctx, "key", "right value"); err != nil {
		t.Fatal(err)
	}
	c.put("a later entry, which records the commit")
	st := c.members[2].Status()
	c.halt(2)
	spoilState(t, c.configs[2], st.Member, st.Cluster, "right value", "wrong value")
	c.configs[2].Seams.FS = gatedDisk{disk.OS{}, &gate}
	c.start(2)
	c.readyOrEnded(2)
	bad, healthy, all := c.members[2], c.client(0, 1), c.client(2)
	watch := all.Watch(ctx, "watched", clientv3.WithCreatedNotify())
	<-watch // the stream is at the corrupt member
	all.SetEndpoints(c.client().Endpoints()...)
	backup, err := bad.member.Backup(ctx)
	if err != nil {
		t.Fatal(err)
	}
	defer backup.Close()
	c.queueForLock(ctx, 2)

	gate.Lock()
	resume := sync.OnceFunc(gate.Unlock)
	defer resume()
	for range hashEntries {
		_, _ = healthy.Put(ctx, "filler", "x") // a put may fail if the corrupt member leads; the wait below decides
	}
	c.await("the closed client port", func() bool { return !accepts(c.configs[2].ListenClientURLs) })
	c.await("the refusal of a read", func() bool {
		_, err := bad.member.View(ctx, false)
		return errors.Is(err, replica.ErrDiverged)
	})
	if _, err := backup.Read(make([]byte, 1)); !errors.Is(err, replica.ErrDiverged) {
		t.Errorf("a backup in progress continues: %v", err)
	}
	c.await("a healthy leader", func() bool {
		leader := uint64(c.members[0].Status().Raft.Leader)
		return leader != 0 && leader != st.Member
	})
	c.await("the deletion of the waiter's key", func() bool { return countKeys(ctx, healthy, "lock/") == 1 })
	for range 10 {
		got, err := all.Get(ctx, "key", clientv3.WithSerializable())
		if err != nil || string(got.Kvs[0].Value) != "right value" {
			t.Fatalf("a read after the verdict: %v, %v", got, err)
		}
	}
	for range 10 {
		if _, err := all.Put(ctx, "watched", "x"); err != nil {
			t.Fatalf("a put after the verdict: %v", err)
		}
	}
	if event := <-watch; len(event.Events) == 0 || event.Header.MemberId == st.Member {
		t.Errorf("the watch hasn't moved to another member: %+v", event)
	}
	select {
	case <-bad.member.Failed():
		t.Fatalf("the member has failed before its disk recorded the verdict: %v", bad.member.Err())
	default:
	}
	resume()
	awaitStop(t, bad, poll.Limit)
	if !errors.Is(bad.Err(), replica.ErrDiverged) {
		t.Errorf("the member ended with %v", bad.Err())
	}
	c.startAgain(2)
}

// queueForLock acquires the lock "lock", and returns once a second call waits for that lock at member i.
func (c *cluster) queueForLock(ctx context.Context, i int) {
	c.t.Helper()
	holder := c.client(0)
	if _, err := holder.Put(ctx, "lock/1", ""); err != nil {
		c.t.Fatal(err)
	}
	lease, err := holder.Grant(ctx, 3600)
	if err != nil {
		c.t.Fatal(err)
	}
	locks := v3lockpb.NewLockClient(c.client(i).ActiveConnection())
	go func() {
		_, _ = locks.Lock(ctx, &v3lockpb.LockRequest{Name: []byte("lock"), Lease: int64(lease.ID)}) // the call never succeeds
	}()
	c.await("the waiter's key at its member", func() bool { return countKeys(ctx, c.client(i), "lock/") == 2 })
}

// countKeys returns the number of keys with a prefix, or -1 after an error.
func countKeys(ctx context.Context, client *clientv3.Client, prefix string) int64 {
	got, err := client.Get(ctx, prefix, clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err != nil {
		return -1
	}
	return got.Count
}

// accepts reports whether a process listens at an HTTP URL.
func accepts(url string) bool {
	conn, err := net.Dial("tcp", strings.TrimPrefix(url, "http://"))
	if err != nil {
		return false
	}
	conn.Close()
	return true
}
