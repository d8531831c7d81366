package console

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	holdfast "github.com/holdfast-db/holdfast/server"
)

// allPages follows a listing to its end.
func allPages(t *testing.T, s *server, operation string, q fields) (entries []entry) {
	t.Helper()
	for q = maps.Clone(q); ; {
		page := ask[listing](t, s, operation, q)
		if len(page.Entries) > entriesMax {
			t.Fatalf("%s: a page has %d entries", operation, len(page.Entries))
		}
		for _, e := range page.Entries {
			e.Modified = 0
			entries = append(entries, e)
		}
		q["from"] = page.Next
		if page.Next == "" {
			return entries
		}
	}
}

// checkTree compares every folder and some searches with a model that holds all keys.
func checkTree(t *testing.T, s *server, keys []string, revision int64) {
	t.Helper()
	slices.Sort(keys)
	for folders := []string{""}; len(folders) > 0; folders = folders[1:] {
		var want []entry
		for _, k := range keys {
			rest, inside := strings.CutPrefix(k, folders[0])
			name, _, nested := strings.Cut(rest, "/")
			switch folder := key(folders[0] + name + "/"); {
			case !inside:
			case !nested:
				want = append(want, entry{Key: key(k)})
			case len(want) > 0 && want[len(want)-1].Key == folder:
				want[len(want)-1].Count++
			default:
				want, folders = append(want, entry{Key: folder, Folder: true, Count: 1}), append(folders, string(folder))
			}
		}
		if diff := cmp.Diff(want, allPages(t, s, "list", fields{"key": key(folders[0]), "revision": revision})); diff != "" {
			t.Errorf("folder %q:\n%s", folders[0], diff)
		}
	}
	for _, text := range []string{"big/", "1", "b", "\xff", "absent"} {
		var first, others []entry
		for _, k := range keys {
			if strings.HasPrefix(k, text) {
				first = append(first, entry{Key: key(k)})
			} else if strings.Contains(strings.ReplaceAll(k, "B", "b"), text) {
				others = append(others, entry{Key: key(k)})
			}
		}
		if diff := cmp.Diff(append(first, others...), allPages(t, s, "search", fields{"key": key(text), "revision": revision})); diff != "" {
			t.Errorf("search %q:\n%s", text, diff)
		}
	}
}

func manyOps(c *holdfast.Config) { c.MaxTxnOps = 1 << 20 }

// fill writes keys that cross the limits of pages and batches.
func fill(t *testing.T, c *clientv3.Client) (keys []string, revision int64) {
	keys = []string{"\x00", "/", "//x", "/a/b", "B", "a", "a/", "a.b", "a/b", "a/b/c", "a0", "big", "big0", "z\\/\n", "\xff/\xff", "\xff\xff"}
	for i := range 250 {
		keys = append(keys, fmt.Sprintf("big/%03d", i), fmt.Sprintf("big/deep/%03d", i), fmt.Sprintf("wide/%03d/%d", i/2, i))
	}
	var pairs []string
	for _, k := range keys {
		pairs = append(pairs, k, "v")
	}
	return keys, put(t, c, pairs...)
}

func TestTree(t *testing.T) {
	endpoint, client := startMember(t, manyOps)
	s := startConsole(t, false, endpoint)
	keys, before := fill(t, client)
	ok(t)(client.Delete(t.Context(), "big/", clientv3.WithPrefix()))
	now := put(t, client, "new", "a NEEDLE in a value")
	checkTree(t, s, keys, before)
	checkTree(t, s, append(slices.DeleteFunc(keys, func(k string) bool { return strings.HasPrefix(k, "big/") }), "new"), 0)
	if found := allPages(t, s, "search", fields{"key": "needle", "values": true}); len(found) != 1 || found[0].Key != "new" {
		t.Errorf("search in values: %v", found)
	}
	// A page that is out of time still makes progress, and ends with a complete folder.
	c, err := s.cluster.open(t.Context())
	must(t, err)
	late := &lister{session: c, at: before, counted: countedMin}
	must(t, late.fill(t.Context(), spans{{from: "big"}}))
	if len(late.Entries) != 2 || late.Entries[1].Count != 500 || late.Next != "big0" {
		t.Errorf("a late page: %+v", late.listing)
	}
	ok(t)(client.Compact(t.Context(), now))
	wantFailure(t, s, "list", fields{"revision": before}, kindRevision, "compacted")
	wantFailure(t, s, "list", fields{"revision": now + 1}, kindRevision, "does not exist yet")
}

