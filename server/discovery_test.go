package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/server/internal/discovery"
)

// newDiscoveringCluster configures n members of a new cluster that find each
// other through a service. It doesn't start them.
func newDiscoveringCluster(t *testing.T, n int, edit func(*Config)) *cluster {
	c := &cluster{t: t, configs: make([]Config, n), members: make([]*Server, n)}
	for i := range c.configs {
		cfg := DefaultConfig()
		cfg.Name, cfg.Logger = fmt.Sprintf("s%d", i+1), slog.New(slog.DiscardHandler)
		cfg.DataDir = filepath.Join(t.TempDir(), cfg.Name)
		client, peer := freeURL(t), freeURL(t)
		cfg.ListenClientURLs, cfg.AdvertiseClientURLs, cfg.ListenPeerURLs, cfg.InitialAdvertisePeerURLs = client, client, peer, peer
		edit(&cfg)
		c.configs[i] = cfg
	}
	return c
}

// startAll starts all members concurrently, because each waits for the others.
func (c *cluster) startAll() (errs []error) {
	errs = make([]error, len(c.configs))
	done := make(chan int)
	for i := range c.configs {
		go func() {
			c.members[i], errs[i] = Start(c.configs[i])
			done <- i
		}()
	}
	for range c.configs {
		<-done
	}
	return errs
}

// Three members find each other through another cluster, which has their ids. A
// fourth is refused. A restart needs no discovery.
func TestMembersDiscoverEachOther(t *testing.T) {
	t.Parallel()
	service := newCluster(t, 1)
	kv := service.client()
	ctx := within(t, poll.Limit)
	discover := func(token string) func(*Config) {
		return func(c *Config) {
			c.Discovery.Token, c.Discovery.Endpoints, c.Starting = token, service.configs[0].AdvertiseClientURLs, ctx
		}
	}
	if errs := newDiscoveringCluster(t, 1, discover("t")).startAll(); !errors.Is(errs[0], discovery.ErrNoSize) {
		t.Errorf("without a size: %v", errs[0])
	}
	if _, err := kv.Put(ctx, "/_etcd/registry/t/_config/size", "3"); err != nil {
		t.Fatal(err)
	}
	c := newDiscoveringCluster(t, 3, discover("t"))
	if err := errors.Join(c.startAll()...); err != nil {
		t.Fatal(err)
	}
	for i := range c.members {
		c.ready(i)
	}
	t.Cleanup(c.stop)
	checkRegistered(t, ctx, kv, c)
	if errs := newDiscoveringCluster(t, 1, discover("t")).startAll(); !errors.Is(errs[0], discovery.ErrFull) || !strings.Contains(errs[0].Error(), "failed to join discovery cluster (discovery: cluster is full") {
		t.Errorf("a fourth: %v", errs[0])
	}
	id := c.members[0].MemberID()
	if err := c.members[0].Stop(); err != nil {
		t.Fatal(err)
	}
	c.configs[0].Discovery.Endpoints = freeURL(t)
	c.start(0)
	c.ready(0)
	if got := c.members[0].MemberID(); got != id {
		t.Errorf("after a restart %x, it was %x", got, id)
	}
}

// checkRegistered compares the members with the registry's keys.
func checkRegistered(t *testing.T, ctx context.Context, kv *clientv3.Client, c *cluster) {
	t.Helper()
	list, err := c.client().MemberList(ctx)
	if err != nil {
		t.Fatal(err)
	}
	var want, got []string
	for _, m := range list.Members {
		want = append(want, fmt.Sprintf("/_etcd/registry/t/members/%x %s=%s", m.ID, m.Name, m.PeerURLs[0]))
	}
	keys, err := kv.Get(ctx, "/_etcd/registry/t/members/", clientv3.WithPrefix())
	if err != nil {
		t.Fatal(err)
	}
	for _, k := range keys.Kvs {
		got = append(got, string(k.Key)+" "+string(k.Value))
	}
	slices.Sort(want)
	slices.Sort(got)
	if len(got) != 3 || !slices.Equal(got, want) {
		t.Errorf("registered: %q\nmembers: %q", got, want)
	}
}

