package server

import (
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/goleak"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// A leader that stops has another member campaign at once, and doesn't wait for clients that are
// connected and watching.
func TestStopHandsOver(t *testing.T) {
	t.Parallel()
	var log syncBuffer
	c := newCluster(t, 3, func(cfg *Config) { cfg.Logger = NewLogger(&log, slog.LevelDebug) })
	watch := c.client().Watch(t.Context(), "k")
	c.put("v") // a successor needs the whole log, and the stop doesn't wait for a slow disk
	<-watch
	old := c.leader()
	stopPromptly(t, c.members[old], &log)
	next := (old + 1) % 3
	c.await("new leader", func() bool { return c.led(next) })
	c.await("campaign at the leader's request", func() bool {
		return slices.ContainsFunc(log.lines(), func(line string) bool {
			return containsAll(line, []string{`"msg":"raft: became candidate"`, `"reason":"TimeoutNow"`})
		})
	})
	if _, err := c.client(next).Put(within(t, poll.Limit), "k", "w"); err != nil {
		t.Errorf("put after the handover: %v", err)
	}
	c.start(old) // the same directory, ports and arguments
	c.ready(old)
	got, err := c.client(old).Get(within(t, poll.Limit), "k", clientv3.WithSerializable())
	if err != nil || len(got.Kvs) != 1 || string(got.Kvs[0].Value) != "w" {
		t.Errorf("serializable read right after the restart: %v, %v", got, err)
	}
}

// stopPromptly stops a member, which must not wait for clients until its drain times out.
func stopPromptly(t *testing.T, s *Server, log *syncBuffer) {
	t.Helper()
	go s.Stop()
	awaitStop(t, s, poll.Limit/2)
	noError(t, s.Stop())
	if strings.Contains(log.String(), "connections that are still in use") {
		t.Errorf("the stop waited for clients:\n%s", log)
	}
}

// A stopped member leaves no goroutine and no port in use.
func TestStopLeavesNothing(t *testing.T) {
	before := goleak.IgnoreCurrent()
	c := newCluster(t, 3)
	cli := c.client()
	ctx := within(t, poll.Limit)
	lease, err := cli.Grant(ctx, 60)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := cli.KeepAlive(ctx, lease.ID); err != nil {
		t.Fatal(err)
	}
	cli.Watch(ctx, "x", clientv3.WithPrefix())
	idle, err := net.Dial("tcp", c.members[0].ClientAddrs()[0].String()) // sends nothing
	if err != nil {
		t.Fatal(err)
	}
	c.stop()
	cli.Close()
	idle.Close()
	goleak.VerifyNone(t, before)
	for _, cfg := range c.configs {
		for _, u := range []string{cfg.ListenClientURLs, cfg.ListenPeerURLs} {
			l, err := net.Listen("tcp", strings.TrimPrefix(u, "http://"))
			if err != nil {
				t.Errorf("port not free: %v", err)
				continue
			}
			l.Close()
		}
	}
}

// One member of three is not ready, and its stop waits for no timeout.
func TestNotReadyWithoutQuorum(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.stop()
	var log syncBuffer
	c.configs[0].Logger = NewLogger(&log, slog.LevelInfo)
	c.start(0)
	select {
	case <-c.members[0].Ready():
		t.Error("ready without a quorum")
	case <-time.After(1500 * time.Millisecond):
	}
	stopPromptly(t, c.members[0], &log)
	c.configs[0].ElectionMS = 50_000 // the election and request timeouts now exceed the limit of stopPromptly
	c.start(0)
	stopPromptly(t, c.members[0], &log)
}

// A start that fails gives back all that it took: programs that embed a member try
// again.
func TestFailedStartLeavesNothing(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	before := goleak.IgnoreCurrent()
	cfg := DefaultConfig()
	cfg.DataDir, cfg.Logger = filepath.Join(t.TempDir(), "data"), slog.New(slog.DiscardHandler)
	cfg.ListenClientURLs = "http://" + taken.Addr().String()
	cfg.AdvertiseClientURLs, cfg.ListenPeerURLs = cfg.ListenClientURLs, "http://127.0.0.1:0"
	if s, err := Start(cfg); err == nil {
		s.Stop()
		t.Fatal("the address is taken, and the member starts")
	}
	goleak.VerifyNone(t, before)
}
