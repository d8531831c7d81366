package grpcproxy

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"

	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/servertest"
)

// bothRoutes runs a test with the address of a member, and with the address of a proxy. root is connected to the member.
func bothRoutes(t *testing.T, tokens string, test func(t *testing.T, address string, root *clientv3.Client)) {
	for _, route := range []string{"member", "proxy"} {
		t.Run(route, func(t *testing.T) {
			address := servertest.Start(t, 1, func(c *server.Config) { c.BcryptCost, c.AuthToken = 4, tokens }).Addr(0)
			root := connect(t, address, asUser("root"))
			if route == "proxy" {
				address = startProxy(t, address).Addr()
			}
			test(t, address, root)
		})
	}
}

func wantRefusal(t *testing.T, responses clientv3.WatchChan, want error) {
	t.Helper()
	if r := <-responses; !strings.Contains(fmt.Sprint(r.Err()), want.Error()) {
		t.Errorf("events %v, error %v; want %v", r.Events, r.Err(), want)
	}
}

func TestWatchResumesOrReportsReason(t *testing.T) {
	bothRoutes(t, "simple", func(t *testing.T, address string, root *clientv3.Client) {
		ctx, alice := testContext(t), connect(t, address, asUser("alice"))
		kept := watch(t, alice, "a")
		change := func(value string) {
			must(root.Put(ctx, "a", value))(t)
			kept.expect("PUT a=" + value)
		}
		anonymous, forbidden := connect(t, address).Watch(ctx, "a"), alice.Watch(ctx, "x")
		withAuth(t, root)
		wantRefusal(t, anonymous, rpctypes.ErrUserEmpty)
		wantRefusal(t, forbidden, rpctypes.ErrPermissionDenied)
		change("enabled")
		must(root.UserChangePassword(ctx, "alice", "alice"))(t)
		change("reset")

		must(root.RoleGrantPermission(ctx, "a", "x", "", clientv3.PermissionType(clientv3.PermRead)))(t)
		revoked := connect(t, address, asUser("alice")).Watch(ctx, "x")
		must(root.RoleRevokePermission(ctx, "a", "x", ""))(t)
		must(root.Put(ctx, "x", "secret"))(t)
		wantRefusal(t, revoked, rpctypes.ErrPermissionDenied)
		change("revoked")

		outdated := alice.Watch(ctx, "a2")
		must(root.UserChangePassword(ctx, "alice", "other"))(t)
		must(root.Put(ctx, "a2", "secret"))(t)
		wantRefusal(t, outdated, rpctypes.ErrAuthFailed)
	})
}

// jwtTokens returns a value for Config.AuthToken.
func jwtTokens(t *testing.T) string {
	key := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte(strings.Repeat("k", 32)), 0o600); err != nil {
		t.Fatal(err)
	}
	return "jwt,sign-method=HS256,priv-key=" + key
}

func TestNewWatchOnStreamWithOutdatedToken(t *testing.T) {
	bothRoutes(t, jwtTokens(t), func(t *testing.T, address string, root *clientv3.Client) {
		withAuth(t, root)
		ctx, alice := testContext(t), connect(t, address, asUser("alice"))
		token := must(root.Authenticate(ctx, "alice", "alice"))(t).Token
		first := watch(t, alice, "a")
		must(root.RoleAdd(ctx, "outdates every JWT"))(t)
		second := watch(t, alice, "a")
		must(root.Put(ctx, "a", "1"))(t)
		first.expect("PUT a=1")
		second.expect("PUT a=1")
		fixed := metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, token)
		wantRefusal(t, connect(t, address).Watch(fixed, "a"), rpctypes.ErrInvalidAuthToken)
	})
}

func TestInvalidWatchKeepsTheStreamsUser(t *testing.T) {
	bothRoutes(t, "simple", func(t *testing.T, address string, root *clientv3.Client) {
		withAuth(t, root)
		ctx := testContext(t)
		stream := must(pb.NewWatchClient(connect(t, address, asUser("alice")).ActiveConnection()).Watch(ctx))(t)
		for _, revision := range []int64{0, -1} {
			create := &pb.WatchCreateRequest{Key: []byte("a"), StartRevision: revision}
			if err := stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}); err != nil {
				t.Fatal(err)
			}
			must(stream.Recv())(t)
		}
		must(root.RoleAdd(ctx, "unrelated"))(t)
		must(root.Put(ctx, "a", "1"))(t)
		if r := must(stream.Recv())(t); len(r.Events) != 1 {
			t.Errorf("got %v, want an event", r)
		}
	})
}

// wantResumed compacts the position of a watch of "a", calls endStream, and expects the next event.
func wantResumed(t *testing.T, root *clientv3.Client, idle *watching, endStream func()) {
	t.Helper()
	ctx := testContext(t)
	must(root.Put(ctx, "other", ""))(t)
	must(root.Compact(ctx, must(root.Put(ctx, "other", ""))(t).Header.Revision))(t)
	endStream()
	must(root.Get(ctx, "a"))(t) // unlike a put, a read is retried until the client has reconnected
	must(root.Put(ctx, "a", "1"))(t)
	idle.expect("PUT a=1")
}

func TestIdleWatchResumesAfterCompaction(t *testing.T) {
	bothRoutes(t, "simple", func(t *testing.T, address string, root *clientv3.Client) {
		idle := watch(t, connect(t, address, asUser("alice")), "a")
		wantResumed(t, root, idle, func() { withAuth(t, root) })
		wantResumed(t, root, idle, func() { must(root.UserChangePassword(testContext(t), "alice", "alice"))(t) })
	})
	t.Run("outdated token", func(t *testing.T) {
		tokens := jwtTokens(t)
		address := servertest.Start(t, 1, func(c *server.Config) { c.BcryptCost, c.AuthToken = 4, tokens }).Addr(0)
		root := connect(t, address, asUser("root"))
		withAuth(t, root)
		alice := connect(t, address, asUser("alice"))
		wantResumed(t, root, watch(t, alice, "a"), func() {
			must(root.RoleAdd(testContext(t), "outdates every JWT"))(t)
			watch(t, alice, "a2")
		})
	})
	t.Run("restart", func(t *testing.T) {
		cluster := servertest.Start(t, 1)
		client := cluster.Client()
		wantResumed(t, client, watch(t, client, "a"), func() {
			cluster.Stop(0)
			cluster.Restart(0)
		})
	})
}
