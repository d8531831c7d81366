package servertest_test

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/servertest"
)

func within(t *testing.T, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

// put retries, because a loaded machine can cause an election at any time.
func put(t *testing.T, client *clientv3.Client, key string) {
	t.Helper()
	poll.Until(t, "a put", func() bool { _, err := client.Put(within(t, 10*time.Second), key, "v"); return err == nil })
}

func has(t *testing.T, client *clientv3.Client, key string, options ...clientv3.OpOption) bool {
	t.Helper()
	got, err := client.Get(within(t, time.Minute), key, options...)
	if err != nil {
		t.Fatal(err)
	}
	return len(got.Kvs) == 1
}

func TestExample(t *testing.T) {
	t.Parallel()
	testFailover(t)
}

func TestMinorityMakesNoProgress(t *testing.T) {
	t.Parallel()
	c := servertest.Start(t, 3)
	old := c.Leader()
	minority := c.Client(old)
	c.Partition(old)
	leader := c.Leader()
	status, err := c.Client(leader).Status(within(t, time.Minute), c.Endpoints(leader)[0])
	if err != nil || leader == old || status.Leader != status.Header.MemberId {
		t.Fatalf("Leader returned %d after member %d was cut off; its status: %v, %v", leader, old, status, err)
	}
	put(t, c.Client(leader), "k")
	if _, err := minority.Get(within(t, 300*time.Millisecond), "k"); err == nil {
		t.Error("the minority served a linearizable read")
	}
	if has(t, minority, "k", clientv3.WithSerializable()) {
		t.Error("a write crossed the partition")
	}
	c.Heal()
	poll.Until(t, "the minority to catch up", func() bool { return has(t, minority, "k", clientv3.WithSerializable()) })
}

// tap is a relay in front of a member's peer port. It counts the connections that it accepts and, by protocol, those
// that carry any data.
type tap struct {
	listener net.Listener
	counts   atomic.Pointer[tapCounts] // for connections accepted from now on
}

type tapCounts struct{ accepted, http, raft atomic.Int64 }

func newTap(t *testing.T, target string) *tap {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	p := &tap{listener: l}
	p.counts.Store(&tapCounts{})
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			p.counts.Load().accepted.Add(1)
			go relay(c, target, p.counts.Load())
		}
	}()
	return p
}

func relay(c net.Conn, target string, counts *tapCounts) {
	defer c.Close()
	first := make([]byte, 4)
	if _, err := io.ReadFull(c, first); err != nil {
		return
	}
	if s := string(first); s == "GET " || s == "POST" {
		counts.http.Add(1)
	} else {
		counts.raft.Add(1)
	}
	member, err := net.Dial("tcp", target)
	if err != nil {
		return
	}
	go func() { _, _ = io.Copy(member, io.MultiReader(bytes.NewReader(first), c)); member.Close() }()
	_, _ = io.Copy(c, member)
}

// reset starts new counts, after every connection that is already established has been accepted.
func (p *tap) reset(t *testing.T) *tapCounts {
	c, err := net.Dial("tcp", p.listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_ = c.(*net.TCPConn).CloseWrite()
	_, _ = io.ReadAll(c) // the relay closes it, and connections are accepted in order
	p.counts.Store(&tapCounts{})
	return p.counts.Load()
}

// TestPartitionCutsRaftAndPeerHTTP watches a peer port from outside the package. The leader's corruption check
// provides peer HTTP requests, and a restart provides new Raft connections.
func TestPartitionCutsRaftAndPeerHTTP(t *testing.T) {
	t.Parallel()
	var taps []*tap
	c := servertest.Start(t, 3, func(cfg *server.Config) {
		p := newTap(t, strings.TrimPrefix(cfg.ListenPeerURLs, "http://"))
		taps = append(taps, p)
		cfg.InitialAdvertisePeerURLs = "http://" + p.listener.Addr().String()
		cfg.CorruptCheckTime = 100 * time.Millisecond
	})
	victim := (c.Leader() + 1) % 3
	before := taps[victim].counts.Load()
	poll.Until(t, "both protocols at the tap", func() bool { return before.http.Load() > 0 && before.raft.Load() > 0 })

	c.Partition(victim)
	during := taps[victim].reset(t)
	poll.Until(t, "a corruption check to dial", func() bool { return during.accepted.Load() > 0 })
	dialed := during.accepted.Load()
	other := 3 - victim - c.Leader()
	c.Kill(other)
	c.Restart(other)
	poll.Until(t, "the restarted member to dial", func() bool { return during.accepted.Load() > dialed })
	time.Sleep(200 * time.Millisecond) // no byte must follow the dial meanwhile
	if h, r := during.http.Load(), during.raft.Load(); h+r > 0 {
		t.Fatalf("%d HTTP and %d Raft connections crossed the partition", h, r)
	}
	c.Heal()
	poll.Until(t, "both protocols after Heal", func() bool { return during.http.Load() > 0 && during.raft.Load() > 0 })
}

// TestUnsyncedData: a member that never syncs its WAL keeps a write through Kill and Stop, but not through PowerLoss.
func TestUnsyncedData(t *testing.T) {
	t.Parallel()
	c := servertest.Start(t, 1, func(cfg *server.Config) { cfg.UnsafeNoFsync = true })
	client := c.Client()
	for _, fault := range []struct {
		name   string
		inject func(...int)
		kept   bool
	}{{"Kill", c.Kill, true}, {"PowerLoss", c.PowerLoss, false}, {"Stop", c.Stop, true}} {
		put(t, client, fault.name)
		fault.inject(0)
		c.Restart(0)
		if kept := has(t, client, fault.name); kept != fault.kept {
			t.Errorf("%s: unsynced write kept = %t, want %t", fault.name, kept, fault.kept)
		}
	}
}

// TestOnlyStopIsGraceful: only a graceful shutdown logs that the member has stopped. After each fault the port is closed.
func TestOnlyStopIsGraceful(t *testing.T) {
	t.Parallel()
	c := servertest.Start(t, 1)
	for name, inject := range map[string]func(...int){"Kill": c.Kill, "PowerLoss": c.PowerLoss, "Stop": c.Stop} {
		inject(0)
		if graceful := strings.Contains(c.Log(0), `"msg":"stopped"`); graceful != (name == "Stop") {
			t.Errorf("%s: graceful shutdown = %t", name, graceful)
		}
		if response, err := http.Get(c.Endpoints(0)[0] + "/version"); err == nil {
			response.Body.Close()
			t.Errorf("%s: the member still responds", name)
		}
		c.Restart(0)
	}
}

// TestRestartWithoutMajority: Restart must not wait for a member that can't become ready yet.
func TestRestartWithoutMajority(t *testing.T) {
	t.Parallel()
	c := servertest.Start(t, 3)
	put(t, c.Client(), "k")
	c.Kill(0, 1, 2)
	c.Restart(2)
	c.Restart(0)
	if !has(t, c.Client(2), "k", clientv3.WithSerializable()) {
		t.Error("the write was lost")
	}
}
