package server

import (
	"errors"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/raft"
)

func inMemory(cfg *Config) { cfg.Seams.FS, cfg.DataDir = disk.NewMem(), "data" }

// fillDisk leaves a member no space beyond the reserve of its WAL, which is at most 32 MiB.
func (c *cluster) fillDisk(i int) *disk.Mem {
	mem := c.configs[i].Seams.FS.(*disk.Mem)
	mem.SetSpace(mem.Used())
	return mem
}

func putMiB(t *testing.T, cli *clientv3.Client, count int) {
	t.Helper()
	for range count {
		poll.Within(t, poll.Limit, func() error { return failure(cli.Put(within(t, poll.Limit), "large", strings.Repeat("x", 1<<20))) })
	}
}

func failure[T any](_ T, err error) error { return err }

func namesDisk(err error) bool {
	return err != nil && strings.Contains(err.Error(), "disk is stalled or full")
}

// awaitReadiness waits until /readyz and the gRPC health service both have the wanted result. /livez must pass.
func (c *cluster) awaitReadiness(t *testing.T, i int, ready bool) {
	t.Helper()
	url, health := c.configs[i].ListenClientURLs, healthpb.NewHealthClient(c.client(i).ActiveConnection())
	c.await("the probes", func() bool {
		r, err := health.Check(within(t, poll.Limit), &healthpb.HealthCheckRequest{Service: "etcdserverpb.KV"})
		serving := r.GetStatus() == healthpb.HealthCheckResponse_SERVING
		return err == nil && serving == ready && strings.HasPrefix(fetch(t, url+"/readyz"), "200") == ready
	})
	if got := fetch(t, url+"/livez"); got != "200 ok\n" {
		t.Errorf("/livez: %s", got)
	}
}

func TestFullFollower(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, inMemory)
	leader := c.leader()
	full, other := (leader+1)%3, (leader+2)%3
	cli := c.client(full)
	mem := c.fillDisk(full)
	putMiB(t, c.client(leader), 36)

	c.awaitReadiness(t, full, false)
	if err := errors.Join(failure(cli.Put(t.Context(), "k", "1")), failure(cli.Get(t.Context(), "k"))); err != nil {
		t.Fatalf("beside a quorum with space: %v", err)
	}

	c.halt(other)
	c.awaitReadiness(t, full, true)
	if _, err := cli.Put(t.Context(), "k", "2"); err != rpctypes.ErrNoSpace {
		t.Fatalf("a put without a quorum with space: %v, want %v", err, rpctypes.ErrNoSpace)
	}

	c.start(other)
	c.ready(other)
	c.awaitReadiness(t, full, false)
	mem.SetSpace(-1)
	c.awaitReadiness(t, full, true)
}

// Clients need a member for reads and deletions if no quorum has space, even if that member's WAL can store nothing.
func TestFullClusterStaysReady(t *testing.T) {
	t.Parallel()
	for _, size := range []int{1, 3} {
		c := newCluster(t, size, inMemory)
		leader := c.leader()
		cli := c.client(leader)
		if size > 1 {
			c.fillDisk((leader + 1) % size)
			putMiB(t, cli, 34)
		}
		for i := range size {
			c.configs[i].Seams.FS.(*disk.Mem).SetSpace(0) // a member can't make room either
		}
		poll.Until(t, "a refusal", func() bool {
			return failure(cli.Put(within(t, poll.Limit), "large", strings.Repeat("x", 1<<20))) == rpctypes.ErrNoSpace
		})
		for i := range size {
			c.awaitReadiness(t, i, true)
		}
	}
}

