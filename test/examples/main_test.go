package examples

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/checkout"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

var languages = flag.String("languages", "go", "which examples to run: some of go, curl, python, node, java")

var (
	serverBinary string
	root         string // of the project
	built        string // the folder of the Go examples' binaries
)

func TestMain(m *testing.M) {
	proc.RunTests(m, &serverBinary, prepareSuite)
}

func prepareSuite(dir string) (err error) {
	if root, err = checkout.Root(); err != nil {
		return err
	}
	built = filepath.Join(dir, "bin")
	if err := os.Mkdir(built, 0o755); err != nil {
		return err
	}
	if wanted("go") {
		build := exec.Command("go", "build", "-ldflags=-w", "-o", built, "./...")
		build.Dir = filepath.Join(root, "examples", "go")
		if out, err := build.CombinedOutput(); err != nil {
			return fmt.Errorf("go build: %w\n%s", err, out)
		}
	}
	return proc.WaitInParallel()
}

func wanted(language string) bool {
	return slices.Contains(strings.Split(*languages, ","), language)
}

// need skips a test unless -languages has its language.
func need(t *testing.T, language string) {
	t.Helper()
	if !wanted(language) {
		t.Skipf("needs -languages %s", language)
	}
}

// cluster is three servers, and a client that checks what the examples wrote.
type cluster struct {
	*proc.Cluster
	*clientv3.Client
	env []string // NAME=value, for the programs
}

func start(t *testing.T, args ...string) *cluster {
	t.Helper()
	c := proc.StartForTest(t, proc.Options{Binary: serverBinary, Members: 3, Args: args})
	client, err := clientv3.New(clientv3.Config{Endpoints: c.Endpoints(), DialTimeout: 5 * time.Second, Logger: zap.NewNop()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return &cluster{Cluster: c, Client: client}
}

func (c *cluster) endpoints() string {
	return "--endpoints=" + strings.Join(c.Cluster.Endpoints(), ",")
}

// killLeader kills the leader, and restarts it once another member leads.
func (c *cluster) killLeader(t *testing.T) {
	t.Helper()
	leader := c.leader(t)
	if err := leader.Kill(); err != nil {
		t.Fatal(err)
	}
	t.Log("killed the leader,", leader.Name)
	t.Log("the new leader is", c.leader(t).Name)
	if err := leader.Restart(patient(t)); err != nil {
		t.Fatal(err)
	}
}

// leader waits until a running member reports that it leads.
func (c *cluster) leader(t *testing.T) (leader *proc.Member) {
	t.Helper()
	poll.Until(t, "a leader", func() bool {
		for _, m := range c.Members {
			if !m.Running() {
				continue
			}
			status, err := c.Status(timeout(t, time.Second), m.ClientURL)
			if err == nil && status.Leader == status.Header.MemberId {
				leader = m
				return true
			}
		}
		return false
	})
	return leader
}

// get returns the keys with a prefix.
func (c *cluster) get(t *testing.T, prefix string, opts ...clientv3.OpOption) *clientv3.GetResponse {
	t.Helper()
	r, err := c.Get(patient(t), prefix, append(opts, clientv3.WithPrefix())...)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// everyChange returns all values of a key since it was created, in order.
func (c *cluster) everyChange(t *testing.T, key string) (values []string) {
	t.Helper()
	now := c.get(t, key)
	if len(now.Kvs) == 0 {
		return nil
	}
	last := now.Kvs[0].ModRevision
	for r := range c.Watch(patient(t), key, clientv3.WithRev(now.Kvs[0].CreateRevision)) {
		if err := r.Err(); err != nil {
			t.Fatal(err)
		}
		for _, e := range r.Events {
			values = append(values, string(e.Kv.Value))
			if e.Kv.ModRevision >= last {
				return values
			}
		}
	}
	t.Fatalf("%s: %d changes and no end", key, len(values))
	return nil
}

// patient returns a context for requests that must succeed. Its deadline only turns a hang into a failure.
func patient(t *testing.T) context.Context { return timeout(t, 5*poll.Limit) }

func timeout(t *testing.T, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}
