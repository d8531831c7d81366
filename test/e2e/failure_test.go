package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"regexp"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// leaderOf returns the leader, as soon as a running member reports one that runs.
func leaderOf(t testing.TB, c *proc.Cluster) (leader *proc.Member) {
	t.Helper()
	ids := map[uint64]*proc.Member{}
	poll.Until(t, "a leader", func() bool {
		for _, m := range c.Members {
			if !m.Running() {
				continue
			}
			status, err := statusOf(timeout(t, 5*time.Second), t, m)
			if err != nil {
				continue
			}
			ids[status.Header.MemberId] = m
			if leader = ids[status.Leader]; leader != nil && leader.Running() {
				return true
			}
		}
		return false
	})
	return leader
}

func statusOf(ctx context.Context, t testing.TB, m *proc.Member) (*clientv3.StatusResponse, error) {
	return connect(t, m.ClientURL).Status(ctx, m.ClientURL)
}

// write puts keys from several goroutines, and returns once 200 puts are acknowledged. The goroutines continue until
// stop is called, which returns the acknowledged keys.
func write(t *testing.T, endpoints []string, prefix string) (stop func() map[string]string) {
	ctx, cancel := context.WithCancel(t.Context())
	acknowledged := map[string]string{}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for w := range 8 {
		client := connect(t, endpoints[w%len(endpoints)])
		wg.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				k, v := fmt.Sprintf("%s%d/%05d", prefix, w, i), fmt.Sprint(i)
				if _, err := client.Put(ctx, k, v); err == nil {
					mu.Lock()
					acknowledged[k] = v
					mu.Unlock()
				}
			}
		})
	}
	for n := range 200 { // the time limit applies to each put, so a slow disk doesn't fail the test
		poll.Until(t, "another acknowledged put", func() bool {
			mu.Lock()
			defer mu.Unlock()
			return len(acknowledged) > n
		})
	}
	return func() map[string]string { cancel(); wg.Wait(); return acknowledged }
}

// mustHave reads the keys through one member and compares them. A serializable read returns what that member itself
// holds.
func mustHave(t *testing.T, m *proc.Member, prefix string, want map[string]string, opts ...clientv3.OpOption) {
	t.Helper()
	opts = append(opts, clientv3.WithPrefix())
	got := must(connect(t, m.ClientURL).Get(patient(t), prefix, opts...))(t)
	have := map[string]string{}
	for _, kv := range got.Kvs {
		have[string(kv.Key)] = string(kv.Value)
	}
	for k, v := range want {
		if have[k] != v {
			t.Fatalf("%s = %q on %s, acknowledged was %q (%d of %d keys are there)", k, have[k], m.Name, v, len(have), len(want))
		}
	}
}

// TestKillKeepsAcknowledged kills all members during writes, three times, and then reads every acknowledged key.
func TestKillKeepsAcknowledged(t *testing.T) {
	t.Parallel()
	for _, members := range []int{1, 3} {
		t.Run(fmt.Sprint(members), func(t *testing.T) {
			t.Parallel()
			c := startCluster(t, members)
			for round := range 3 {
				prefix := fmt.Sprintf("r%d/", round)
				stop := write(t, c.Endpoints(), prefix)
				if err := c.KillAll(); err != nil {
					t.Fatal(err)
				}
				acknowledged := stop()
				c.StartAllForTest(t)
				for _, m := range c.Members {
					mustHave(t, m, prefix, acknowledged)
				}
				if members == 1 {
					mustHave(t, c.Members[0], prefix, acknowledged, clientv3.WithSerializable())
				}
			}
		})
	}
}

