package console

import (
	"fmt"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/test/poll"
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

// TestRecentFoldsLeasedKeys: neither a busy lock nor many locks displace an edit.
func TestRecentFoldsLeasedKeys(t *testing.T) {
	endpoint, client := startMember(t)
	s := startConsole(t, true, endpoint)
	lease := clientv3.WithLease(grantWith(t, client, "services/web/1"))
	put(t, client, "app/a", "1", "app/b", "1")
	ok(t)(client.Delete(t.Context(), "app/b"))
	want := func(since int64, want string) {
		t.Helper()
		var got []string
		for _, c := range ask[recentChanges](t, s, "recent", fields{"since": since}).Changes {
			got = append(got, fmt.Sprintf("%s %s [%s %d]", c.Kind, c.Key, c.Fold, c.Repeats))
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("got  %s\nwant %s", strings.Join(got, ", "), want)
		}
	}
	for i := range 120 {
		ok(t)(client.Put(t.Context(), fmt.Sprint("locks/cron/", i), "", lease))
		ok(t)(client.Delete(t.Context(), fmt.Sprint("locks/cron/", i)))
	}
	want(0, "delete locks/cron/119 [locks/cron/ 239], delete app/b [ 0], add app/a [ 0], add services/web/1 [services/web/ 0]")

	since := put(t, client, "app/c", "1")
	ok(t)(client.Delete(t.Context(), "services/web/1"))
	ok(t)(client.Delete(t.Context(), "app/a"))
	want(since, "delete app/a [ 0], delete services/web/1 [services/web/ 0]") // created before the replay

	for i := range 12 {
		ok(t)(client.Put(t.Context(), fmt.Sprintf("jobs/%d/x", i), "", lease))
	}
	want(since, "add jobs/11/x [jobs/11/ 0], add jobs/10/x [jobs/10/ 0], add jobs/9/x [jobs/9/ 0], delete app/a [ 0]")
}

// recentPage loads the list as a page does.
type recentPage struct {
	t    *testing.T
	s    *server
	last recentChanges
}

func (p *recentPage) want(want string) {
	p.t.Helper()
	p.last = ask[recentChanges](p.t, p.s, "recent", fields{"since": p.last.Revision, "shown": p.last.Changes})
	var got []string
	for _, c := range p.last.Changes {
		got = append(got, fmt.Sprintf("%s %s=%s", c.Kind, c.Key, c.Value))
	}
	if strings.Join(got, ", ") != want {
		p.t.Errorf("got  %s\nwant %s", strings.Join(got, ", "), want)
	}
}

// wantOnBothPages checks a page that was open during the changes, and a new page.
func (p *recentPage) wantOnBothPages(want string) {
	p.t.Helper()
	p.want(want)
	(&recentPage{t: p.t, s: p.s}).want(want)
}

// TestRecentFollowsEditedKeys: a key that gains a lease keeps its own row.
func TestRecentFollowsEditedKeys(t *testing.T) {
	endpoint, client := startMember(t)
	p := &recentPage{t: t, s: startConsole(t, true, endpoint)}
	put(t, client, "cfg/flag", "on", "cfg/mode", "a")
	p.want("add cfg/flag=on, add cfg/mode=a")
	brief, long := grantWith(t, client), clientv3.WithLease(grantWith(t, client))
	ok(t)(client.Put(t.Context(), "cfg/flag", "off", clientv3.WithLease(brief)))
	ok(t)(client.Put(t.Context(), "cfg/mode", "b", long))
	ok(t)(client.Put(t.Context(), "cfg/other", "x", long))
	ok(t)(client.Revoke(t.Context(), brief))
	for i := range 3 {
		ok(t)(client.Put(t.Context(), fmt.Sprintf("locks/%d/x", i), "", long))
	}
	const locks = "add locks/2/x=, add locks/1/x=, add locks/0/x=, "
	p.wantOnBothPages(locks + "delete cfg/flag=, change cfg/mode=b")
	ok(t)(client.Put(t.Context(), "cfg/mode", "c", long))
	p.wantOnBothPages("change cfg/mode=c, " + locks + "delete cfg/flag=")
}

// TestRecentOmitsSupersededChanges changes keys in transactions that list only their first three keys.
func TestRecentOmitsSupersededChanges(t *testing.T) {
	endpoint, client := startMember(t)
	p := &recentPage{t: t, s: startConsole(t, true, endpoint)}
	put(t, client, "kept", "1", "x/d", "1", "x/e", "1")
	ok(t)(client.Delete(t.Context(), "x/e"))
	grantWith(t, client, "x/lock")
	put(t, client, "x/a", "1", "x/b", "1", "x/c", "1")
	p.last = ask[recentChanges](t, p.s, "recent", nil)
	put(t, client, "x/a", "2", "x/b", "2", "x/c", "2", "x/d", "2", "x/e", "2", "x/lock", "2")
	p.wantOnBothPages("change x/a=2, change x/b=2, change x/c=2, add kept=1")
}

// TestRecentChecksRowsBeforeAGap changes keys in revisions that the console doesn't replay.
func TestRecentChecksRowsBeforeAGap(t *testing.T) {
	endpoint, client := startMember(t)
	s := startConsole(t, true, endpoint)
	large := strings.Repeat("x", 1<<20)
	for name, gap := range map[string]func(){
		"compaction": func() { ok(t)(client.Compact(t.Context(), put(t, client, "z", ""))) },
		"many revisions": func() {
			for range recentRevisions {
				put(t, client, "z", "")
			}
		},
		"large revisions": func() {
			for range 2 * replayBytesMax / len(large) {
				put(t, client, "z", large)
			}
		},
	} {
		ok(t)(client.Compact(t.Context(), put(t, client, "absent", "1", "created", "1")))
		ok(t)(client.Delete(t.Context(), "absent"))
		ok(t)(client.Delete(t.Context(), "created"))
		put(t, client, "changed", "1", "deleted", "1", "kept", "1")
		before := ask[recentChanges](t, s, "recent", nil)
		for _, k := range []string{"changed", "created"} {
			put(t, client, k, "2")
		}
		ok(t)(client.Delete(t.Context(), "deleted"))
		gap()
		listed := map[key]bool{}
		for _, row := range ask[recentChanges](t, s, "recent", fields{"since": before.Revision, "shown": before.Changes}).Changes {
			listed[row.Key] = true
			if row.Revision <= before.Revision && row.Key != "kept" && row.Key != "absent" {
				t.Errorf("%s: the list has %+v", name, row)
			}
		}
		if !listed["kept"] || !listed["absent"] {
			t.Errorf("%s: the list has only %v", name, listed)
		}
	}
}

// A compaction can pass the replay's last revision before the watch begins.
func TestRecentChecksRowsAfterALateCompaction(t *testing.T) {
	endpoint, client := startMember(t)
	put(t, client, "changed", "1")
	before := ask[recentChanges](t, startConsole(t, true, endpoint), "recent", nil)
	until := put(t, client, "changed", "2")
	ok(t)(client.Compact(t.Context(), put(t, client, "later", "")))
	r := (&session{Client: client, timeout: poll.Limit}).newReplay(spans{{"a", "z"}}, until)
	after, err := r.list(t.Context(), &request{Since: before.Revision, Shown: before.Changes}, recentRevisions)
	must(t, err)
	for _, row := range after.Changes {
		if row.Value == "1" {
			t.Errorf("the list has %+v", row)
		}
	}
}

// TestRecentChecksRowsBeforeLargeRevisions changes a key in the revisions that the replay skips.
func TestRecentChecksRowsBeforeLargeRevisions(t *testing.T) {
	endpoint, client := startMember(t)
	put(t, client, "kept", "1", "changed", "1")
	large := strings.Repeat("x", 1<<20)
	for i := range 2 * replayBytesMax / len(large) {
		put(t, client, "large", large)
		if i == replayBytesMax/len(large)+8 {
			put(t, client, "changed", "2")
		}
	}
	for _, row := range ask[recentChanges](t, startConsole(t, true, endpoint), "recent", nil).Changes {
		if row.Key == "changed" && row.Value != "2" {
			t.Errorf("the list has %+v", row)
		}
	}
}

// TestRecentNeverFoldsPermanentKeys deletes folders in which keys with leases sort before a key without one.
func TestRecentNeverFoldsPermanentKeys(t *testing.T) {
	endpoint, client := startMember(t)
	s := startConsole(t, true, endpoint)
	ownRows := func(since int64) (keys []string) {
		for _, c := range ask[recentChanges](t, s, "recent", fields{"since": since}).Changes {
			if c.Fold == "" {
				keys = append(keys, c.Kind+" "+string(c.Key))
			}
		}
		return keys
	}
	for _, tt := range []struct {
		leased    int
		permanent bool
		want      string
	}{{4, true, "[delete svc/z]"}, {4, false, "[]"}, {recentExaminedMax + 5, true, "[delete svc/k10]"}} {
		for i := range tt.leased {
			grantWith(t, client, fmt.Sprintf("svc/k%02d", i))
		}
		if tt.permanent {
			put(t, client, "svc/z", "1")
		}
		deleted, err := client.Delete(t.Context(), "svc/", clientv3.WithPrefix())
		must(t, err)
		if got := fmt.Sprint(ownRows(deleted.Header.Revision - 1)); got != tt.want {
			t.Errorf("%+v: got %s", tt, got)
		}
	}

	// A key loses its lease in a part of a transaction that the replay doesn't keep.
	since := put(t, client, "marker", "")
	grantWith(t, client, "app/z")
	var pairs []string
	for i := range recentExaminedMax + 1 {
		pairs = append(pairs, fmt.Sprint("app/", i), "")
	}
	put(t, client, append(pairs, "app/z", "")...)
	ok(t)(client.Delete(t.Context(), "app/z"))
	if got := ownRows(since); got[0] != "delete app/z" {
		t.Errorf("got %s", got)
	}
}
