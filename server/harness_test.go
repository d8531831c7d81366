package server

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/raft"
)

// cluster has members that run in this process, on loopback.
type cluster struct {
	t       testing.TB
	configs []Config
	members []*Server
}

// newCluster starts n members and waits until all serve.
func newCluster(t testing.TB, n int, edit ...func(*Config)) *cluster {
	t.Helper()
	c := &cluster{t: t, configs: make([]Config, n), members: make([]*Server, n)}
	var initial []string
	for i := range c.configs {
		peer, client := freeURL(t), freeURL(t)
		cfg := DefaultConfig()
		cfg.Name = fmt.Sprintf("n%d", i+1)
		cfg.DataDir = filepath.Join(t.TempDir(), cfg.Name)
		cfg.ListenClientURLs, cfg.AdvertiseClientURLs = client, client
		cfg.ListenPeerURLs, cfg.InitialAdvertisePeerURLs = peer, peer
		cfg.Logger = slog.New(slog.DiscardHandler)
		cfg.Seams.NewPorts = true
		cfg.RPCServer = cmp.Or(os.Getenv("ETCD_RPC_SERVER"), cfg.RPCServer) // as for processes
		for _, f := range edit {
			f(&cfg)
		}
		c.configs[i] = cfg
		initial = append(initial, cfg.Name+"="+cfg.InitialAdvertisePeerURLs)
	}
	for i := range c.configs {
		c.configs[i].InitialCluster = strings.Join(initial, ",")
		c.start(i)
	}
	for i := range c.members {
		c.ready(i)
	}
	t.Cleanup(c.stop)
	return c
}

func (c *cluster) start(i int) {
	c.t.Helper()
	s, err := Start(c.configs[i])
	if err != nil {
		c.t.Fatal(err)
	}
	c.members[i] = s
}

// ready waits until a member serves clients.
func (c *cluster) ready(i int) {
	c.t.Helper()
	if !c.readyOrEnded(i) {
		c.t.Fatalf("member %d ended: %v", i, c.members[i].Err())
	}
}

// readyOrEnded waits until a member serves clients, or has ended, and reports whether it serves
// them. It may take any time on a busy machine, but not stand still.
func (c *cluster) readyOrEnded(i int) bool {
	c.t.Helper()
	m := c.members[i]
	for before, moved := "", time.Now(); ; {
		select {
		case <-m.Ready():
			return true
		case <-m.Stopped():
			return false
		case <-time.After(100 * time.Millisecond):
		}
		st := m.Status()
		if now := fmt.Sprint(st.Applied, st.Raft.Commit, st.Raft.Last); now != before {
			before, moved = now, time.Now()
		} else if time.Since(moved) > poll.Limit {
			c.t.Fatalf("member %d is not ready: %+v; %+v; %+v", i, st, m.member.Report().Conditions, m.member.Links())
		}
	}
}

func (c *cluster) stop() {
	for i, s := range c.members {
		if err := s.Stop(); err != nil {
			c.t.Errorf("member %d: %v", i, err)
		}
	}
}

// leader returns the leader's index.
func (c *cluster) leader() int {
	c.t.Helper()
	leader := -1
	c.await("a leader", func() bool {
		leader = slices.IndexFunc(c.members, func(s *Server) bool { return s.Status().Raft.Role == raft.Leader })
		return leader >= 0
	})
	return leader
}

// client returns a client of the members with these indexes, of all by default.
func (c *cluster) client(members ...int) *clientv3.Client {
	c.t.Helper()
	var endpoints []string
	for i, cfg := range c.configs {
		for _, m := range members {
			if m == i {
				endpoints = append(endpoints, cfg.AdvertiseClientURLs)
			}
		}
		if len(members) == 0 {
			endpoints = append(endpoints, cfg.AdvertiseClientURLs)
		}
	}
	cli, err := clientv3.New(clientv3.Config{Endpoints: endpoints, DialTimeout: poll.Limit, Logger: zap.NewNop()})
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { cli.Close() })
	return cli
}

func freeURL(t testing.TB) string {
	t.Helper()
	return "http://" + proc.UnusedAddress(t)
}

// within returns a context with a timeout for one step of a test.
func within(t testing.TB, d time.Duration) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), d)
	t.Cleanup(cancel)
	return ctx
}

// syncBuffer is a log for loggers in several goroutines.
type syncBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (s *syncBuffer) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.Write(p)
}

func (s *syncBuffer) lines() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return strings.Split(strings.TrimSpace(s.b.String()), "\n")
}

func (s *syncBuffer) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.String()
}

func (c *cluster) await(what string, holds func() bool) {
	c.t.Helper()
	poll.Until(c.t, what, holds)
}

// awaitLog waits until the log contains all the texts.
func awaitLog(t testing.TB, log *syncBuffer, texts ...string) {
	t.Helper()
	poll.Within(t, poll.Limit, func() error {
		if all := log.String(); !containsAll(all, texts) {
			return fmt.Errorf("not all of %q in the log:\n%s", texts, all)
		}
		return nil
	})
}

// restart stops the only member and starts it again.
func (c *cluster) restart(t *testing.T) {
	t.Helper()
	if err := c.members[0].Stop(); err != nil {
		t.Fatal(err)
	}
	c.start(0)
	c.ready(0)
}

func noError(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func fileWith(t *testing.T, content []byte) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "backup.db")
	noError(t, os.WriteFile(file, content, 0o600))
	return file
}

func downloadSnapshot(t *testing.T, cli *clientv3.Client) []byte {
	t.Helper()
	stream, err := cli.Snapshot(within(t, poll.Limit))
	noError(t, err)
	content, err := io.ReadAll(stream)
	noError(t, err, stream.Close())
	return content
}