// TestWatchAndLeaseSurviveLeaderKill kills the leader twice. Each time another member leads, the old one comes back as
// a follower, and the watch and the lease go on.
func TestWatchAndLeaseSurviveLeaderKill(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	client := connect(t, c.Endpoints()...)
	ctx := patient(t)
	lease := must(client.Grant(ctx, 60))(t).ID
	first := must(client.Put(ctx, "w/0", "v", clientv3.WithLease(lease)))(t).Header.Revision
	w := client.Watch(ctx, "w/", clientv3.WithPrefix(), clientv3.WithRev(first))
	u := &user{T: t, cluster: c, client: client, prefix: "w/"}
	for i := range 2 {
		leader := leaderOf(t, c)
		if err := leader.Kill(); err != nil {
			t.Fatal(err)
		}
		putUntilDone(ctx, t, client, fmt.Sprintf("w/%d", i+1), "v")
		if next := leaderOf(t, c); next == leader {
			t.Fatal("the killed member still counts as the leader")
		}
		if err := leader.Restart(patient(t)); err != nil {
			t.Fatal(err)
		}
	}
	if got := u.describe(u.collect(w, 3)); got != "PUT 0=v v1 | PUT 1=v v1 | PUT 2=v v1" {
		t.Errorf("the watch received %s", got)
	}
	if live := must(client.TimeToLive(ctx, lease, clientv3.WithAttachedKeys()))(t); live.TTL <= 0 || len(live.Keys) != 1 {
		t.Errorf("the lease after two leaders were killed: %+v", live)
	}
	sameHashes(u, 0)
}

// TestWatchesThatRequireLeaderSurviveItsKill kills the leader three times. Clients that watched at it go to another
// member while none leads; the Go client gives a watch up for good that ends with "no leader".
func TestWatchesThatRequireLeaderSurviveItsKill(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	ctx := patient(t)
	watches := make([]clientv3.WatchChan, 30)
	for i := range watches {
		watches[i] = connect(t, c.Endpoints()...).Watch(clientv3.WithRequireLeader(ctx), "k", clientv3.WithPrefix(), clientv3.WithCreatedNotify())
		if r := <-watches[i]; !r.Created {
			t.Fatalf("watch %d didn't begin: %+v", i, r)
		}
	}
	client := connect(t, c.Endpoints()...)
	for round := range 3 {
		leader := leaderOf(t, c)
		if err := leader.Kill(); err != nil {
			t.Fatal(err)
		}
		key := fmt.Sprintf("k%d", round)
		putUntilDone(ctx, t, client, key, "v")
		for i, w := range watches {
			if r := <-w; r.Err() != nil || len(r.Events) != 1 || string(r.Events[0].Kv.Key) != key {
				t.Fatalf("round %d: watch %d got %+v, error %v; want the put of %s", round, i, r, r.Err(), key)
			}
		}
		if err := leader.Restart(patient(t)); err != nil {
			t.Fatal(err)
		}
	}
}

// putUntilDone repeats a put until it is acknowledged.
func putUntilDone(ctx context.Context, t *testing.T, client *clientv3.Client, k, v string) {
	t.Helper()
	retry(ctx, t, func(ctx context.Context) error {
		// Put only if absent, so that an attempt whose response was lost is not followed by a second version.
		return errorOf(client.Txn(ctx).If(clientv3.Compare(clientv3.Version(k), "=", 0)).Then(clientv3.OpPut(k, v)).Commit())
	})
}

// TestDeposedLeaderServesNoStaleRead pauses the leader until another leader has overwritten a key. When the old leader
// resumes, only the missing quorum keeps it from serving the old value: its election timeout has not passed, and no
// message of the new term reaches it.
func TestDeposedLeaderServesNoStaleRead(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	ctx := patient(t)
	old, others := c.Members[0], c.Members[1:]
	check := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	check(old.Kill(), old.Start("--election-timeout=50000"), old.WaitReady(ctx))
	deposed := connect(t, old.ClientURL)
	putUntilDone(ctx, t, deposed, "ready", "")
	id := must(deposed.Put(ctx, "k", "old"))(t).Header.MemberId
	retry(ctx, t, func(ctx context.Context) error { // a transfer is abandoned after an election timeout
		return errorOf(connect(t, leaderOf(t, c).ClientURL).MoveLeader(ctx, id))
	})
	putUntilDone(ctx, t, deposed, "leads", "")

	// Restarted members have no connection in which their messages could wait for the old leader.
	check(old.Pause(), others[0].Kill(), others[1].Kill(), others[0].Start(), others[1].Start())
	check(others[0].WaitReady(ctx), others[1].WaitReady(ctx))
	client := connect(t, others[0].ClientURL, others[1].ClientURL)
	putUntilDone(ctx, t, client, "elected", "")
	must(client.Put(ctx, "k", "new"))(t)
	check(others[0].Kill(), others[1].Kill(), old.Resume())

	if got := must(deposed.Get(ctx, "k", clientv3.WithSerializable()))(t); string(got.Kvs[0].Value) != "old" {
		t.Fatalf("the old leader is not cut off: %v", got.Kvs)
	}
	expectNoLinearizableRead(t, deposed, "k")

	check(others[0].Start(), others[1].Start())
	putUntilDone(ctx, t, deposed, "follows", "")
	if got := must(deposed.Get(ctx, "k"))(t); string(got.Kvs[0].Value) != "new" {
		t.Fatalf("with a quorum again: %v", got.Kvs)
	}
	check(c.WaitReady(ctx))
	sameHashes(&user{T: t, cluster: c, client: client}, 0)
}

