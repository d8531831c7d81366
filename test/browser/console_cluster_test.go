package browser

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/holdfast-db/holdfast/internal/base/pki"
	"github.com/holdfast-db/holdfast/internal/base/pki/testca"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

var consoleServer = flag.String("console-server", "", "absolute path of the server that the console is tested against, such as etcd; default: Holdfast")

// consoleCluster is three members with TLS and authentication. The user alice may change app/, and read shared/ and
// services/.
type consoleCluster struct {
	*proc.Cluster
	t        *testing.T
	holdfast string
	root     *clientv3.Client
	alice    *tls.Config
	flags    []string // connect as alice, by her certificate
}

// consoleAwait polls until check returns no complaint. Elections can happen at any time on a busy machine, so every
// step of the test is repeated until its effect shows.
func consoleAwait(t *testing.T, check func() (complaint string)) {
	t.Helper()
	for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(50 * time.Millisecond) {
		complaint := check()
		if complaint == "" {
			return
		} else if time.Now().After(deadline) {
			t.Fatal(complaint)
		}
	}
}

// retry repeats an idempotent request until it succeeds.
func (c *consoleCluster) retry(request func(context.Context) (any, error)) {
	c.t.Helper()
	consoleAwait(c.t, func() string {
		ctx, cancel := context.WithTimeout(c.t.Context(), 10*time.Second)
		defer cancel()
		if _, err := request(ctx); err != nil && !strings.Contains(err.Error(), "already exists") {
			return err.Error()
		}
		return ""
	})
}

func (c *consoleCluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func consoleStartCluster(t *testing.T, serverFlags ...string) *consoleCluster {
	c := &consoleCluster{t: t, holdfast: binary(t)}
	// The syncs of a busy machine are slow, and the console would rightly report that instead of a healthy cluster.
	server, args := c.holdfast, slices.Concat(testca.Args(), []string{"--bcrypt-cost=4", "--unsafe-no-fsync"}, serverFlags)
	if *consoleServer != "" {
		server = *consoleServer
	} else {
		args = append(args, "--leader-priority=3") // equal priorities never move leadership
	}
	ca, err := testca.New()
	c.must(err)
	c.Cluster = proc.NewForTest(t, proc.Options{Binary: server, Members: 3, Scheme: "https", Args: args})
	for _, m := range c.Members {
		c.must(ca.Write(m.Dir, m.Host(), true))
	}
	c.must(c.StartAll())
	for _, name := range []string{"root", "alice"} {
		_, err = ca.IssueClient(name)
		c.must(err)
	}
	c.root, err = clientv3.New(clientv3.Config{Endpoints: c.Endpoints(), TLS: ca.Client("root"), Logger: zap.NewNop()})
	c.must(err)
	t.Cleanup(func() { c.root.Close() })
	for _, name := range []string{"root", "alice"} {
		c.retry(func(ctx context.Context) (any, error) { return c.root.UserAdd(ctx, name, "secret") })
		c.retry(func(ctx context.Context) (any, error) { return c.root.RoleAdd(ctx, name) })
		c.retry(func(ctx context.Context) (any, error) { return c.root.UserGrantRole(ctx, name, name) })
	}
	read, write := clientv3.PermissionType(clientv3.PermRead), clientv3.PermissionType(clientv3.PermReadWrite)
	for prefix, kind := range map[string]clientv3.PermissionType{"app/": write, "shared/": read, "services/": read} {
		c.retry(func(ctx context.Context) (any, error) {
			return c.root.RoleGrantPermission(ctx, "alice", prefix, clientv3.GetPrefixRangeEnd(prefix), kind)
		})
	}
	c.retry(func(ctx context.Context) (any, error) { return c.root.AuthEnable(ctx) })

	c.alice = ca.Client("alice")
	alice, err := c.alice.GetClientCertificate(nil)
	c.must(err)
	cert, key := filepath.Join(t.TempDir(), "alice.crt"), filepath.Join(t.TempDir(), "alice.key")
	c.must(consolePair(t, alice).Write(cert, key))
	c.flags = []string{"--endpoints", strings.Join(c.Endpoints(), ","), "--cacert", filepath.Join(c.Members[0].Dir, testca.TrustedCAs), "--cert", cert, "--key", key}
	return c
}

func consolePair(t *testing.T, cert *tls.Certificate) *pki.Pair {
	key, err := x509.MarshalPKCS8PrivateKey(cert.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	return &pki.Pair{
		Cert: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Certificate[0]}),
		Key:  pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}),
	}
}

