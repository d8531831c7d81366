package e2e

import (
	"context"
	"flag"
	"os"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// The binaries that the tests use, built once.
var (
	serverBinary  string
	etcdctlBinary string
	etcdBinary    string
)

var withEtcd = flag.Bool("etcd", true, "build etcd and etcdctl; without them, the tests that need them fail")

func TestMain(m *testing.M) {
	proc.RunTests(m, &serverBinary, prepareSuite)
}

func prepareSuite(string) (err error) {
	// The client library reports each retry on stderr; in tests that kill servers that is noise.
	if err := os.Setenv("ETCD_CLIENT_DEBUG", "fatal"); err != nil {
		return err
	}
	if *withEtcd {
		if etcdctlBinary, err = proc.Peer(context.Background(), "etcdctl"); err != nil {
			return err
		}
		if etcdBinary, err = proc.Peer(context.Background(), "etcd"); err != nil {
			return err
		}
	}
	return proc.WaitInParallel()
}

// startCluster starts a cluster of the server under test; see proc.StartForTest.
func startCluster(t *testing.T, members int, args ...string) *proc.Cluster {
	t.Helper()
	return startBinary(t, serverBinary, members, args...)
}

func startBinary(t *testing.T, binary string, members int, args ...string) *proc.Cluster {
	t.Helper()
	return proc.StartForTest(t, proc.Options{Binary: binary, Members: members, Args: args})
}

// connect returns a client that is closed when the test ends.
func connect(t testing.TB, endpoints ...string) *clientv3.Client {
	t.Helper()
	c, err := clientv3.New(clientv3.Config{Endpoints: endpoints, DialTimeout: poll.Limit})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// catchUp returns when each of the members has applied all that was acknowledged: a write needs only a quorum, but a
// linearizable read waits for the member that serves it.
func catchUp(t *testing.T, members ...*proc.Member) {
	t.Helper()
	for _, m := range members {
		must(connect(t, m.ClientURL).Get(patient(t), "any"))(t)
	}
}

// patient returns a context for requests that must succeed. Its deadline only turns a hang into a failure.
func patient(t testing.TB) context.Context { return timeout(t, 5*poll.Limit) }

// toolEnv is the environment of a program that a test runs. It has none of the tester's ETCDCTL_ variables. etcdctl's own
// timeouts are raised, because a login hashes a password, which is slow on a busy machine.
var toolEnv = []string{"PATH=/usr/bin:/bin", "ETCDCTL_DIAL_TIMEOUT=1m", "ETCDCTL_COMMAND_TIMEOUT=1m"}

// timeout returns a context that expires after d, or with the test.
func timeout(t testing.TB, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

// must(f())(t) returns the value of f, or ends the test if f returned an error. (Go does not allow must(t, f()).)
func must[V any](v V, err error) func(testing.TB) V {
	return func(t testing.TB) V {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}