// A start that waits for other members, or for an unreachable service, can be
// cancelled. The member stays registered.
func TestDiscoveryIsCancelled(t *testing.T) {
	t.Parallel()
	service := newCluster(t, 1)
	ctx := within(t, poll.Limit)
	if _, err := service.client().Put(ctx, "/_etcd/registry/t/_config/size", "2"); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		endpoints, waiting string
		requestTimeout     time.Duration
	}{
		{service.configs[0].AdvertiseClientURLs, "waiting for peers", 20 * time.Second},
		{freeURL(t), "retry connecting", 200 * time.Millisecond},
	} {
		var log syncBuffer
		starting, cancel := context.WithCancel(ctx)
		c := newDiscoveringCluster(t, 1, func(c *Config) {
			c.Discovery.Token, c.Discovery.Endpoints, c.Discovery.RequestTimeout, c.Starting = "t", tt.endpoints, tt.requestTimeout, starting
			c.Logger = NewLogger(&log, slog.LevelInfo)
		})
		defer cancel()
		started := make(chan []error, 1)
		go func() { started <- c.startAll() }()
		awaitLog(t, &log, tt.waiting)
		cancel()
		if errs := <-started; !errors.Is(errs[0], context.Canceled) {
			t.Errorf("%s: %v\n%s", tt.endpoints, errs[0], log.String())
		}
	}
	keys, err := service.client().Get(ctx, "/_etcd/registry/t/members/", clientv3.WithPrefix())
	if err != nil || len(keys.Kvs) != 1 {
		t.Errorf("registered: %v, %v", keys, err)
	}
}

// A discovery service with authentication refuses a member without a user, with
// a wrong password, or without permission.
func TestDiscoveryLogin(t *testing.T) {
	t.Parallel()
	service := newCluster(t, 1, func(c *Config) { c.BcryptCost = 4 })
	kv, ctx := service.client(), within(t, poll.Limit)
	for _, do := range []func() error{
		func() error { _, err := kv.Put(ctx, "/_etcd/registry/t/_config/size", "1"); return err },
		func() error { _, err := kv.UserAdd(ctx, "root", "pw"); return err },
		func() error { _, err := kv.UserGrantRole(ctx, "root", "root"); return err },
		func() error { _, err := kv.UserAdd(ctx, "u", "pw"); return err },
		func() error { _, err := kv.AuthEnable(ctx); return err },
	} {
		if err := do(); err != nil {
			t.Fatal(err)
		}
	}
	for _, tt := range []struct{ user, password, want string }{
		{"", "", "user name is empty"},
		{"u", "no", "authentication failed, invalid user ID or password"},
		{"u", "pw", "permission denied"},
		{"root:pw", "", ""},
	} {
		c := newDiscoveringCluster(t, 1, func(c *Config) {
			c.Discovery.Token, c.Discovery.Endpoints, c.Starting = "t", service.configs[0].AdvertiseClientURLs, ctx
			c.Discovery.User, c.Discovery.Password = tt.user, tt.password
		})
		err := c.startAll()[0]
		if err == nil {
			c.ready(0)
			t.Cleanup(c.stop)
		}
		if (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%q, %q: %v, want %q", tt.user, tt.password, err, tt.want)
		}
	}
}

// A start fails if discovery flags contradict each other or the registry.
func TestDiscoveryRefused(t *testing.T) {
	t.Parallel()
	service := newCluster(t, 1)
	kv, ctx := service.client(), within(t, poll.Limit)
	for key, value := range map[string]string{"bad/_config/size": "none", "same/_config/size": "2", "same/members/1": "s1=" + freeURL(t)} {
		if _, err := kv.Put(ctx, "/_etcd/registry/"+key, value); err != nil {
			t.Fatal(err)
		}
	}
	for _, tt := range []struct {
		token string
		edit  func(*Config)
		want  string
	}{
		{"bad", func(*Config) {}, "failed to join discovery cluster (discovery: size key is bad"},
		{"same", func(*Config) {}, `two members have the same name: 1 and`},
		{"bad", func(c *Config) { c.InitialClusterState = "existing" }, "discovery URL should not be set when joining existing initial cluster"},
		{"", func(*Config) {}, "both --discovery-token and --discovery-endpoints must be set"},
		{"bad", func(c *Config) { c.InitialCluster = "s1=" + c.InitialAdvertisePeerURLs }, `Choose one of "initial-cluster", "discovery-endpoints" or "discovery-srv"`},
		{"bad", func(c *Config) { c.DiscoverySRV = "example.com" }, `Choose one of "initial-cluster", "discovery-endpoints" or "discovery-srv"`},
	} {
		c := newDiscoveringCluster(t, 1, func(c *Config) {
			c.Discovery.Token, c.Discovery.Endpoints, c.Starting = tt.token, service.configs[0].AdvertiseClientURLs, ctx
			tt.edit(c)
		})
		if errs := c.startAll(); errs[0] == nil || !strings.Contains(errs[0].Error(), tt.want) {
			t.Errorf("%q: %v, want %q", tt.token, errs[0], tt.want)
		}
	}
}
