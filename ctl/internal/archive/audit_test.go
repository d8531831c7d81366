package archive

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
)

func (g *rig) wantChanges(f Filter, want ...string) {
	g.Helper()
	var lines []string
	g.ok(g.open().Changes(f, func(c *Change) error {
		line := fmt.Sprintln(c.Revision, c.User, c.Operation, c.Detail)
		for _, kv := range c.Keys {
			line += fmt.Sprintf(" %s@%d", kv.Key, kv.Version)
		}
		lines = append(lines, strings.Join(strings.Fields(line), " "))
		return nil
	}))
	if got, want := strings.Join(lines, "\n"), strings.Join(want, "\n"); got != want {
		g.Errorf("%+v:\n%s\nwant:\n%s", f, got, want)
	}
}

func TestAuditReportsEffects(t *testing.T) {
	g := startRig(t)
	as := func(user string, body state.Body) state.Encoded {
		c := g.command(body)
		if user != "" {
			c.Caller = auth.Caller{Name: user, Revision: g.state.Auth().Revision()}
		}
		g.commit(c)
		return c
	}
	as("", &auth.UserAdd{Name: "root", Hash: []byte("secret hash")})
	as("", &auth.UserGrant{User: "root", Role: "root"})
	as("", &auth.UserGrant{User: "root", Role: "root"})
	as("", &auth.Enable{})
	as("", &state.LoginRequest{User: "root", Since: g.state.Auth().User("root").Since, Prefix: "secret token"})
	as("root", &state.LeaseGrantRequest{ID: 10, TTL: 5})
	put := as("root", &mvcc.PutRequest{Key: []byte("a/1"), Lease: 10})
	g.wait(time.Hour)
	g.sync()
	g.commit(put) // a duplicate, which only the base's request window identifies
	as("eve", &mvcc.PutRequest{Key: []byte("refused")})
	as("root", &mvcc.DeleteRangeRequest{Key: []byte("absent")})
	as("root", &mvcc.TxnRequest{Compare: []mvcc.Compare{{Key: []byte("a/1"), Number: 9}},
		Success: []mvcc.Op{{Put: &mvcc.PutRequest{Key: []byte("not taken")}}}, Failure: []mvcc.Op{{Put: &mvcc.PutRequest{Key: []byte("b")}}}})
	g.commit(state.Encoded{Term: 1, Body: state.AppendBody(nil, &state.LeaseRevokeRequest{ID: 10, Expired: true})})
	as("root", &state.CompactRequest{Revision: 4})
	as("root", &auth.UserPassword{Name: "root", Hash: []byte("secret hash")})
	g.sync()
	all := []string{`1 user-add user "root"`, `1 user-grant user "root", role "root"`, "1 auth-enable", "1 root login", "1 root lease-grant lease a, TTL 5 s",
		"2 root put a/1@1", "3 root txn b@1", "4 lease-expire lease a a/1@0", "4 root compact revision 4", `4 root user-password user "root"`}
	g.wantChanges(Filter{}, all...)
	g.wantChanges(Filter{FromRevision: 3}, all[6:]...)
	g.wantChanges(Filter{Since: g.now.wall}, all[6:]...)
	g.wantChanges(Filter{Until: g.now.wall - 60_000}, all[:6]...)
	g.wantChanges(Filter{FromRevision: 2, ToRevision: 3}, all[5:7]...)
	g.wantChanges(Filter{Key: "a/", Prefix: true}, all[5], all[7])
	g.wantChanges(Filter{Key: "a/"})
}

func TestAuditContinuesAfterDamage(t *testing.T) {
	g, names := twoBases(t)
	data := g.read(names[2])
	g.write(names[2], flipped(data, len(data)-20))
	g.wantChanges(Filter{}, "2 put a@1", "3 put b@1", "5 put d@1", "6 put e@1")
	g.wantChanges(Filter{Bases: true}, "2 put a@1", "3 put b@1", "4 base c@1", "5 put d@1", "6 put e@1")
}

func TestUntilFindsChangesAfterTheClockWasAhead(t *testing.T) {
	g := startRig(t)
	g.segment("before")
	g.now.wall += 1e9
	g.sync()
	g.segment("ahead")
	g.now.wall -= 1e9
	g.segment("corrected")
	until := g.now.wall
	g.sync()
	g.segment("later")
	g.wantChanges(Filter{Until: until}, "2 put before@1", "4 put corrected@1")
}

func TestLargeDeleteIsListedWithoutACopyOfItsKeys(t *testing.T) {
	const keys = 20_000
	g := startRig(t)
	g.fill(keys, 0)
	g.wait(time.Hour)
	g.sync()
	g.commit(g.command(&mvcc.DeleteRangeRequest{Key: []byte("fill/"), End: []byte("fill0")}),
		g.command(&mvcc.PutRequest{Key: []byte("fill/000007")}))
	g.sync()
	g.wantChanges(Filter{FromRevision: keys + 2, Key: "fill/000007"}, "20002 delete fill/000007@0", "20003 put fill/000007@1")
	allocated := func(do func()) int64 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		do()
		runtime.ReadMemStats(&after)
		return int64(after.TotalAlloc - before.TotalAlloc)
	}
	deletes := 0
	replay := allocated(func() { must(g.open().Restore(Target{})) })
	audit := allocated(func() {
		g.ok(g.open().Changes(Filter{FromRevision: keys + 2}, func(c *Change) error { deletes += c.Deletes; return nil }))
	})
	if extra := (audit - replay) / keys; deletes != keys || extra > 80 { // the size of an mvcc.KeyValue
		t.Errorf("%d deletions, with %d more bytes each than a replay", deletes, extra)
	}
}

func TestAuditMasksPasswordsInPeerURLs(t *testing.T) {
	urls := strings.Split("http://a:1,https://u:se@cret@b:2,http://u:se,cret@c:3", ",")
	got := memberChanges(nil, []state.Member{{ID: 1, PeerURLs: urls}})[0].Detail
	if want := `member 1 at ["http://a:1" "https://xxxxx@b:2" "http://xxxxx@c:3"]`; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
