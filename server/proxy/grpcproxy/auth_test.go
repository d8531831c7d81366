package grpcproxy

import (
	"context"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// withAuth enables authentication, with the users root, and alice, who may use keys that begin with a.
func withAuth(t *testing.T, c *clientv3.Client) {
	t.Helper()
	ctx := testContext(t)
	must(c.RoleAdd(ctx, "root"))(t)
	must(c.UserAdd(ctx, "root", "root"))(t)
	must(c.UserGrantRole(ctx, "root", "root"))(t)
	must(c.RoleAdd(ctx, "a"))(t)
	must(c.RoleGrantPermission(ctx, "a", "a", "b", clientv3.PermissionType(clientv3.PermReadWrite)))(t)
	must(c.UserAdd(ctx, "alice", "alice"))(t)
	must(c.UserGrantRole(ctx, "alice", "a"))(t)
	must(c.AuthEnable(ctx))(t)
}

func asUser(user string) func(*clientv3.Config) {
	return func(c *clientv3.Config) { c.Username, c.Password = user, user }
}

// Each request, watch and renewal has its client's permissions, and no cached response goes to a client that may not
// read it.
func TestTokensReachMembers(t *testing.T) {
	p, anonymous, _ := startBehindProxy(t)
	ctx := testContext(t)
	must(anonymous.Put(ctx, "secret", "s"))(t)
	must(anonymous.Get(ctx, "secret"))(t) // now cached
	withAuth(t, anonymous)
	root, alice := connect(t, p.Addr(), asUser("root")), connect(t, p.Addr(), asUser("alice"))
	must(root.Get(ctx, "secret", clientv3.WithSerializable()))(t)
	must(alice.Put(ctx, "a1", "1"))(t)
	for name, f := range map[string]func() error{
		"anonymous reads":   func() error { _, err := anonymous.Get(ctx, "secret", clientv3.WithSerializable()); return err },
		"alice reads":       func() error { _, err := alice.Get(ctx, "secret", clientv3.WithSerializable()); return err },
		"alice writes":      func() error { _, err := alice.Put(ctx, "secret", ""); return err },
		"alice watches":     func() error { r := <-alice.Watch(ctx, "secret"); return r.Err() },
		"alice adds a user": func() error { _, err := alice.UserAdd(ctx, "x", "x"); return err },
	} {
		if err := f(); err == nil {
			t.Errorf("%s, and it works", name)
		}
	}
	mine, all := watch(t, alice, "a", clientv3.WithPrefix()), watch(t, root, "a", clientv3.WithPrefix())
	must(alice.Put(ctx, "a2", "2"))(t)
	mine.expect("PUT a2=2")
	all.expect("PUT a2=2")
	lease := must(alice.Grant(ctx, 60))(t).ID
	must(alice.Put(ctx, "a3", "", clientv3.WithLease(lease)))(t)
	if r := must(alice.KeepAliveOnce(ctx, lease))(t); r.TTL != 60 {
		t.Errorf("%+v", r)
	}
}

// A member ends a stream if the caller may not renew one of its leases. The caller's other renewals must continue.
func TestRefusedRenewalEndsNoOther(t *testing.T) {
	p, anonymous, _ := startBehindProxy(t)
	withAuth(t, anonymous)
	root := connect(t, p.Addr(), asUser("root"))
	alice := connect(t, p.Addr(), asUser("alice"))
	ctx := testContext(t)
	foreign := must(root.Grant(ctx, 60))(t).ID
	must(root.Put(ctx, "secret", "", clientv3.WithLease(foreign)))(t)
	own := must(alice.Grant(ctx, 60))(t).ID
	// Only streams with the same token share a stream to the member, and the client library logs in for each stream.
	login := must(anonymous.Authenticate(ctx, "alice", "alice"))(t)
	ctx = metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, login.Token)
	stream := renewals(ctx, t, anonymous)
	renew(t, stream, own, 60)
	if _, err := anonymous.KeepAliveOnce(ctx, foreign); err != rpctypes.ErrPermissionDenied {
		t.Fatalf("a lease on a key that alice may not write: %v", err)
	}
	renew(t, stream, own, 60)
}

// TestRevokedPermissionEndsWatch: a watch ends when its caller may no longer read the key.
func TestRevokedPermissionEndsWatch(t *testing.T) {
	p, anonymous, _ := startBehindProxy(t)
	withAuth(t, anonymous)
	root, alice := connect(t, p.Addr(), asUser("root")), connect(t, p.Addr(), asUser("alice"))
	ctx, cancel := context.WithTimeout(t.Context(), poll.Limit)
	defer cancel()
	ch := alice.Watch(ctx, "a", clientv3.WithCreatedNotify())
	<-ch
	must(root.UserRevokeRole(ctx, "alice", "a"))(t)
	must(root.Put(ctx, "a", "no longer for alice"))(t)
	for r := range ch {
		if len(r.Events) > 0 {
			t.Errorf("%v", r.Events)
		}
	}
	if ctx.Err() != nil {
		t.Error("the watch goes on")
	}
}