// TestSearchIsBounded uses the limit on bytes, which unlike the limit on time doesn't depend on the machine.
func TestSearchIsBounded(t *testing.T) {
	endpoint, client := startMember(t)
	const size = 1 << 20
	for i := range scanBytesMax/size + 1 {
		put(t, client, fmt.Sprintf("hay/%03d", i), strings.Repeat("-", size))
	}
	put(t, client, "z", "needle", "needle/first", "")
	s, q := startConsole(t, false, endpoint), fields{"key": "needle", "values": true}
	page := ask[results](t, s, "search", q)
	if page.Next == "" || page.Searched > scanBytesMax/size+1 || len(page.Entries) != 1 || page.Entries[0].Key != "needle/first" {
		t.Fatalf("the first page is not partial, or lacks the key with the prefix: %+v", page)
	}
	q["from"] = page.Next
	if rest := allPages(t, s, "search", q); len(rest) != 1 || rest[0].Key != "z" {
		t.Errorf("the continued search found %v", rest)
	}
}

func TestRestrictedUser(t *testing.T) {
	endpoint, client := startMember(t, manyOps, func(c *holdfast.Config) { c.BcryptCost = 4 })
	ctx := t.Context()
	keys, before := fill(t, client)
	for _, name := range []string{"wide/lock", "secret"} {
		session, err := concurrency.NewSession(client, concurrency.WithTTL(3600))
		must(t, err)
		must(t, concurrency.NewMutex(session, name).Lock(ctx))
		session.Orphan()
		keys = append(keys, fmt.Sprintf("%s/%x", name, session.Lease()))
	}
	for _, name := range []string{"root", "alice", "nobody"} {
		ok(t)(client.UserAdd(ctx, name, "secret"))
		ok(t)(client.RoleAdd(ctx, name))
		ok(t)(client.UserGrantRole(ctx, name, name))
	}
	read, write := clientv3.PermissionType(clientv3.PermRead), clientv3.PermissionType(clientv3.PermReadWrite)
	ok(t)(client.RoleGrantPermission(ctx, "alice", "a/b", "", write))
	ok(t)(client.RoleGrantPermission(ctx, "alice", "big/010", "big/140", read))
	ok(t)(client.RoleGrantPermission(ctx, "alice", "big/130", "big/deep/200", read))
	ok(t)(client.RoleGrantPermission(ctx, "alice", "big/deep/240", "", read))
	ok(t)(client.RoleGrantPermission(ctx, "alice", "wide/", "wide0", write))
	ok(t)(client.RoleGrantPermission(ctx, "alice", "\xff", "\x00", read))
	checkTree(t, startConsole(t, false, endpoint, "--user", "alice:secret"), keys, 0) // the roles have no effect yet
	ok(t)(client.AuthEnable(ctx))

	s := startConsole(t, false, endpoint, "--user", "alice:secret")
	checkTree(t, s, slices.DeleteFunc(keys, func(k string) bool {
		return !(k == "a/b" || k >= "big/010" && k < "big/deep/200" || k == "big/deep/240" || strings.HasPrefix(k, "wide/") || k >= "\xff")
	}), 0)
	wantFailure(t, s, "get", fields{"key": "a"}, kindDenied, "may not read a.")
	wantFailure(t, s, "list", fields{"key": "secret/"}, kindDenied, "may not read any key in secret/*")
	wantFailure(t, s, "save", fields{"key": "big/010", "value": value{"x", formText}}, kindDenied, "may not change big/010")
	wantFailure(t, s, "plan-delete", fields{"key": "a/"}, kindDenied, "may not change all of a/*")
	if !ask[record](t, s, "get", fields{"key": "a/b"}).Writable || ask[record](t, s, "get", fields{"key": "big/010"}).Writable {
		t.Error("a key's write permission is shown wrongly")
	}
	if changed := ask[comparison](t, s, "diff", fields{"key": "wide/", "prefix": true, "since": before}); changed.Count != 1 {
		t.Errorf("diff: %+v", changed)
	}
	view := ask[serviceView](t, s, "services", fields{"key": ""})
	if len(view.Locks) != 1 || view.Locks[0].Name != "wide/lock/" || len(view.Leases) != 1 || !strings.Contains(view.Notes[0], "may not list all leases") {
		t.Errorf("services: %+v", view)
	}

	// A simple token doesn't name its user, so the roles are unknown.
	login, err := client.Authenticate(ctx, "alice", "secret")
	must(t, err)
	s = startConsole(t, false, endpoint, "--auth-jwt-token", login.Token)
	if now := ask[struct{ Access struct{ Hidden bool } }](t, s, "revision", nil); !now.Access.Hidden || len(allPages(t, s, "search", fields{"key": "wide/"})) != 251 {
		t.Errorf("with a simple token: %+v", now)
	}

	s = startConsole(t, false, endpoint, "--user", "nobody:secret")
	wantFailure(t, s, "list", nil, kindDenied, "may not read any key.")
	if now := ask[struct{ Revision int64 }](t, s, "revision", nil); now.Revision != before+2 {
		t.Errorf("a user without permissions sees revision %d, want %d", now.Revision, before+2)
	}
	wantFailure(t, startConsole(t, false, endpoint), "list", nil, kindLogin, "login")
}