// expectNoLinearizableRead tries each kind of read that takes its own path through the server.
func expectNoLinearizableRead(t *testing.T, client *clientv3.Client, key string) {
	one, many := clientv3.OpGet(key), clientv3.OpGet(key, clientv3.WithPrefix())
	ctx := timeout(t, time.Second)
	var reads sync.WaitGroup
	for name, op := range map[string]clientv3.Op{
		"a key": one, "a key in a Txn": clientv3.OpTxn(nil, []clientv3.Op{one}, nil),
		"a prefix": many, "a prefix in a Txn": clientv3.OpTxn(nil, []clientv3.Op{many}, nil),
	} {
		reads.Go(func() {
			if _, err := client.Do(ctx, op); err == nil {
				t.Errorf("a linearizable read of %s was served without a quorum", name)
			}
		})
	}
	reads.Wait()
}

// TestLaggingMemberGetsSnapshot: a member that missed more than the others keep in their logs gets a snapshot and ends
// up with equal data. etcd makes snapshots after a number of entries, Holdfast after a number of bytes of log, of which
// fewer are enough in quiet times. It keeps the log from the older of its last two snapshots on, and 64 MiB at least. So
// this test writes many entries, and is quiet twice.
func TestLaggingMemberGetsSnapshot(t *testing.T) {
	t.Parallel()
	const keys, rounds, valueBytes = 40, 10, 300 << 10
	c := startCluster(t, 3, "--snapshot-count=50", "--snapshot-catchup-entries=5")
	laggingMember := c.Members[2]
	client := connect(t, c.Members[0].ClientURL, c.Members[1].ClientURL)
	ctx := timeout(t, 6*time.Minute)
	must(client.Put(ctx, "before", "v"))(t)
	if err := laggingMember.Kill(); err != nil {
		t.Fatal(err)
	}
	lease := must(client.Grant(ctx, 500))(t).ID
	putUntilDone(ctx, t, client, "other", "v") // the killed member may have led
	for i := range keys * rounds {
		value := fmt.Sprintf("%0*d", valueBytes, i)
		must(client.Put(ctx, fmt.Sprintf("k%02d", i%keys), value, clientv3.WithLease(lease)))(t)
		if i == 3*keys-1 {
			awaitSnapshots(t, 1, c.Members[:2])
		}
	}
	awaitSnapshots(t, 2, c.Members[:2])
	must(client.Delete(ctx, "k1", clientv3.WithPrefix()))(t)
	if err := laggingMember.Restart(patient(t)); err != nil {
		t.Fatal(err)
	}
	sameHashes(&user{T: t, cluster: c, client: client}, 0)
	own := connect(t, laggingMember.ClientURL)
	if got := must(own.Get(ctx, "k", clientv3.WithPrefix(), clientv3.WithCountOnly(), clientv3.WithSerializable()))(t); got.Count != keys-10 {
		t.Errorf("the lagging member has %d keys, want %d", got.Count, keys-10)
	}
	if live := must(own.TimeToLive(ctx, lease, clientv3.WithAttachedKeys()))(t); len(live.Keys) != keys-10 {
		t.Errorf("the lease has %d keys, want %d", len(live.Keys), keys-10)
	}
	poll.Until(t, "the lagging member to install a snapshot", func() bool { return tookSnapshot.Match(must(laggingMember.Log())(t)) })
}

// awaitSnapshots waits until each of the members has so many snapshots. etcd keeps them one folder deeper.
func awaitSnapshots(t *testing.T, number int, members []*proc.Member) {
	t.Helper()
	for _, m := range members {
		count := func(pattern string) int { return len(must(filepath.Glob(filepath.Join(m.DataDir, pattern)))(t)) }
		poll.Until(t, fmt.Sprintf("%d snapshots on %s", number, m.Name), func() bool {
			return count("member/snap/*.snap") >= number
		})
	}
}