// The members' certificate names the user root, so a write with the member's rights would always succeed.
func TestDetourHasCallersRights(t *testing.T) {
	t.Parallel()
	certs := newTestCerts(t)
	members := certs.issue("root", "127.0.0.1")
	certs.issue("stranger")
	c := newCluster(t, 3, inMemory, overTLS(members, members), func(cfg *Config) { cfg.BcryptCost = 4 })
	leader := c.leader()
	full := (leader + 1) % 3
	root := clientOverTLS(t, c.configs[leader].AdvertiseClientURLs, certs.config("root"))
	stranger := pb.NewKVClient(clientOverTLS(t, c.configs[full].AdvertiseClientURLs, certs.config("stranger")).ActiveConnection())
	ctx, put := t.Context(), &pb.PutRequest{Key: []byte("own")}
	c.fillDisk(full)
	putMiB(t, root, 68)
	poll.Until(t, "a refused read", func() bool { return namesDisk(failure(stranger.Range(ctx, &pb.RangeRequest{Key: put.Key}))) })
	if _, err := stranger.Put(ctx, put); err != nil {
		t.Fatalf("a put without authentication: %v", err)
	}
	writeInOtherWays(t, stranger)

	// The stranded member learns of none of these changes.
	if err := errors.Join(
		failure(root.UserAdd(ctx, "root", "secret")), failure(root.UserGrantRole(ctx, "root", "root")),
		failure(root.UserAdd(ctx, "app", "secret")), failure(root.RoleAdd(ctx, "app")), failure(root.UserGrantRole(ctx, "app", "app")),
		failure(root.RoleGrantPermission(ctx, "app", "own", "", clientv3.PermissionType(clientv3.PermReadWrite))),
		failure(root.AuthEnable(ctx))); err != nil {
		t.Fatal(err)
	}
	login, err := root.Authenticate(ctx, "app", "secret")
	if err != nil {
		t.Fatal(err)
	}
	app := metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, login.Token)
	if _, err := stranger.Put(ctx, put); !namesDisk(err) {
		t.Errorf("a put with only a certificate: %v, want the member's refusal", err)
	}
	if _, err := stranger.Put(app, &pb.PutRequest{Key: []byte("foreign")}); !errors.Is(err, rpctypes.ErrGRPCPermissionDenied) {
		t.Errorf("a put without permission: %v, want a denial", err)
	}
	if _, err := stranger.Put(app, put); err != nil {
		t.Errorf("a put with permission: %v", err)
	}
	if got, err := root.Get(ctx, "own"); err != nil || got.Kvs[0].Version != 2 {
		t.Errorf("after two acknowledged puts: %v, %v", got, err)
	}
}

// writeInOtherWays sends a transaction with a large response, a deletion and a compaction.
func writeInOtherWays(t *testing.T, remote pb.KVClient) {
	kv := clientv3.NewKVFromKVClient(remote, nil)
	txn, err := kv.Txn(t.Context()).Then(clientv3.OpPut("other", ""), clientv3.OpGet("la", clientv3.WithPrefix())).Commit()
	if err != nil || len(txn.Responses[1].GetResponseRange().Kvs[0].Value) != 1<<20 {
		t.Fatalf("the transaction lacks the large value: %v", err)
	}
	deleted, err := kv.Delete(t.Context(), "large")
	if err != nil || deleted.Deleted != 1 {
		t.Fatalf("delete: %v, %v", deleted, err)
	}
	if _, err := kv.Compact(t.Context(), deleted.Header.Revision); err != nil {
		t.Fatalf("compaction: %v", err)
	}
}

func TestDetourReachesOnlyItsRecipient(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	s := c.members[0]
	c.await("a lineage", func() bool { return s.Status().Lineage != 0 })
	member, lineage := s.Status().Raft.Config.Config.Members[0], s.Status().Lineage
	for range 2 * (raft.MembersMax + 64) { // a closed connection doesn't count toward the peer port's limit
		poll.Within(t, poll.Limit, func() error {
			conn, err := s.peerClient().DialDetour(t.Context(), member, lineage)
			if err != nil {
				return err
			}
			return conn.Close()
		})
	}
	if _, err := s.peerClient().DialDetour(t.Context(), member, lineage+1); err == nil {
		t.Error("a member of another lineage accepts the connection")
	}
	member.ID++
	if _, err := s.peerClient().DialDetour(t.Context(), member, lineage); err == nil {
		t.Error("another member accepts the connection")
	}
}
