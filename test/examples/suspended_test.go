package examples

import (
	"context"
	"errors"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// whileSuspended makes changes while a program is suspended, as on a laptop that sleeps. It stops the program with
// SIGSTOP, breaks all its connections by restarting the servers, makes the changes, and resumes the program.
func (c *cluster) whileSuspended(t *testing.T, p *program, changes func()) {
	t.Helper()
	signal(t, p, platform.SIGSTOP)
	if err := c.KillAll(); err != nil {
		t.Fatal(err)
	}
	c.StartAllForTest(t)
	changes()
	signal(t, p, platform.SIGCONT)
}

// signal sends a signal to a program and its child processes.
func signal(t *testing.T, p *program, s syscall.Signal) {
	t.Helper()
	if err := platform.SignalGroup(p.cmd.Process, s); err != nil {
		t.Fatal(err)
	}
}

func (c *cluster) put(t *testing.T, key, value string) {
	t.Helper()
	c.retry(t, func(ctx context.Context) error { _, err := c.Put(ctx, key, value); return err })
}

func (c *cluster) remove(t *testing.T, key string) {
	t.Helper()
	c.retry(t, func(ctx context.Context) error { _, err := c.Delete(ctx, key); return err })
}

// compactAll compacts all history but the newest revision, at each member: a client may connect to any of them.
func (c *cluster) compactAll(t *testing.T) {
	t.Helper()
	now := c.get(t, "none").Header.Revision
	c.retry(t, func(ctx context.Context) error {
		_, err := c.Compact(ctx, now)
		if errors.Is(err, rpctypes.ErrCompacted) { // by an earlier attempt
			return nil
		}
		return err
	})
	for _, m := range c.Members {
		c.awaitCommitted(t, m)
	}
}

// awaitCommitted waits until a member has applied all that is committed, as a linearizable read does.
func (c *cluster) awaitCommitted(t *testing.T, m *proc.Member) {
	t.Helper()
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{m.ClientURL}, DialTimeout: 5 * time.Second, Logger: zap.NewNop()})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if _, err := client.Get(patient(t), "none"); err != nil {
		t.Fatal(err)
	}
}

// retry repeats a request until it is answered, since the servers have just been started.
func (c *cluster) retry(t *testing.T, request func(context.Context) error) {
	t.Helper()
	poll.Within(t, poll.Limit, func() error { return request(timeout(t, 3*time.Second)) })
}

// TestGoConfigReaderAfterSuspension: a suspended reader prints every version afterwards, once and in order. If they
// were compacted, it says so and continues with the newest.
func TestGoConfigReaderAfterSuspension(t *testing.T) {
	need(t, "go")
	t.Parallel()
	c := start(t)
	set := func(values ...string) {
		for _, v := range values {
			c.goProgram(t, "config", "set", "db", v).succeed()
		}
	}
	set("1")
	reader := c.goProgram(t, "config", "watch", "db")
	reader.awaitOutput("db = 1\n")
	c.whileSuspended(t, reader, func() { set("2", "3", "4") })
	reader.awaitOutput("db = 4\n")
	c.whileSuspended(t, reader, func() { set("5", "6"); c.compactAll(t) })
	reader.awaitOutput("db = 6\n")
	set("7")
	reader.awaitOutput("db = 7\n")
	want := "db = 1\ndb = 2\ndb = 3\ndb = 4\n(changes were missed: they have been compacted)\ndb = 6\ndb = 7\n"
	if got := reader.out.String(); got != want {
		t.Errorf("the reader printed\n%s, not\n%s", got, want)
	}
}

// TestGoReloadAfterSuspension: a server that was suspended while the history was compacted loads the newest
// configuration.
func TestGoReloadAfterSuspension(t *testing.T) {
	need(t, "go")
	t.Parallel()
	c := start(t)
	server := c.goProgram(t, "reload", "--listen", "127.0.0.1:0")
	server.awaitOutput("serving on http")
	url := server.matching("serving on ")[0]
	greets := func(what string) {
		t.Helper()
		poll.Until(t, "the greeting "+what, func() bool { return fetch(t, url) == what+"\n" })
	}
	set := func(what string) {
		c.goProgram(t, "config", "set", "web", `{"greeting": "`+what+`", "maxPerSecond": 1000}`).succeed()
	}
	set("before")
	greets("before")
	c.whileSuspended(t, server, func() { set("skipped"); set("newest"); c.compactAll(t) })
	greets("newest")
	set("after")
	greets("after")
	if text := server.out.String(); !strings.Contains(text, "starting over:") {
		t.Errorf("nothing was missed, so the test was none:\n%s", text)
	}
}

