package offline_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/server"
)

// cluster has members that run in this process. The tests start them to create data, and to check the result of an
// operation. Unlike with package servertest, a test can change a member's settings between two starts.
type cluster struct {
	t       *testing.T
	configs []server.Config
	members []*server.Server
}

// newCluster starts n members, and waits until all serve.
func newCluster(t *testing.T, n int, edit ...func(*server.Config)) *cluster {
	t.Helper()
	c := &cluster{t: t, configs: make([]server.Config, n), members: make([]*server.Server, n)}
	var initial []string
	for i := range c.configs {
		peer, client := freeURL(t), freeURL(t)
		cfg := server.DefaultConfig()
		cfg.Name = fmt.Sprintf("n%d", i+1)
		cfg.DataDir = filepath.Join(t.TempDir(), cfg.Name)
		cfg.ListenClientURLs, cfg.AdvertiseClientURLs = client, client
		cfg.ListenPeerURLs, cfg.InitialAdvertisePeerURLs = peer, peer
		cfg.Logger = slog.New(slog.DiscardHandler)
		cfg.Seams.NewPorts = true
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
	s, err := server.Start(c.configs[i])
	noError(c.t, err)
	c.members[i] = s
}

// ready waits until a member serves clients.
func (c *cluster) ready(i int) {
	c.t.Helper()
	select {
	case <-c.members[i].Ready():
	case <-c.members[i].Stopped():
		c.t.Fatalf("member %d ended: %v", i, c.members[i].Err())
	case <-time.After(poll.Limit):
		c.t.Fatalf("member %d is not ready: %+v", i, c.members[i].Status())
	}
}

// halt stops one member.
func (c *cluster) halt(i int) {
	c.t.Helper()
	noError(c.t, c.members[i].Stop())
}

func (c *cluster) stop() {
	for i, s := range c.members {
		if err := s.Stop(); err != nil {
			c.t.Errorf("member %d: %v", i, err)
		}
	}
}

// client returns a client of the members with these indexes, of all by default.
func (c *cluster) client(members ...int) *clientv3.Client {
	c.t.Helper()
	var endpoints []string
	for i, cfg := range c.configs {
		if len(members) == 0 || slices.Contains(members, i) {
			endpoints = append(endpoints, cfg.AdvertiseClientURLs)
		}
	}
	cli, err := clientv3.New(clientv3.Config{Endpoints: endpoints, DialTimeout: poll.Limit, Logger: zap.NewNop()})
	noError(c.t, err)
	c.t.Cleanup(func() { cli.Close() })
	return cli
}

func freeURL(t testing.TB) string {
	t.Helper()
	return "http://" + proc.UnusedAddress(t)
}

// within returns a context with a timeout for one step of a test.
func within(t testing.TB, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	t.Cleanup(cancel)
	return ctx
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
