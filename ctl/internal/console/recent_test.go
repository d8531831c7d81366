package console

import (
	"fmt"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
)

func wantRecent(t *testing.T, s *server, since int64, want string) {
	t.Helper()
	var got []string
	for _, c := range ask[recentChanges](t, s, "recent", fields{"since": since}).Changes {
		got = append(got, fmt.Sprintf("%d %s %s=%s+%d", c.Revision, c.Kind, c.Key, c.Value, c.Others))
	}
	if strings.Join(got, ", ") != want {
		t.Errorf("got  %s\nwant %s", strings.Join(got, ", "), want)
	}
}

func TestRecent(t *testing.T) {
	endpoint, client := startMember(t)
	s := startConsole(t, true, endpoint)
	wantRecent(t, s, 0, "")
	put(t, client, "a", "1")
	put(t, client, "b", "1", "c", "1", "d", "1", "e", "1", "f", "1")
	put(t, client, "a", "2")
	ok(t)(client.Delete(t.Context(), "c"))
	wantRecent(t, s, 0, "5 delete c=+0, 4 change a=2+0, 3 add b=1+4, 3 add d=1+4")
	wantRecent(t, s, 4, "5 delete c=+0")
	wantRecent(t, s, 5, "")
	ok(t)(client.Compact(t.Context(), 4))
	wantRecent(t, s, 0, "5 delete c=+0, 4 change a=2+0")

	for range recentRevisions {
		put(t, client, "hot", "")
	}
	wantRecent(t, s, 0, "205 change hot=+0")
}

func TestRecentSkipsLargeRevisions(t *testing.T) {
	endpoint, client := startMember(t)
	large := strings.Repeat("x", 1<<20)
	for range 2 * replayBytesMax / len(large) {
		put(t, client, "large", large)
	}
	last := put(t, client, "last", "1")
	got := ask[recentChanges](t, startConsole(t, true, endpoint), "recent", nil)
	if !got.Partial || len(got.Changes) != 2 || got.Changes[0].Revision != last {
		t.Errorf("%+v", got)
	}
}

// TestRecentOfRestrictedUser ends with a revision that no watch of the user reports.
func TestRecentOfRestrictedUser(t *testing.T) {
	endpoint, client := startMember(t)
	put(t, client, "shared/a", "1")
	put(t, client, "app/a", "1", "secret/a", "1")
	put(t, client, "shared/b", "1")
	put(t, client, "secret/b", "1")
	restrictAlice(t, client)
	wantRecent(t, startConsole(t, true, endpoint, "--user", "alice:secret"), 0, "4 add shared/b=1+0, 3 add app/a=1+0, 2 add shared/a=1+0")
}

// restrictAlice enables authentication. The user alice may change app/, and read shared/.
func restrictAlice(t *testing.T, client *clientv3.Client) {
	ctx := t.Context()
	for _, name := range []string{"root", "alice"} {
		ok(t)(client.UserAdd(ctx, name, "secret"))
		ok(t)(client.RoleAdd(ctx, name))
		ok(t)(client.UserGrantRole(ctx, name, name))
	}
	ok(t)(client.RoleGrantPermission(ctx, "alice", "app/", "app0", clientv3.PermissionType(clientv3.PermReadWrite)))
	ok(t)(client.RoleGrantPermission(ctx, "alice", "shared/", "shared0", clientv3.PermissionType(clientv3.PermRead)))
	ok(t)(client.AuthEnable(ctx))
}
