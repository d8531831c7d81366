package migration

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"github.com/holdfast-db/holdfast/internal/base/pki"
	"github.com/holdfast-db/holdfast/internal/base/pki/testca"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// liveClients are an application that stays connected through migrations: a writer, a reader, a watcher, the holder of a
// lease, and "holdfast lock". All use etcd's Go client with its defaults, and have the role app.
type liveClients struct {
	site          *site
	reads, writes probe
	stopProbes    func()
	session       *concurrency.Session
	lock          *proc.Process
	lockOutput    proc.Output
	lockEnded     chan struct{}

	mu           sync.Mutex
	acknowledged map[string]int64 // the revision of each key
	events       []string
	watchErr     error // why the watch has ended
}

// probe records the successes of a repeated request.
type probe struct {
	mu        sync.Mutex
	successes int
	last      time.Time
	longest   time.Duration // between two successes
}

// repeat sends a request until ctx ends.
func (p *probe) repeat(ctx context.Context, request func(context.Context) error) {
	for pace := time.Tick(20 * time.Millisecond); ctx.Err() == nil; <-pace {
		attempt, cancel := context.WithTimeout(ctx, 2*time.Second)
		err := request(attempt)
		cancel()
		if err == nil {
			p.succeeded()
		}
	}
}

func (p *probe) succeeded() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.successes > 0 {
		p.longest = max(p.longest, time.Since(p.last))
	}
	p.successes++
	p.last = time.Now()
}

func (p *probe) count() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.successes
}

// await waits for further successes, and returns the longest pause since the previous call.
func (p *probe) await(t *testing.T, what string) (pause time.Duration) {
	t.Helper()
	want := p.count() + 20
	poll.Until(t, what, func() bool { return p.count() >= want })
	p.mu.Lock()
	defer p.mu.Unlock()
	pause = p.longest
	p.longest = 0
	return pause
}

// application returns the user that the clients log in as, or "" if their certificates identify them. etcd 3.4.23
// refuses a login that carries an unknown token (etcd #12385), and the Go client 3.7 never drops its token.
func (s *site) application() string {
	if s.version == "3.4" {
		return ""
	}
	return "app"
}

func (s *site) startClients() *liveClients {
	t := s.t
	if s.application() == "" {
		root := s.client("root")
		for _, name := range []string{"client", must(pki.LoadCertificate(filepath.Join(s.Members[0].Dir, testca.PeerCert)))(t).Subject.CommonName} {
			must(root.UserAdd(patient(t), name, password(name)))(t)
			must(root.UserGrantRole(patient(t), name, "app"))(t)
		}
	}
	c := &liveClients{site: s, acknowledged: map[string]int64{}, lockEnded: make(chan struct{})}
	c.startWatcher(s.client(s.application()))
	c.startHolders(s.client(s.application()))
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	c.stopProbes = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(c.stopProbes)
	reader, writer := s.client(s.application()), s.client(s.application())
	running.Go(func() {
		c.reads.repeat(ctx, func(ctx context.Context) error {
			_, err := reader.Get(ctx, "app/leased")
			return err
		})
	})
	running.Go(func() { c.write(ctx, writer) })
	c.pauses()
	return c
}

func (c *liveClients) write(ctx context.Context, client *clientv3.Client) {
	n := 0
	c.writes.repeat(ctx, func(ctx context.Context) error {
		n++
		key := fmt.Sprintf("app/written/%06d", n)
		put, err := client.Put(ctx, key, "v")
		if err == nil {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.acknowledged[key] = put.Header.Revision
		}
		return err
	})
}

// startWatcher opens one watch, which the client resumes by itself. Only etcd's refusal of a new token opens another watch:
// a member of etcd can check a token before that member has applied the login.
func (c *liveClients) startWatcher(client *clientv3.Client) {
	go func() {
		for next := int64(1); ; {
			var err error
			next, err = c.watchFrom(client, next)
			if err == nil || !strings.Contains(err.Error(), rpctypes.ErrInvalidAuthToken.Error()) || !c.site.onEtcd.Load() {
				return
			}
		}
	}()
}

