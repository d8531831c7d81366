package e2e

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// These tests follow procedures that operators and scripts have for etcd.

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func awaitExit(t *testing.T, m *proc.Member) {
	t.Helper()
	select {
	case <-m.Exited():
	case <-time.After(poll.Limit):
		t.Fatalf("%s still runs:\n%s", m.Name, m.LogTail(10))
	}
}

func digestsOf(t *testing.T, dir string) map[string][sha256.Size]byte {
	digests := map[string][sha256.Size]byte{}
	check(t, filepath.WalkDir(dir, func(name string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			digests[name] = sha256.Sum256(must(os.ReadFile(name))(t))
		}
		return err
	}))
	return digests
}

// After etcdutl snapshot restore, a start serves the snapshot with the identity that etcdutl was
// given, and a restart keeps later writes.
func TestStartAfterEtcdutlRestore(t *testing.T) {
	t.Parallel()
	utl := etcdutl(t)
	for name, c := range map[string]struct {
		source        string
		members       int
		restore, both []string
	}{
		"from etcd":            {etcdBinary, 3, []string{"--initial-cluster-token=only-for-etcdutl"}, nil},
		"raised, separate WAL": {serverBinary, 1, []string{"--bump-revision=1000000", "--mark-compacted"}, []string{"--wal-dir=" + filepath.Join(t.TempDir(), "wal")}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			source := startBinary(t, c.source, 1).Endpoints()[0]
			richHistory(t, connect(t, source))
			file, want := save(t, source), currentKeys(t, source)
			revision := must(connect(t, source).Get(patient(t), "k03"))(t).Header.Revision
			cluster := prepared(t, serverBinary, c.members, func(_ *proc.Member, flags []string) {
				tool(t, utl, append(append(append([]string{"snapshot", "restore", file}, flags...), c.restore...), c.both...)...)
			}, c.both...)
			folder := filepath.Join(cluster.Members[0].DataDir, "member")
			files := digestsOf(t, folder)
			cluster.StartAllForTest(t)
			if c.both != nil {
				revision += 1000000
			}
			if serverBinary != etcdBinary {
				revision = raisedRevision(t, cluster, revision)
			}
			if got := currentKeys(t, cluster.Endpoints()[c.members-1]); got != want {
				t.Errorf("restored:\n%s\nsource:\n%s", got, want)
			}
			put := must(connect(t, cluster.Endpoints()...).Put(patient(t), "k03", "later"))(t)
			check(t, cluster.KillAll())
			cluster.StartAllForTest(t)
			got := must(connect(t, cluster.Endpoints()...).Get(patient(t), "k03"))(t).Kvs[0]
			if put.Header.Revision != revision+1 || got.ModRevision != revision+1 || got.Version != 2 {
				t.Errorf("after a put at revision %d and a restart: %v; want revision %d", put.Header.Revision, got, revision+1)
			}
			for name, digest := range files {
				kept := strings.Replace(name, folder, filepath.Join(folder, "etcd-1", "member"), 1)
				if serverBinary != etcdBinary && sha256.Sum256(must(os.ReadFile(kept))(t)) != digest {
					t.Errorf("%s has changed", name)
				}
			}
		})
	}
}

// currentKeys describes every key, with its value, revisions and lease.
func currentKeys(t *testing.T, endpoint string) string {
	return fmt.Sprint(must(connect(t, endpoint).Get(patient(t), "\x00", clientv3.WithFromKey()))(t).Kvs)
}

// raisedRevision returns the revision of a restored cluster, which must be the same at all members, and far above an earlier revision.
func raisedRevision(t *testing.T, cluster *proc.Cluster, earlier int64) int64 {
	t.Helper()
	var revisions []int64
	for _, endpoint := range cluster.Endpoints() {
		revisions = append(revisions, must(connect(t, endpoint).Get(patient(t), "any"))(t).Header.Revision)
	}
	if slices.Min(revisions) != slices.Max(revisions) || revisions[0] < earlier+1e6 {
		t.Fatalf("the members are at the revisions %d, after %d", revisions, earlier)
	}
	return revisions[0]
}

