package e2e

import (
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/server/api/v3lockpb"
)

var stallMin = flag.Duration("stall", 0, "the least time for which TestHungDisk uses a member whose disk hangs")

// hungMember is a member whose syncs hang, with a client that uses only this member.
type hungMember struct {
	*proc.Member
	cluster *proc.Cluster
	client  *clientv3.Client
	lease   clientv3.LeaseID
	watch   pb.Watch_WatchClient // a plain stream, because client/v3 would hide its end
}

func TestHungDisk(t *testing.T) {
	t.Parallel()
	t.Run("leader", func(t *testing.T) {
		t.Parallel()
		m := hangDisk(t, true)
		poll.Until(t, "the hand-over", func() bool { m.use(t, "before"); return leaderOf(t, m.cluster) != m.Member })
		m.keepUsing(t)

		// The member loses the term in which it has served. Its peers must not take that for a reverted disk.
		if err := m.Kill(); err != nil {
			t.Fatal(err)
		}
		m.setDisk(t, "healthy")
		m.cluster.StartAllForTest(t)
		catchUp(t, m.Member)
		if log := must(m.Log())(t); strings.Contains(string(log), "rolled back") {
			t.Error("the member was fenced after a power loss; want an ordinary restart")
		}
	})
	t.Run("follower", func(t *testing.T) {
		t.Parallel()
		m := hangDisk(t, false)
		m.keepUsing(t)
		m.expectStatus(t, "behind")
		other := connect(t, leaderOf(t, m.cluster).ClientURL)
		waiter := m.queueForLock(t, other)
		m.queueWithMutex(t)
		for range 40 { // past the memory bound
			must(other.Put(patient(t), "large", strings.Repeat("x", 1<<20)))(t)
		}
		m.expectRejections(t)
		if err := <-waiter; status.Code(err) != codes.Unavailable {
			t.Errorf("the waiting Lock ended with %v, want Unavailable", err)
		}
		awaitLockKeys(t, other, 1)
		m.expectCommands(t)

		m.setDisk(t, "healthy")
		m.completeQuorum(t)
		if got := must(m.client.Get(patient(t), "detour"))(t); got.Count != 1 || got.Kvs[0].Version != 1 {
			t.Errorf("the put that the leader served for this member: %v, want one version", got.Kvs)
		}
		if got := must(m.client.TimeToLive(patient(t), rejectedLease))(t); got.TTL != -1 {
			t.Error("a rejected grant has taken effect")
		}
		m.openWatch(t)
		m.use(t, "after")
	})
}

// hangDisk starts a cluster, and stalls all syncs of its leader or of a follower.
func hangDisk(t *testing.T, leader bool) *hungMember {
	c := proc.StartForTest(t, proc.Options{
		Binary: serverBinary, Members: 3, Args: []string{"--test-disk=powerloss,control=disk"}, Env: []string{"HOLDFAST_ALLOW_TEST_DISK=yes"},
	})
	first := leaderOf(t, c)
	m := &hungMember{cluster: c, Member: c.Members[slices.IndexFunc(c.Members, func(m *proc.Member) bool { return (m == first) == leader })]}
	poll.Until(t, "readiness", func() bool { return m.probe(t, "/readyz") == http.StatusOK })
	m.client = connect(t, m.ClientURL)
	m.lease = must(m.client.Grant(patient(t), 600))(t).ID
	m.openWatch(t)
	m.setDisk(t, "stall")
	return m
}

func (m *hungMember) setDisk(t *testing.T, condition string) {
	if err := os.WriteFile(filepath.Join(m.Dir, "disk"), []byte(condition), 0o600); err != nil {
		t.Fatal(err)
	}
}

func (m *hungMember) probe(t *testing.T, path string) int {
	response := must(http.Get(m.ClientURL + path))(t)
	response.Body.Close()
	return response.StatusCode
}

func (m *hungMember) openWatch(t *testing.T) {
	m.watch = must(pb.NewWatchClient(m.client.ActiveConnection()).Watch(patient(t)))(t)
	create := &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte("k")}}
	if err := m.watch.Send(&pb.WatchRequest{RequestUnion: create}); err != nil {
		t.Fatal(err)
	}
	must(m.watch.Recv())(t)
}

// use writes a value, and expects a read, the watch and a renewal to succeed.
func (m *hungMember) use(t *testing.T, value string) {
	must(m.client.Put(patient(t), "k", value))(t)
	if got := must(m.client.Get(patient(t), "k"))(t); string(got.Kvs[0].Value) != value {
		t.Fatalf("read %q, want %q", got.Kvs[0].Value, value)
	}
	if got := must(m.watch.Recv())(t); string(got.Events[0].Kv.Value) != value {
		t.Fatalf("the watch delivered %q, want %q", got.Events[0].Kv.Value, value)
	}
	must(m.client.KeepAliveOnce(patient(t), m.lease))(t)
}

