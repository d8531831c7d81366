package kvcmd

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/test/clitest"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/server/api/historypb"
)

// pause returns a time after every earlier change and before every later change.
func (f fixture) pause() string {
	at := time.Now().Add(time.Millisecond)
	poll.Until(f.t, "the clock to advance", func() bool { return time.Since(at) > time.Millisecond })
	return changeset.TimeText(at)
}

// addUsers enables authentication. Every user but root may read and write only /app/.
func (f fixture) addUsers(names ...string) {
	ctx := f.t.Context()
	f.check(f.RoleAdd(ctx, "app"))
	f.check(f.RoleGrantPermission(ctx, "app", "/app/", "/app0", clientv3.PermissionType(clientv3.PermReadWrite)))
	for _, name := range append(names, "root") {
		f.check(f.UserAdd(ctx, name, "password"))
		f.check(f.UserGrantRole(ctx, name, "app"))
	}
	f.check(f.UserGrantRole(ctx, "root", "root"))
	f.check(f.AuthEnable(ctx))
}

func as(user string) string { return " --user " + user + ":password" }

func TestUndoByTimeWithOnePrefix(t *testing.T) {
	f := start(t)
	const hostile = "eve\x1b[2J"
	f.addUsers("alice", hostile)
	f.write("good.yaml", "host: db1\nport: 1\n")
	f.write("bad.yaml", "host: db9\ndebug: on\n")
	holdfast.Expect(t, "kv import good.yaml --prefix /app/"+as("alice"), 0, "Revision 2")
	holdfast.Expect(t, "kv import good.yaml --prefix /secret/"+as("root"), 0)
	before := f.pause()
	holdfast.Expect(t, "kv import bad.yaml --prefix /app/"+as(hostile), 0, "Revision 4")

	out := holdfast.Expect(t, "kv history /app/ --prefix"+as("alice"), 0)
	for _, row := range []string{`TIME +USER +REVISION +KEY +EVENT +VALUE`, `\S+Z +"eve\\x1b\[2J" +4 +/app/host +update +db9`, `\S+Z +alice +2 +/app/port +create +1`} {
		if !regexp.MustCompile(`(?m)^`+row+`$`).MatchString(out) || strings.Contains(out, "root") {
			t.Errorf("no row %s, or a change outside the prefix:\n%s", row, out)
		}
	}
	for _, denied := range []string{"history /secret/host", "history / --prefix", "history /app/ /secret/ --prefix", "diff /secret/ --from " + before} {
		if out := holdfast.Expect(t, "kv "+denied+as("alice"), cli.ExitNo, "permission denied"); strings.Contains(out, "root") {
			t.Errorf("%s names an author: %s", denied, out)
		}
	}
	holdfast.Expect(t, "kv history /app/ --prefix --limit 1"+as("alice"), 0, "Revision 4 has more changes")
	holdfast.Expect(t, "kv history /app/"+as("alice"), cli.ExitNo, "pass --prefix")

	var since struct {
		Events []struct{ Key, User, Time string }
	}
	f.check(nil, json.Unmarshal([]byte(holdfast.Expect(t, "kv history /app/ --prefix -o json --from "+before+as("alice"), 0)), &since))
	if e := since.Events; len(e) != 2 || e[0].User != hostile || e[0].Key != "/app/host" || e[0].Time <= before {
		t.Errorf("changes after %s: %+v", before, e)
	}
	holdfast.Expect(t, "kv diff /app/ --prefix --from "+before+as("alice"), 0, "+ db9", "to 4: 1 addition, 1 change")
	for _, command := range []string{"history /app/ --prefix --to ", "diff /app/ --from-time ", "rollback /app/ --prefix --to "} {
		holdfast.ExpectStderr(t, "kv "+command+before+as("alice"), "Using revision ", "the state of these keys at "+before)
	}
	holdfast.Expect(t, "kv diff /app/ --from 2"+as("alice"), 0, "From revision 2 to 5: no differences")
}

func TestHistoryNamesAnExpiredLease(t *testing.T) {
	f := start(t)
	lease, err := f.Grant(t.Context(), 1)
	f.check(lease, err)
	f.check(f.Put(t.Context(), "k", "v", clientv3.WithLease(lease.ID)))
	<-f.Watch(t.Context(), "k", clientv3.WithRev(3))
	holdfast.Expect(t, "kv history k", 0, fmt.Sprintf("delete (lease %x expired)", lease.ID))
	holdfast.Expect(t, "kv history k -o json", 0, fmt.Sprintf(`"expired_lease":"%x"`, lease.ID))
}