// The usual script restores elsewhere, and moves only the member folder. A cluster may mix that with whole directories, and
// with the other commands that restore.
func TestSnapshotRestoreThenMoveMemberFolder(t *testing.T) {
	t.Parallel()
	needsHoldfast(t)
	source := startBinary(t, serverBinary, 1).Endpoints()[0]
	from := richHistory(t, connect(t, source))
	file, want := save(t, source), currentKeys(t, source)
	commands := map[string][]string{
		"n1": {serverBinary, "snapshot", "restore"}, "n2": {etcdutl(t), "snapshot", "restore"}, "n3": {serverBinary, "restore"},
	}
	cluster := prepared(t, serverBinary, 3, func(m *proc.Member, flags []string) {
		tool(t, commands[m.Name][0], slices.Concat(commands[m.Name][1:], []string{file}, flags)...)
	})
	dir := cluster.Members[0].DataDir
	check(t, os.Rename(dir, dir+".restored"))
	check(t, os.Mkdir(dir, 0o700))
	check(t, os.Rename(filepath.Join(dir+".restored", "member"), filepath.Join(dir, "member")))
	cluster.StartAllForTest(t)
	raisedRevision(t, cluster, from)
	for _, endpoint := range cluster.Endpoints() {
		if got := currentKeys(t, endpoint); got != want {
			t.Errorf("restored:\n%s\nsource:\n%s", got, want)
		}
	}
}

// A watcher that resumes after a restore job must learn of the restore, also if the job restores the same file again.
func TestRestoreJobCancelsWatches(t *testing.T) {
	t.Parallel()
	needsHoldfast(t)
	m := startBinary(t, serverBinary, 1).Members[0]
	file := save(t, m.ClientURL)
	for _, program := range []string{serverBinary, serverBinary, etcdutl(t), etcdutl(t)} {
		seen := must(connect(t, m.ClientURL).Put(patient(t), "k", "lost"))(t).Header.Revision
		check(t, m.Stop(poll.Limit))
		check(t, os.RemoveAll(m.DataDir))
		tool(t, program, "snapshot", "restore", file, "--data-dir="+m.DataDir, "--name="+m.Name,
			"--initial-cluster="+m.Name+"="+m.PeerURL, "--initial-advertise-peer-urls="+m.PeerURL)
		check(t, m.Restart(patient(t)))
		c := connect(t, m.ClientURL)
		if put := must(c.Put(patient(t), "k", "new"))(t); put.Header.Revision <= seen {
			t.Fatalf("%s: a write has the revision %d, after %d", program, put.Header.Revision, seen)
		}
		if got := <-c.Watch(patient(t), "k", clientv3.WithRev(seen+1)); got.CompactRevision <= seen {
			t.Fatalf("%s: the watch got %+v, want a compaction", program, got)
		}
	}
}

// A start on a directory that etcd has used is refused, and the printed command migrates the data. etcd's folder is the way back.
func TestPrintedCommandMigratesEtcd(t *testing.T) {
	t.Parallel()
	if serverBinary == etcdBinary {
		t.Skip("etcd opens its own directory")
	}
	cluster := startBinary(t, etcdBinary, 1)
	m := cluster.Members[0]
	from := richHistory(t, connect(t, m.ClientURL))
	want := fingerprint(t, m.ClientURL, from)
	check(t, m.Stop(poll.Limit))
	m.SetBinary(serverBinary)
	check(t, m.Start())
	awaitExit(t, m)
	refusal := m.LogTail(1)
	if m.ExitCode() != 65 || !strings.Contains(refusal, "etcd has run on this directory;") {
		t.Fatalf("exit code %d: %s", m.ExitCode(), refusal)
	}
	shell := exec.Command("sh", "-c", `holdfast() { "$0" "$@"; }; `+strings.Split(refusal, "`")[1], serverBinary)
	if out, err := shell.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", shell, err, out)
	}
	cluster.StartAllForTest(t)
	if got := fingerprint(t, m.ClientURL, from); got != want {
		t.Errorf("migrated:\n%s\netcd:\n%s", got, want)
	}

	check(t, m.Stop(poll.Limit))
	m.SetBinary(etcdBinary)
	check(t, m.Restart(patient(t), "--data-dir="+filepath.Join(m.DataDir, "member", "etcd-1")))
	if got := fingerprint(t, m.ClientURL, from); got != want {
		t.Errorf("after the return to etcd:\n%s\nbefore:\n%s", got, want)
	}
}

// A forgotten unit of etcd must neither serve an empty store nor change the member's files, wherever either WAL is.
func TestEtcdRefusesOurDirectory(t *testing.T) {
	t.Parallel()
	needsHoldfast(t)
	for _, own := range []string{"--wal-dir=", "--wal-dir=" + t.TempDir()} {
		m := startBinary(t, serverBinary, 1, own).Members[0]
		must(connect(t, m.ClientURL).Put(patient(t), "k", "v"))(t)
		check(t, m.Stop(poll.Limit))
		files := digestsOf(t, m.DataDir)
		m.SetBinary(etcdBinary)
		for _, etcds := range []string{"--wal-dir=", own, "--wal-dir=" + filepath.Join(t.TempDir(), "wal")} {
			check(t, m.Start(etcds))
			awaitExit(t, m)
			if !maps.Equal(digestsOf(t, m.DataDir), files) {
				t.Errorf("etcd %s has changed the directory of a member with %s", etcds, own)
			}
		}
	}
}