// tookSnapshot matches the log message of a member that installed a snapshot: Holdfast's, or etcd's.
var tookSnapshot = regexp.MustCompile(`snapshot installed|applied snapshot`)

// transferred matches the log message of a leader that has transferred leadership: Holdfast's, or etcd's. If the votes
// take long to sync, Holdfast stops without waiting for the result.
var transferred = regexp.MustCompile(`transferred leadership|leadership transfer (finished|failed.*deadline exceeded)`)

// TestStopTransfersLeadership: on SIGTERM the leader transfers leadership before it exits, so that the cluster needn't
// wait for an election timeout, and idle clients don't delay the exit. Then its ports are free. BenchmarkLeaderStop
// measures the duration.
func TestStopTransfersLeadership(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, "--election-timeout=10000") // a pause on a busy machine must not add a term
	leader := leaderOf(t, c)
	ctx := patient(t)
	var follower *proc.Member
	for _, m := range c.Members {
		if m != leader {
			follower = m
		}
	}
	before := must(statusOf(ctx, t, follower))(t)
	if err := leader.Stop(poll.Limit); err != nil {
		t.Fatal(err)
	}
	log := must(leader.Log())(t)
	if !transferred.Match(log) {
		t.Errorf("the leader exited without a transfer:\n%s", log)
	}
	if bytes.Contains(log, []byte("closing client connections that are still in use")) {
		t.Errorf("the leader drained its clients until a timeout:\n%s", log)
	}
	catchUp(t, follower) // the old leader may hear of its successor before this member does
	after := must(statusOf(ctx, t, follower))(t)
	if after.Leader == before.Leader || after.Leader == 0 || after.RaftTerm != before.RaftTerm+1 {
		t.Errorf("after the leader was stopped: leader %x term %d, before %x term %d", after.Leader, after.RaftTerm, before.Leader, before.RaftTerm)
	}
	for _, url := range []string{leader.ClientURL, leader.PeerURL} {
		l, err := net.Listen("tcp", host(url))
		if err != nil {
			t.Errorf("the port is not free: %v", err)
			continue
		}
		l.Close()
	}
}

// BenchmarkLeaderStop measures the time from SIGTERM to the exit of a leader that has idle clients, and fails if a stop
// takes more than 3 seconds.
func BenchmarkLeaderStop(b *testing.B) {
	c := proc.StartForTest(b, proc.Options{Binary: serverBinary, Members: 3})
	for b.Loop() {
		b.StopTimer()
		c.StartAllForTest(b)
		leader := leaderOf(b, c)
		b.StartTimer()
		if err := leader.Stop(3 * time.Second); err != nil {
			b.Fatal(err)
		}
	}
}

// TestNothingAcknowledgedWithoutQuorum: with two of three members down, the third acknowledges no write and answers no
// linearizable read, but serializable ones. When another member returns, the cluster serves again.
func TestNothingAcknowledgedWithoutQuorum(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	ctx := patient(t)
	last := connect(t, c.Members[0].ClientURL)
	must(last.Put(ctx, "k", "v"))(t)
	must(last.Get(ctx, "k"))(t)
	for _, m := range c.Members[1:] {
		if err := m.Kill(); err != nil {
			t.Fatal(err)
		}
	}
	short, cancel := context.WithTimeout(ctx, 1500*time.Millisecond)
	defer cancel()
	if _, err := last.Put(short, "k", "lonely"); err == nil {
		t.Error("a put was acknowledged without a quorum")
	}
	short, cancel = context.WithTimeout(ctx, 1500*time.Millisecond)
	defer cancel()
	if got, err := last.Get(short, "k"); err == nil {
		t.Errorf("a linearizable read was served without a quorum: %v", got.Kvs)
	}
	if got := must(last.Get(ctx, "k", clientv3.WithSerializable()))(t); len(got.Kvs) != 1 {
		t.Errorf("serializable: %v", got.Kvs)
	}
	if err := c.Members[1].Restart(patient(t)); err != nil {
		t.Fatal(err)
	}
	must(last.Put(ctx, "k", "together"))(t)
	mustHave(t, c.Members[1], "k", map[string]string{"k": "together"})
}