func TestUnknownAuthor(t *testing.T) {
	events := []changeset.Event{{Attribution: changeset.Attribution{Time: time.UnixMilli(1), User: "unknown"}}, {}}
	got := (&history{}).liveTable(&changeset.History{Events: events, Attributed: true})
	if !regexp.MustCompile(`\n1970\S+ +"unknown" .*\nunknown +unknown `).MatchString(got) {
		t.Errorf("got\n%s", got)
	}
}

func TestTimeBeforeTheHistory(t *testing.T) {
	f := start(t)
	f.check(f.Put(t.Context(), "k", "first"))
	compacted := f.pause()
	f.check(f.Put(t.Context(), "k", "second"))
	f.check(f.Put(t.Context(), "k", "third"))
	f.check(f.Compact(t.Context(), 3))
	holdfast.Expect(t, "kv rollback k --yes --to "+compacted, cli.ExitNo, "before the recorded history", "pass --to 3 or a later revision", "Nothing was written")
	f.want("k", map[string]string{"": "third"})
	holdfast.ExpectStderr(t, "kv diff k --from "+compacted, "Warning: ", "Using revision 3 for --from")
	holdfast.Expect(t, "kv rollback k --to 2999-01-01T00:00:00Z", cli.ExitNo, "in the future")
	holdfast.Expect(t, "kv rollback k --to 3 --to-time "+compacted, clitest.AnyExit, "pass only one")
	holdfast.Expect(t, "kv rollback k --to-time 3", clitest.AnyExit, "write a time")
}

// storeWith returns a store whose responses about a time pass through edit.
func (f fixture) storeWith(edit func(*historypb.RevisionAtResponse) error) changeset.Store {
	intercept := func(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, call grpc.UnaryInvoker, opts ...grpc.CallOption) error {
		err := call(ctx, method, request, reply, conn, opts...)
		if r, ok := reply.(*historypb.RevisionAtResponse); ok && err == nil {
			return edit(r)
		}
		return err
	}
	client, err := clientv3.New(clientv3.Config{Endpoints: f.Endpoints(), Logger: zap.NewNop(), DialOptions: []grpc.DialOption{grpc.WithChainUnaryInterceptor(intercept)}})
	f.check(client, err)
	f.t.Cleanup(func() { client.Close() })
	return changeset.Store{Client: client, Timeout: poll.Limit}
}

func TestUncertainTimes(t *testing.T) {
	f, keys := start(t), changeset.Selection{{Key: "k"}}
	for range 3 {
		f.check(f.Put(t.Context(), "k", "v"))
	}
	now := changeset.Point{Ago: new(time.Duration)}
	ambiguous := f.storeWith(func(r *historypb.RevisionAtResponse) error { r.Earliest, r.Latest = 2, 4; return nil })
	var first sync.Once
	slowMember := f.storeWith(func(r *historypb.RevisionAtResponse) error {
		first.Do(func() { r.Time, r.Earliest, r.Latest = r.Time-time.Hour.Milliseconds(), 3, 3 })
		return nil
	})
	for want, s := range map[string]changeset.Store{
		"pass a revision from 2 to 4 as --to": ambiguous,
		"pass a revision from 3 to 4 as --to": slowMember,
		"holdfast format raise":               f.storeWith(func(r *historypb.RevisionAtResponse) error { r.Recorded = false; return nil }),
		"etcd or an older Holdfast: pass a revision as --to": f.storeWith(func(*historypb.RevisionAtResponse) error {
			return status.Error(codes.Unimplemented, "unknown service")
		}),
	} {
		if _, err := new(changeFlags).planLive(t.Context(), s, keys, &point{Point: now, name: "to"}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	for name, want := range map[string]int64{"from": 2, "to": 4} {
		var stderr strings.Builder
		got, err := (&point{Point: now, name: name}).forReading(t.Context(), ambiguous, keys, &stderr)
		if got != want || err != nil || !strings.Contains(stderr.String(), fmt.Sprintf("has no time. Using revision %d", want)) {
			t.Errorf("--%s: got %d, %v, and %q", name, got, err, &stderr)
		}
	}
}