// etcd's usual restore job removes the folder, and restores into the data directory, which must then be empty.
func TestRestoreJob(t *testing.T) {
	t.Parallel()
	m := startBinary(t, serverBinary, 1).Members[0]
	c := connect(t, m.ClientURL)
	for _, value := range []string{"first", "second"} {
		must(c.Put(patient(t), "k", value))(t)
		file := save(t, m.ClientURL)
		must(c.Put(patient(t), "k", "later"))(t)
		check(t, m.Stop(poll.Limit))
		check(t, os.RemoveAll(filepath.Join(m.DataDir, "member")))
		tool(t, etcdutl(t), "snapshot", "restore", file, "--data-dir="+m.DataDir, "--name="+m.Name,
			"--initial-cluster="+m.Name+"="+m.PeerURL, "--initial-advertise-peer-urls="+m.PeerURL)
		check(t, m.Restart(patient(t)))
		c = connect(t, m.ClientURL)
		if got := must(c.Get(patient(t), "k"))(t); len(got.Kvs) != 1 || string(got.Kvs[0].Value) != value {
			t.Errorf("restored %v, want %s", got.Kvs, value)
		}
	}
}

// A supervisor must be able to tell a member's removal from a signal, whether the member runs or starts after its removal.
func TestExitCodeOfRemovedMember(t *testing.T) {
	t.Parallel()
	needsHoldfast(t)
	cluster := startCluster(t, 3, "--strict-reconfig-check=false")
	m, c := cluster.Members[2], connect(t, cluster.Endpoints()[:2]...)
	id := must(c.Status(patient(t), m.ClientURL))(t).Header.MemberId
	start := func(code string) {
		check(t, m.StartCommand(func(cmd *exec.Cmd) { cmd.Env = append(cmd.Env, "HOLDFAST_REMOVED_EXIT_CODE="+code) }))
	}
	wantExit := func(want int) {
		t.Helper()
		awaitExit(t, m)
		if got := m.ExitCode(); got != want {
			t.Errorf("exit code %d, want %d:\n%s", got, want, m.LogTail(3))
		}
	}
	check(t, m.Stop(poll.Limit))
	start("79")
	check(t, m.WaitReady(patient(t)))
	check(t, m.Stop(poll.Limit))
	wantExit(0)

	start("79")
	check(t, m.WaitReady(patient(t)))
	removeStopped(t, c, id)
	wantExit(79)
	for code, want := range map[string]int{"79": 79, "": 0, "0": 0, "256": 78, "yes": 78} {
		start(code)
		wantExit(want)
	}
}

// Bitnami's entry point starts a member that has data, and reads its log until one of these phrases
// says whether the cluster still has the member. Other scripts remove DATA/member for a fresh start.
func TestEntryPointScripts(t *testing.T) {
	t.Parallel()
	const accepted, removed = "established TCP streaming connection with remote peer", "the member has been permanently removed from the cluster"
	cluster := startCluster(t, 3, "--strict-reconfig-check=false")
	m, c := cluster.Members[2], connect(t, cluster.Endpoints()[:2]...)
	logged := func(phrase string) bool { return strings.Contains(string(must(m.Log())(t)), phrase) }
	must(c.Put(patient(t), "k", "v"))(t)
	id := must(c.Status(patient(t), m.ClientURL))(t).Header.MemberId
	check(t, m.Stop(poll.Limit))
	check(t, m.Restart(patient(t)))
	if !logged(accepted) {
		t.Errorf("a healthy member has not logged %q", accepted)
	}

	check(t, m.Stop(poll.Limit))
	must(c.Get(patient(t), "k"))(t)
	removeStopped(t, c, id)
	catchUp(t, cluster.Members[:2]...) // a member accepts the removed one until it has applied the removal
	check(t, m.Start())
	awaitExit(t, m)
	if logged(accepted) || !logged(removed) {
		t.Errorf("a removed member has logged:\n%s", must(m.Log())(t))
	}

	for _, m := range cluster.Members {
		_ = m.Kill() // the third has exited
		folder := filepath.Join(m.DataDir, "member")
		must(os.Stat(folder))(t)
		check(t, os.RemoveAll(folder))
	}
	cluster.StartAllForTest(t)
	if got := must(connect(t, m.ClientURL).Get(patient(t), "k"))(t); got.Header.Revision != 1 {
		t.Errorf("after a reset of all members: %v", got)
	}
}