// startConsole returns the URL of a new console, and a function that stops it.
func (c *consoleCluster) startConsole(args ...string) (url string, stop func()) {
	c.t.Helper()
	consoleAwait(c.t, func() string { // the console exits if no member responds in time
		cmd := exec.Command(c.holdfast, slices.Concat([]string{"console", "--listen", "127.0.0.1:0"}, c.flags, args)...)
		var complaints proc.Output
		cmd.Stderr = &complaints
		out, err := cmd.StdoutPipe()
		c.must(err)
		c.must(cmd.Start())
		if url, err = bufio.NewReader(out).ReadString('\n'); err != nil {
			return fmt.Sprintf("holdfast console: %v: %s", cmd.Wait(), complaints.String())
		}
		stop = sync.OnceFunc(func() {
			_ = cmd.Process.Signal(os.Interrupt) // Wait reports an earlier exit
			if err := cmd.Wait(); err != nil {
				c.t.Errorf("holdfast console: %v: %s", err, complaints.String())
			}
		})
		c.t.Cleanup(stop)
		return ""
	})
	return strings.TrimSpace(url), stop
}

// get returns a key, which is empty if it doesn't exist.
func (c *consoleCluster) get(key string) *mvccpb.KeyValue {
	c.t.Helper()
	kv := &mvccpb.KeyValue{}
	c.retry(func(ctx context.Context) (any, error) {
		r, err := c.root.Get(ctx, key)
		if err == nil && len(r.Kvs) > 0 {
			kv = r.Kvs[0]
		}
		return r, err
	})
	return kv
}

// put writes a value exactly once, and returns its revision.
func (c *consoleCluster) put(key, value string, options ...clientv3.OpOption) int64 {
	c.t.Helper()
	unchanged := clientv3.Compare(clientv3.ModRevision(key), "=", c.get(key).ModRevision)
	c.retry(func(ctx context.Context) (any, error) {
		return c.root.Txn(ctx).If(unchanged).Then(clientv3.OpPut(key, value, options...)).Commit()
	})
	return c.get(key).ModRevision
}

// awaitApplied waits until every running member has applied a revision.
func (c *consoleCluster) awaitApplied(revision int64) {
	c.t.Helper()
	for _, m := range c.Members {
		if !m.Running() {
			continue
		}
		c.retry(func(ctx context.Context) (any, error) {
			r, err := c.root.Status(ctx, m.ClientURL)
			if err == nil && r.Header.Revision < revision {
				err = fmt.Errorf("%s is at revision %d, not %d", m.Name, r.Header.Revision, revision)
			}
			return r, err
		})
	}
}

// grant returns a lease that outlasts the test.
func (c *consoleCluster) grant() (id clientv3.LeaseID) {
	c.t.Helper()
	c.retry(func(ctx context.Context) (any, error) {
		r, err := c.root.Grant(ctx, 3600)
		if err == nil {
			id = r.ID
		}
		return r, err
	})
	return id
}

// contend joins the queue of a lock, or of an election if value is set, with the key that etcd's recipes create. It returns the lease.
func (c *consoleCluster) contend(name, value string) clientv3.LeaseID {
	c.t.Helper()
	lease := c.grant()
	key := fmt.Sprintf("%s/%x", name, lease)
	c.put(key, value, clientv3.WithLease(lease))
	return lease
}

// leader returns a running member that reports itself as the leader, or nil.
func (c *consoleCluster) leader() *proc.Member {
	for _, m := range c.Members {
		if !m.Running() {
			continue
		}
		ctx, cancel := context.WithTimeout(c.t.Context(), 10*time.Second)
		r, err := c.root.Status(ctx, m.ClientURL)
		cancel()
		if err == nil && r.Leader == r.Header.MemberId {
			return m
		}
	}
	return nil
}

// killLeader kills the leader, and returns it.
func (c *consoleCluster) killLeader() (leader *proc.Member) {
	c.t.Helper()
	consoleAwait(c.t, func() string {
		if leader = c.leader(); leader == nil {
			return "no member is the leader"
		}
		return ""
	})
	c.must(leader.Kill())
	return leader
}