// keepUsing writes twice as many entries as the leader would send without a response.
func (m *hungMember) keepUsing(t *testing.T) {
	const rounds = 512
	pace := time.NewTicker(max(*stallMin/rounds/10, time.Microsecond)) // a long stall must stay below the memory bound
	defer pace.Stop()
	began, slowest, round := time.Now(), time.Duration(0), 0
	for ; round < rounds || time.Since(began) < *stallMin; round++ {
		<-pace.C
		start := time.Now()
		m.use(t, fmt.Sprint(round))
		slowest = max(slowest, time.Since(start))
	}
	t.Logf("%d rounds of a put, a get, an event and a renewal in %v; the slowest took %v", round, time.Since(began), slowest)
	if code := m.probe(t, "/readyz"); code != http.StatusOK {
		t.Errorf("/readyz of a member that serves: status %d, want 200", code)
	}
}

// queueForLock acquires a lock through another member, and returns the result of a call that waits at this member.
func (m *hungMember) queueForLock(t *testing.T, other *clientv3.Client) <-chan error {
	holder := &v3lockpb.LockRequest{Name: []byte("lock"), Lease: int64(must(other.Grant(patient(t), 600))(t).ID)}
	must(v3lockpb.NewLockClient(other.ActiveConnection()).Lock(patient(t), holder))(t)
	result, ctx := make(chan error, 1), patient(t)
	go func() {
		_, err := v3lockpb.NewLockClient(m.client.ActiveConnection()).Lock(ctx, &v3lockpb.LockRequest{Name: holder.Name, Lease: int64(m.lease)})
		result <- err
	}()
	awaitLockKeys(t, m.client, 2)
	return result
}

// queueWithMutex adds a waiter of the Go client's own mutex, which keeps its place for as long as its lease is renewed.
func (m *hungMember) queueWithMutex(t *testing.T) {
	session := must(concurrency.NewSession(connect(t, m.ClientURL), concurrency.WithTTL(5)))(t)
	t.Cleanup(session.Orphan)
	go concurrency.NewMutex(session, "lock").Lock(t.Context())
	awaitLockKeys(t, m.client, 3)
}

func awaitLockKeys(t *testing.T, c *clientv3.Client, want int64) {
	poll.Until(t, fmt.Sprint(want, " keys in the lock's queue"), func() bool {
		return must(c.Get(patient(t), "lock/", clientv3.WithPrefix(), clientv3.WithCountOnly()))(t).Count == want
	})
}

func (m *hungMember) command(t *testing.T, endpoints []string, args ...string) (string, error) {
	cmd := exec.CommandContext(patient(t), serverBinary, append([]string{args[0], "--endpoints", strings.Join(endpoints, ",")}, args[1:]...)...)
	cmd.Env = toolEnv
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (m *hungMember) expectStatus(t *testing.T, state string) {
	poll.Within(t, poll.Limit, func() error {
		if out, _ := m.command(t, m.cluster.Endpoints(), "status"); !strings.Contains(out, state) || !strings.Contains(out, "stop no other member") {
			return fmt.Errorf("want the state %q and a warning, got:\n%s", state, out)
		}
		return nil
	})
}

// expectCommands checks that a command with all endpoints avoids the rejecting member, and that a command without
// another endpoint names the cause.
func (m *hungMember) expectCommands(t *testing.T) {
	for range 12 {
		if out, err := m.command(t, m.cluster.Endpoints(), "put", "elsewhere", "v"); err != nil {
			t.Fatalf("put with all endpoints: %v, want success:\n%s", err, out)
		}
	}
	if out, _ := m.command(t, []string{m.ClientURL}, "lock", "--timeout=2s", "other", "--", "true"); !strings.Contains(out, "disk is stalled") {
		t.Errorf("lock at the member: want the disk as the cause, got:\n%s", out)
	}
}

// completeQuorum kills the other follower, and returns when a put is durable on this member.
func (m *hungMember) completeQuorum(t *testing.T) {
	leader := leaderOf(t, m.cluster)
	for _, follower := range m.cluster.Members {
		if follower != leader && follower != m.Member {
			if err := follower.Kill(); err != nil {
				t.Fatal(err)
			}
		}
	}
	poll.Within(t, poll.Limit, func() error { _, err := m.client.Put(patient(t), "quorum", "v"); return err })
}

const rejectedLease = 7

func (m *hungMember) expectRejections(t *testing.T) {
	if _, err := m.watch.Recv(); status.Code(err) != codes.Unavailable {
		t.Fatalf("the watch ended with %v, want Unavailable", err)
	}
	if _, err := m.client.Put(patient(t), "detour", "v"); err != nil {
		t.Errorf("put: %v, want the leader to serve it", err)
	}
	_, err := pb.NewLeaseClient(m.client.ActiveConnection()).LeaseGrant(patient(t), &pb.LeaseGrantRequest{ID: rejectedLease, TTL: 600})
	if err == nil || !strings.Contains(err.Error(), "had no effect") {
		t.Errorf("grant: %v, want a rejection without effect", err)
	}
	writer := connect(t, m.ClientURL)
	must(writer.Put(patient(t), "writer", "v"))(t)
	if _, err := writer.KeepAliveOnce(patient(t), m.lease); err != nil {
		t.Errorf("renewal: %v, although this client has missed no change", err)
	}
	must(m.client.Get(patient(t), "k", clientv3.WithSerializable()))(t)
	must(m.client.Status(patient(t), m.ClientURL))(t)
	for path, want := range map[string]int{"/livez": http.StatusOK, "/readyz": http.StatusServiceUnavailable} {
		if code := m.probe(t, path); code != want {
			t.Errorf("%s: status %d, want %d", path, code, want)
		}
	}
}