// TestGoDiscoveryAfterSuspension: a caller that was suspended while the history was compacted finds the present
// servers.
func TestGoDiscoveryAfterSuspension(t *testing.T) {
	need(t, "go")
	t.Parallel()
	c := start(t)
	server := func() (*program, string) {
		p := c.goProgram(t, "discovery", "serve", "--ttl", "3")
		p.awaitOutput("registered services/greeter/")
		return p, "answered by " + p.matching("serving on ")[0]
	}
	first, byFirst := server()
	caller := c.goProgram(t, "discovery", "call", "--every", "20ms")
	caller.awaitOutput(byFirst)
	var bySecond string
	c.whileSuspended(t, caller, func() {
		first.stop()
		_, bySecond = server()
		c.compactAll(t)
	})
	caller.awaitOutput(bySecond)
	_, byThird := server()
	caller.awaitOutput(byThird)
}

// TestDiscoveryWatcherAfterSuspension, in every scripting language: a suspended watcher prints every service that came
// and went meanwhile. If that was compacted, it prints the difference.
func TestDiscoveryWatcherAfterSuspension(t *testing.T) {
	for _, language := range []string{"curl", "python", "node"} {
		t.Run(language, func(t *testing.T) {
			need(t, language)
			t.Parallel()
			c := start(t)
			service := func(n string) string { return "services/web/10.0.0." + n + ":80" }
			c.put(t, service("1"), "10.0.0.1:80")
			watcher := scripts[language](t, c, "discovery", "watch", "web")
			watcher.awaitOutput("watching from")
			c.whileSuspended(t, watcher, func() {
				c.put(t, service("2"), "10.0.0.2:80")
				c.put(t, service("3"), "10.0.0.3:80")
				c.remove(t, service("2"))
			})
			watcher.awaitOutput("gone: " + service("2"))
			c.whileSuspended(t, watcher, func() {
				c.remove(t, service("1"))
				c.put(t, service("4"), "10.0.0.4:80")
				c.put(t, service("5"), "10.0.0.5:80")
				c.remove(t, service("4"))
				c.compactAll(t)
			})
			watcher.awaitOutput("there: " + service("5"))
			c.remove(t, service("3"))
			c.remove(t, service("5"))
			watcher.awaitOutput("gone: " + service("5"))
			var news []string
			for _, line := range watcher.out.lines() {
				if !strings.HasPrefix(line, "watching from") {
					news = append(news, strings.Replace(strings.TrimSuffix(line, ":80"), "services/web/10.0.0.", "", 1))
				}
			}
			first := "there: 1, there: 2, there: 3, gone: 2, "
			last := ", gone: 3, gone: 5"
			switch got := strings.Join(news, ", "); got {
			case first + "gone: 1, there: 5" + last, first + "there: 5, gone: 1" + last: // the difference, in any order
			default:
				t.Errorf("it printed %s", got)
			}
		})
	}
}

// TestJavaServicesAfterSuspension: a suspended watcher knows the present services afterwards, with and without the
// history.
func TestJavaServicesAfterSuspension(t *testing.T) {
	need(t, "java")
	t.Parallel()
	c := start(t)
	c.put(t, "services/web/1", "one")
	watcher := c.javaProgram(t, "ServiceWatcher")
	watcher.awaitOutput("Services: {services/web/1=one}\nWatching from")
	c.whileSuspended(t, watcher, func() { c.put(t, "services/web/2", "two"); c.remove(t, "services/web/1") })
	watcher.awaitOutput("Services: {services/web/2=two}")
	poll.Until(t, "the watch to resume", func() bool { return strings.Count(watcher.out.String(), "Watching from") == 2 })
	c.whileSuspended(t, watcher, func() { c.put(t, "services/web/3", "three"); c.remove(t, "services/web/2"); c.compactAll(t) })
	watcher.awaitOutput("Services: {services/web/3=three}")
	c.put(t, "services/web/4", "four")
	watcher.awaitOutput("There: services/web/4 = four")
}
