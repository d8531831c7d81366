package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"github.com/holdfast-db/holdfast/ctl/internal/archive"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/kvcmd"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/test/clitest"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/servertest"
)

var (
	kvProgram = clitest.Program{func() []*cobra.Command { return []*cobra.Command{kvcmd.NewCommand()} }}
	expectKV  = kvProgram.Expect
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// followed is a cluster of real processes with an archive.
type followed struct {
	*servertest.Cluster
	t   *testing.T
	dir string

	stop   func()
	exited chan struct{}
	err    error // of the follower, once it has exited
}

func startFollowed(t *testing.T, members int, configure ...func(*server.Config)) *followed {
	return &followed{Cluster: servertest.Start(t, members, configure...), t: t, dir: filepath.Join(t.TempDir(), "archive")}
}

func (f *followed) follow(flags ...string) {
	ctx, cancel := context.WithCancel(f.t.Context())
	root, exited := program.Root(), make(chan struct{})
	root.SetOut(f.t.Output())
	root.SetErr(f.t.Output())
	root.SetArgs(append([]string{"backup", "--follow", f.dir, "--endpoints", strings.Join(f.Endpoints(), ",")}, flags...))
	f.exited, f.stop = exited, func() { cancel(); <-exited }
	go func() { f.err = root.ExecuteContext(ctx); close(exited) }()
	f.t.Cleanup(f.stop)
}

// await waits until the archive has these spans, and returns them.
func (f *followed) await(want string) (spans []*archive.Span) {
	f.t.Helper()
	poll.Within(f.t, time.Minute, func() error {
		a, err := archive.Open(disk.ReadOnly{}, f.dir)
		if err != nil {
			return err
		}
		var got []string
		for _, s := range a.Spans() {
			got = append(got, fmt.Sprintf("%d-%d", s.From.Revision, s.To.Revision))
		}
		spans = a.Spans()
		if strings.Join(got, " ") != want {
			return fmt.Errorf("spans %v, want %s", got, want)
		}
		return nil
	})
	return spans
}

func (f *followed) put(member int, key, value string) {
	must(f.Client(member).Put(f.t.Context(), key, value))
}

func (f *followed) restoreCommand() string {
	c := f.Config(0)
	return fmt.Sprintf("restore %s --name %s --data-dir %s --initial-cluster %s --initial-advertise-peer-urls %s", f.dir, c.Name, c.DataDir, c.InitialCluster, c.InitialAdvertisePeerURLs)
}

func TestLostMemberComesBackFromItsArchive(t *testing.T) {
	f := startFollowed(t, 1)
	f.put(0, "large", strings.Repeat("a base of two parts ", 60_000))
	metrics := proc.UnusedAddress(t)
	f.follow("--listen-metrics", metrics)
	f.await("2-2")
	lease := must(f.Client().Grant(t.Context(), 600)).ID
	must(f.Client().Put(t.Context(), "leased", "v", clientv3.WithLease(lease)))
	history := f.await("2-3")[0].History.ID
	expectRun(t, f.restoreCommand(), cli.ExitNo, "running")
	expectRun(t, "backup --follow "+f.dir+" --endpoints "+f.Addr(0), cli.ExitNo, "another follower")
	checkAlertedMetrics(t, metrics)

	f.Kill(0)
	must(0, os.RemoveAll(f.Config(0).DataDir))
	f.Restart(0) // as a service manager would
	f.await("2-3 1-1")
	rollback := "kv rollback large --to 2 --archive " + f.dir + " --endpoints " + f.Addr(0)
	expectKV(t, rollback, cli.ExitNo, "add --history "+history)
	expectKV(t, rollback+" --history "+history, 0, "1 addition")
	base := must(filepath.Glob(filepath.Join(f.dir, "*.base")))[0]
	expectRun(t, strings.Replace(f.restoreCommand(), f.dir, base, 1), cli.ExitUsage, "pass its directory")
	f.Stop(0)
	expectRun(t, f.restoreCommand(), cli.ExitNo, "may have started without its data")
	expectRun(t, f.restoreCommand()+" --history "+history, 0, "restored revision 3", "2 keys")
	f.Restart(0)
	if keys := must(f.Client().TimeToLive(t.Context(), lease, clientv3.WithAttachedKeys())).Keys; len(keys) != 1 {
		t.Errorf("the lease has the keys %q", keys)
	}
	poll.Within(t, time.Minute, func() error { // a restored cluster supersedes the earlier histories
		restored, err := must(archive.Open(disk.ReadOnly{}, f.dir)).Restore(archive.Target{})
		if err == nil && restored.View.KV.Keys() != 2 {
			t.Errorf("the end is %v, with %d keys", restored.Point, restored.View.KV.Keys())
		}
		return err
	})
	f.stop()
	for _, path := range append(must(filepath.Glob(filepath.Join(f.dir, "*"))), f.dir) {
		if mode := must(os.Stat(path)).Mode(); mode&0o077 != 0 && runtime.GOOS != "windows" {
			t.Errorf("%s has mode %v", path, mode)
		}
	}
}

func checkAlertedMetrics(t *testing.T, address string) {
	response := must(http.Get("http://" + address + "/metrics"))
	defer response.Body.Close()
	page := string(must(io.ReadAll(response.Body)))
	rules := string(must(os.ReadFile("../../../deploy/prometheus/archive-rules.yaml")))
	for _, name := range append(regexp.MustCompile(`holdfast_\w+`).FindAllString(rules, -1), "holdfast_archive_revision") {
		if !strings.Contains(page, "\n"+name+" ") {
			t.Errorf("no %s in:\n%s", name, page)
		}
	}
}

func TestRevertedDiskBeginsANewHistory(t *testing.T) {
	f := startFollowed(t, 1)
	data, old := f.Config(0).DataDir, filepath.Join(t.TempDir(), "old")
	f.Stop(0)
	must(0, os.CopyFS(old, os.DirFS(data)))
	f.Restart(0)
	f.follow()
	f.await("1-1")
	f.put(0, "k", "first")
	f.await("1-2")
	f.stop()
	f.Stop(0)
	must(0, os.RemoveAll(data))
	must(0, os.Rename(old, data))
	f.Restart(0) // with the same lineage, term and indexes
	f.put(0, "k", "second")
	f.put(0, "k", "third")
	f.follow()
	if spans := f.await("1-2 3-3"); spans[0].History == spans[1].History {
		t.Error("the fork is in the same history")
	}
	f.stop()
	program.ExpectStderr(t, "archive log "+f.dir, "doesn't continue history", "The archive covers")
	lost := must(filepath.Glob(filepath.Join(f.dir, "*.log")))[0]
	must(0, os.Remove(lost))
	program.ExpectStderr(t, "archive log "+f.dir, lost+" or a later file is missing")
	kvProgram.ExpectStderr(t, "kv history k -o json --archive "+f.dir, lost+" or a later file is missing", "The archive covers")
}

func TestFollowerLeavesAPartitionedLeader(t *testing.T) {
	f := startFollowed(t, 3, func(c *server.Config) { c.RPCServer = "grpc-go" })
	leader := f.Leader()
	other := (leader + 1) % 3
	f.follow("--timeout=1s", "--endpoints", f.Addr(leader)+","+f.Addr(other))
	f.await("1-1")
	f.Partition(leader)
	expectRun(t, "put uncommitted v --timeout 500ms --endpoints "+f.Addr(leader), cli.ExitUnavailable)
	f.put(other, "committed", "v")
	f.await("1-2")
	if log := expectRun(t, "archive log "+f.dir, 0, " committed"); strings.Contains(log, "uncommitted") {
		t.Error(log)
	}
	expectRun(t, "archive verify "+f.dir, 0, "ok: replay matches")
	expectRun(t, f.restoreCommand(), clitest.AnyExit, "holdfast archive export")
}

func (f *followed) enableAuth() (root *clientv3.Client) {
	c, ctx := f.Client(), f.t.Context()
	must(c.RoleAdd(ctx, "app"))
	must(c.RoleGrantPermission(ctx, "app", "/app/", "/app0", clientv3.PermissionType(clientv3.PermReadWrite)))
	must(c.RoleGrantPermission(ctx, "app", "\x00", "\x00", clientv3.PermissionType(clientv3.PermRead)))
	for _, user := range []string{"root", "backup", "alice"} {
		must(c.UserAdd(ctx, user, "pw"))
		must(c.UserGrantRole(ctx, user, "app"))
	}
	must(c.UserGrantRole(ctx, "root", "root"))
	must(c.UserGrantRole(ctx, "backup", "root"))
	must(c.AuthEnable(ctx))
	root = must(clientv3.New(clientv3.Config{Endpoints: f.Endpoints(), Username: "root", Password: "pw"}))
	f.t.Cleanup(func() { root.Close() })
	return root
}

func TestFollowerNeedsTheRootRoleThroughout(t *testing.T) {
	f := startFollowed(t, 1)
	exits := func(text string) {
		t.Helper()
		select {
		case <-f.exited:
		case <-time.After(poll.Limit):
			t.Fatal("the follower is still running")
		}
		if !strings.Contains(fmt.Sprint(f.err), text) {
			t.Fatalf("%v; want %q", f.err, text)
		}
	}
	f.follow()
	f.await("1-1")
	root := f.enableAuth()
	exits("login required")
	f.follow("--user", "alice:pw")
	exits("root role")
	f.follow("--user", "backup:pw")
	must(root.Put(t.Context(), "k", "permitted"))
	f.await("1-2")
	must(root.UserRevokeRole(t.Context(), "backup", "root"))
	must(root.Put(t.Context(), "k", "secret"))
	exits("root role")
	f.await("1-2")
	f.follow("--user", "root:pw")
	f.await("1-3")
	must(root.UserChangePassword(t.Context(), "root", "new"))
	exits("wrong user name or password")
}

func TestKVCommandsReachPastCompaction(t *testing.T) {
	f := startFollowed(t, 1)
	f.put(0, "/app/old", "before the base")
	root := f.enableAuth()
	f.follow("--user", "backup:pw")
	f.await("2-2")
	alice := " --user alice:pw --endpoints " + f.Addr(0)
	from := alice + " --archive " + f.dir
	must(root.Put(t.Context(), "/app/host", "db1"))
	before := f.await("2-3")[0].To.Received
	expectRun(t, "del /app/ --prefix"+alice, 0)
	must(root.Put(t.Context(), "/other", "v"))
	must(root.Compact(t.Context(), 5))
	f.await("2-5")
	expectKV(t, "kv rollback /app/ --prefix --to 3"+alice, cli.ExitNo, "compacted")
	expectKV(t, "kv history /app/old"+from, 0, "alice  delete", "create  before the base")
	if out := expectKV(t, "kv history /app/ --prefix --from 3"+from, 0, "alice  /app/host  delete", "alice  /app/old   delete"); strings.Contains(out, "create") {
		t.Errorf("changes up to --from are listed:\n%s", out)
	}
	expectKV(t, "kv diff /app/ --from 3"+from, 0, "delete /app/host (last change: revision 4", "by alice", "2 deletions")
	expectKV(t, "kv diff /app/ --from 2 --to 3 -o json"+from, 0, `"user":"root"`, `"new":"db1"`)
	expectRun(t, "archive log -o json --user alice --operation delete "+f.dir, 0, `{"key":"/app/old","type":"delete"}`)
	expectKV(t, "kv rollback /other --to 3"+from, cli.ExitNo, "permission denied")
	expectKV(t, "kv rollback /other --to-time "+before.String()+from, cli.ExitNo, "replace the time with --to 3 from now on")
	expectKV(t, "kv rollback /app/ --prefix --to-time "+before.String()+from, 0, "2 additions", "by alice")
	expectRun(t, "get /app/host"+alice, 0, "db1")
	expectKV(t, "kv rollback /app/host --to 3 --archive "+f.dir+" --endpoints "+servertest.Start(t, 1).Addr(0), cli.ExitNo, "never followed")
}

// The member returns to a copy of its directory while no follower runs, and reuses revision 3. Compaction leaves no
// trace in the keys, and the user may not follow the log.
func TestRollbackRefusesAnAbandonedPoint(t *testing.T) {
	f := startFollowed(t, 1)
	data, copied := f.Config(0).DataDir, t.TempDir()
	f.enableAuth()
	alice := " --user alice:pw --timeout 60s --endpoints " + f.Addr(0)
	expectRun(t, "put /app/k shared"+alice, 0)
	f.follow("--user", "backup:pw")
	f.await("2-2")
	f.Stop(0)
	must(0, os.CopyFS(copied, os.DirFS(data)))
	f.Restart(0)
	expectRun(t, "put /app/k abandoned"+alice, 0)
	history := f.await("2-3")[0].History.ID
	f.stop()
	f.Stop(0)
	must(0, errors.Join(os.RemoveAll(data), os.CopyFS(data, os.DirFS(copied))))
	f.Restart(0)
	expectRun(t, "put /app/k wanted"+alice, 0)
	expectRun(t, "put /app/k mistake"+alice, 0)
	expectRun(t, "compaction 4 --user root:pw --timeout 60s --endpoints "+f.Addr(0), 0)

	from := alice + " --archive " + f.dir
	expectKV(t, "kv rollback /app/k --to 3"+from, cli.ExitNo, "not in this cluster's history", "--history "+history)
	expectKV(t, "kv diff /app/ --from 3"+from, cli.ExitNo, "not in this cluster's history")
	expectRun(t, "get /app/k"+alice, 0, "mistake")
	expectKV(t, "kv rollback /app/k --to 2"+from, 0)
	expectRun(t, "get /app/k"+alice, 0, "shared")
	expectKV(t, "kv rollback /app/k --to 3 --history "+history+from, 0)
	expectRun(t, "get /app/k"+alice, 0, "abandoned")
}

func TestCommandsRefuseATimeAtWhichNoFollowerRan(t *testing.T) {
	f := startFollowed(t, 1)
	f.follow()
	f.await("1-1")
	f.stop()
	f.put(0, "/app/good", "v")
	poll.Within(t, time.Minute, func() error { // the follower dates a change by an interval only if that exceeds a second
		if end := f.await("1-1")[0].To.Received; archive.TimeOf(time.Now())-end <= 1000 {
			return fmt.Errorf("the archive ends at %v", end)
		}
		return nil
	})
	now := " --to-time " + archive.TimeOf(time.Now()).String()
	refuse := func() {
		expectKV(t, "kv rollback /app/ --prefix --archive "+f.dir+" --endpoints "+f.Addr(0)+now, cli.ExitNo, "pass --to 1 or a later revision")
		expectRun(t, "restore "+f.dir+" --data-dir "+t.TempDir()+now, cli.ExitNo, "pass --to-revision 1 or")
		expectRun(t, "archive export "+f.dir+" "+filepath.Join(t.TempDir(), "point.db")+now, cli.ExitNo, "pass --to-revision 1 or")
	}
	refuse()
	f.follow()
	f.await("1-2")
	refuse()
	expectRun(t, "get /app/good --endpoints "+f.Addr(0), 0, "v")
}

func TestStaleArchiveIsReported(t *testing.T) {
	f := startFollowed(t, 1)
	f.put(0, "k", "archived")
	f.follow()
	f.await("2-2")
	f.stop()
	f.put(0, "k", "newer")
	f.Stop(0)
	old := filepath.Join(f.Config(0).DataDir, "member", "before-recovery", "1")
	program.ExpectStderr(t, f.restoreCommand(), "ends at revision 2", "reaches revision 3", "restore newer.db instead", "holdfast salvage "+cli.Quoted(old))
	expectRun(t, "salvage "+old+" "+filepath.Join(t.TempDir(), "newer.db"), 0, "revision 3")
	expectRun(t, "archive verify --max-age 0s "+f.dir, cli.ExitUsage, "omit the flag")
	expectRun(t, "archive verify --max-age 1d "+f.dir, 0, "ok: ")
	expectRun(t, "archive verify --max-age 1ns -o json "+f.dir, cli.ExitNo, `"ok":false`, "complete only up to")

	root, stderr := program.Root(), new(strings.Builder)
	root.SetOut(io.Discard)
	root.SetErr(stderr)
	root.SetArgs(strings.Fields(f.restoreCommand()))
	if err := root.Execute(); err != nil || strings.Contains(stderr.String(), "set aside") {
		t.Errorf("a repeated restore loses no write, but: %v, %s", err, stderr)
	}
}

var noKeys = slices.All([]mvcc.KeyValue{})

func TestLogShowsUsersUnambiguously(t *testing.T) {
	for _, c := range []struct{ user, text, json string }{
		{"", " - ", `"user":"","operation"`},
		{"-", ` "-" `, `"user":"-","operation"`},
		{"a\u009b\u202e\x7f", `"a\u009b\u202e\x7f"`, `"user":"a\u009b\u202e\u007f","operation"`},
		{"\xff", `"\xff"`, `"user_base64":"/w=="`},
	} {
		change, line := &archive.Change{User: c.user, Keys: noKeys}, new(strings.Builder)
		must(0, writeChangeJSON(line, change))
		if !strings.Contains(changeLine(change), c.text) || !strings.Contains(line.String(), c.json) || !json.Valid([]byte(line.String())) {
			t.Errorf("%q:\n%s%s", c.user, changeLine(change), line)
		}
	}
}

func TestLogColumnsFitTheRevisionsOfARestoredCluster(t *testing.T) {
	c := &archive.Change{Point: archive.Point{History: "h", Revision: 1e12, Time: archive.Interval{Earliest: 1, Latest: 2}}, User: "alice", Keys: noKeys}
	if heading, line := new(auditLog).heading(c, false), changeLine(c); strings.Index(heading, "USER") != strings.Index(line, "alice") {
		t.Errorf("misaligned:\n%s%s", heading, line)
	}
}

func TestFollowingIsNotSupported(t *testing.T) {
	listener, other := must(net.Listen("tcp", "127.0.0.1:0")), grpc.NewServer()
	go other.Serve(listener)
	defer other.Stop()
	expectRun(t, "backup --follow "+t.TempDir()+" --endpoints "+listener.Addr().String(), cli.ExitNo, "not supported")
}