// watchFrom records events until the watch ends, and returns the revision after the last event.
func (c *liveClients) watchFrom(client *clientv3.Client, revision int64) (next int64, err error) {
	next = revision
	for response := range client.Watch(c.site.t.Context(), "app/written/", clientv3.WithPrefix(), clientv3.WithRev(revision)) {
		err = response.Err()
		c.mu.Lock()
		c.watchErr = err
		for _, e := range response.Events {
			c.events = append(c.events, fmt.Sprint(string(e.Kv.Key), "@", e.Kv.ModRevision))
			next = e.Kv.ModRevision + 1
		}
		c.mu.Unlock()
	}
	return next, err
}

func (c *liveClients) startHolders(client *clientv3.Client) {
	t := c.site.t
	c.session = must(concurrency.NewSession(client, concurrency.WithTTL(*ttl)))(t)
	must(client.Put(patient(t), "app/leased", "v", clientv3.WithLease(c.session.Lease())))(t)

	cmd := c.site.command("lock", "app/lock", fmt.Sprint("--ttl=", *ttl), "--", "sh", "-c", "echo holding; exec sleep 3600")
	if user := c.site.application(); user == "" {
		cmd.Env = append(cmd.Env, "HOLDFAST_USER=")
	} else {
		cmd.Env = append(cmd.Env, "HOLDFAST_USER="+user+":"+password(user))
	}
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = poll.Limit
	cmd.Stdout = &c.lockOutput
	cmd.Stderr = &c.lockOutput
	check(t, cmd.Start())
	c.lock = proc.Watch(cmd)
	go func() {
		_ = c.lock.Wait() // any exit means that the holder gave up
		close(c.lockEnded)
	}()
	t.Cleanup(func() { <-c.lockEnded })
	poll.Until(t, "the lock", func() bool { return strings.Contains(c.lockOutput.String(), "holding") })
}

// pauses waits until reads and writes succeed, and returns their longest pauses since the previous call.
func (c *liveClients) pauses() (reads, writes time.Duration) {
	c.site.t.Helper()
	return c.reads.await(c.site.t, "reads"), c.writes.await(c.site.t, "writes")
}

// quitters waits until the holder of the lease has renewed it or given up, and names the holders that gave up.
func (c *liveClients) quitters() (names []string) {
	t, client := c.site.t, c.site.client("root")
	defer client.Close()
	ended := func(done <-chan struct{}) bool {
		select {
		case <-done:
			return true
		default:
			return false
		}
	}
	lowest := int64(*ttl) + 1
	poll.Until(t, "a renewal of the lease", func() bool {
		left := must(client.TimeToLive(patient(t), c.session.Lease()))(t).TTL
		renewed := left > lowest
		lowest = left
		return renewed || ended(c.session.Done())
	})
	count := func(prefix string) int64 {
		return must(client.Get(patient(t), prefix, clientv3.WithPrefix(), clientv3.WithCountOnly()))(t).Count
	}
	if ended(c.session.Done()) || count("app/leased") != 1 {
		names = append(names, "lease")
	}
	if ended(c.lockEnded) || count("app/lock") != 1 {
		names = append(names, "lock")
	}
	return names
}

// expectNothingLost stops the writer. The cluster must have every acknowledged write at its revision, and the watcher
// must have seen exactly the cluster's writes, in order.
func (c *liveClients) expectNothingLost() {
	t, client := c.site.t, c.site.client("root")
	c.stopProbes()
	must(client.Put(patient(t), "app/written/last", "v"))(t)
	c.mu.Lock()
	lost := maps.Clone(c.acknowledged)
	c.mu.Unlock()
	var want []string
	for _, kv := range must(client.Get(patient(t), "app/written/", clientv3.WithPrefix(), clientv3.WithSort(clientv3.SortByModRevision, clientv3.SortAscend)))(t).Kvs {
		want = append(want, fmt.Sprint(string(kv.Key), "@", kv.ModRevision))
		if lost[string(kv.Key)] == kv.ModRevision {
			delete(lost, string(kv.Key))
		}
	}
	if len(lost) > 0 {
		t.Errorf("acknowledged writes are lost: %v", lost)
	}
	poll.Within(t, poll.Limit, func() error {
		c.mu.Lock()
		defer c.mu.Unlock()
		if len(c.events) < len(want) || !slices.Equal(c.events[:len(want)], want) {
			return fmt.Errorf("the watcher's %d events are not the cluster's %d writes; the watch's error: %v", len(c.events), len(want), c.watchErr)
		}
		return nil
	})
	t.Logf("the watcher saw all %d writes", len(want))
}
