package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// richHistory writes every kind of data that a snapshot must carry: puts, deletes, transactions, leases, history below
// and above a compaction, a tombstone at exactly the compacted revision, keys with unusual bytes. It returns the first
// revision above the compacted one, whose own hash changes with a restart.
func richHistory(t *testing.T, c *clientv3.Client) int64 {
	t.Helper()
	ctx := patient(t)
	lease := must(c.Grant(ctx, 3600))(t).ID
	for i := range 40 {
		must(c.Put(ctx, fmt.Sprintf("k%02d", i%15), strings.Repeat("v", i*50)))(t)
		if i%7 == 0 {
			must(c.Delete(ctx, fmt.Sprintf("k%02d", (i*3)%15)))(t)
		}
	}
	must(c.Put(ctx, "leased", "1", clientv3.WithLease(lease)))(t)
	must(c.Txn(ctx).Then(clientv3.OpPut("t1", "a"), clientv3.OpPut("t2", "b"), clientv3.OpDelete("k01")).Commit())(t)
	must(c.Put(ctx, "gone", "1"))(t)
	compacted := must(c.Delete(ctx, "gone"))(t).Header.Revision
	must(c.Compact(ctx, compacted, clientv3.WithCompactPhysical()))(t)
	must(c.Put(ctx, "\x00\xff odd", "\x00"))(t)
	must(c.Put(ctx, "k03", "after"))(t)
	must(c.Delete(ctx, "k0", clientv3.WithPrefix()))(t)
	must(c.Put(ctx, "k03", "again"))(t)
	return compacted + 1
}

// fingerprint returns hashes, keys and leases, which are equal in two stores with the same history.
func fingerprint(t *testing.T, endpoint string, from int64) string {
	t.Helper()
	c := connect(t, endpoint)
	ctx := patient(t)
	all := must(c.Get(ctx, "\x00", clientv3.WithFromKey()))(t)
	var b strings.Builder
	for rev := from; rev <= all.Header.Revision; rev++ {
		h := must(c.HashKV(ctx, endpoint, rev))(t)
		fmt.Fprintf(&b, "%d: %d compacted %d\n", rev, h.Hash, h.CompactRevision)
	}
	for _, kv := range all.Kvs {
		fmt.Fprintf(&b, "%v\n", kv)
	}
	for _, l := range must(c.Leases(ctx))(t).Leases {
		ttl := must(c.TimeToLive(ctx, l.ID, clientv3.WithAttachedKeys()))(t)
		fmt.Fprintf(&b, "lease %x of %d: %q\n", l.ID, ttl.GrantedTTL, ttl.Keys)
	}
	return b.String()
}

func save(t *testing.T, endpoint string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "backup.db")
	tool(t, etcdctlBinary, "--endpoints="+endpoint, "snapshot", "save", file)
	return file
}

func tool(t *testing.T, binary string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(patient(t), binary, args...)
	cmd.Env = toolEnv
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s %v: %v\n%s", filepath.Base(binary), args, err, out)
	}
	return withoutClientLog(string(out))
}

// restored starts a cluster whose data directories restore makes.
func restored(t *testing.T, server string, members int, restore func(m *proc.Member, flags []string)) *proc.Cluster {
	t.Helper()
	c := prepared(t, server, members, restore)
	c.StartAllForTest(t)
	return c
}

// prepared returns such a cluster before its start.
func prepared(t *testing.T, server string, members int, restore func(m *proc.Member, flags []string), args ...string) *proc.Cluster {
	t.Helper()
	c := proc.NewForTest(t, proc.Options{Binary: server, Members: members, Args: args})
	var initial []string
	for _, m := range c.Members {
		initial = append(initial, m.Name+"="+m.PeerURL)
	}
	for _, m := range c.Members {
		restore(m, []string{"--name=" + m.Name, "--data-dir=" + m.DataDir, "--initial-advertise-peer-urls=" + m.PeerURL,
			"--initial-cluster=" + strings.Join(initial, ","), "--initial-cluster-token=proc"})
	}
	return c
}

func etcdutl(t *testing.T) string {
	t.Helper()
	return must(proc.Peer(context.Background(), "etcdutl"))(t)
}

// From etcd to Holdfast: a snapshot of an etcd becomes a cluster of three with the same keys, history, leases, users
// and hashes. It has them after a restart, too, and continues from the same revision.
func TestImportFromEtcd(t *testing.T) {
	t.Parallel()
	source := startBinary(t, etcdBinary, 1)
	c := connect(t, source.Endpoints()...)
	from := richHistory(t, c)
	enableAuth(t, c)
	root := must(clientv3.New(clientv3.Config{Endpoints: source.Endpoints(), Username: "root", Password: "secret"}))(t)
	t.Cleanup(func() { root.Close() })
	file := filepath.Join(t.TempDir(), "backup.db")
	tool(t, etcdctlBinary, "--user=root:secret", "--endpoints="+source.Endpoints()[0], "snapshot", "save", file)
	must(root.AuthDisable(patient(t)))(t)
	want := fingerprint(t, source.Endpoints()[0], from)
	got := restored(t, serverBinary, 3, func(m *proc.Member, flags []string) {
		t.Log(tool(t, serverBinary, append([]string{"import", file}, flags...)...))
	})
	checkAuth(t, got.Endpoints())
	for _, m := range got.Members {
		if text := fingerprint(t, m.ClientURL, from); text != want {
			t.Errorf("%s:\n%s\netcd:\n%s", m.Name, text, want)
		}
	}
	if err := got.KillAll(); err != nil {
		t.Fatal(err)
	}
	got.StartAllForTest(t)
	for _, m := range got.Members {
		must(connect(t, m.ClientURL).Get(patient(t), "k03"))(t)
		if text := fingerprint(t, m.ClientURL, from); text != want {
			t.Errorf("%s, restarted:\n%s\netcd:\n%s", m.Name, text, want)
		}
	}
	before := must(c.Get(patient(t), "k03"))(t).Header.Revision
	if rev := must(connect(t, got.Endpoints()...).Put(patient(t), "next", "1"))(t).Header.Revision; rev != before+1 {
		t.Errorf("the first put got revision %d, after %d", rev, before)
	}
}

func enableAuth(t *testing.T, c *clientv3.Client) {
	t.Helper()
	ctx := patient(t)
	must(c.RoleAdd(ctx, "reader"))(t)
	must(c.RoleGrantPermission(ctx, "reader", "k", "l", clientv3.PermissionType(clientv3.PermRead)))(t)
	must(c.UserAdd(ctx, "root", "secret"))(t)
	must(c.UserAdd(ctx, "alice", "word"))(t)
	must(c.UserGrantRole(ctx, "root", "root"))(t)
	must(c.UserGrantRole(ctx, "alice", "reader"))(t)
	must(c.AuthEnable(ctx))(t)
}

// checkAuth logs in as the users of enableAuth, then turns auth off.
func checkAuth(t *testing.T, endpoints []string) {
	t.Helper()
	ctx := patient(t)
	alice := must(clientv3.New(clientv3.Config{Endpoints: endpoints, Username: "alice", Password: "word"}))(t)
	defer alice.Close()
	must(alice.Get(ctx, "k03"))(t)
	if _, err := alice.Get(ctx, "t1"); err == nil {
		t.Error("alice reads a key without permission")
	}
	root := must(clientv3.New(clientv3.Config{Endpoints: endpoints, Username: "root", Password: "secret"}))(t)
	defer root.Close()
	must(root.AuthDisable(ctx))(t)
}

// From Holdfast to etcd: etcdutl accepts the files of `etcdctl snapshot save` and `holdfast export`, and an etcd
// restored from them has the same keys, history, leases and hashes.
func TestExportToEtcd(t *testing.T) {
	t.Parallel()
	source := startCluster(t, 1)
	endpoint := source.Endpoints()[0]
	c := connect(t, endpoint)
	from := richHistory(t, c)
	want := fingerprint(t, endpoint, from)
	whole := "" // the fingerprint of a restored etcd, with the hash at the compacted revision
	exported := filepath.Join(t.TempDir(), "exported.db")
	tool(t, serverBinary, "export", exported, "--endpoints="+endpoint)
	for name, file := range map[string]string{"snapshot save": save(t, endpoint), "export": exported} {
		status := tool(t, etcdutl(t), "snapshot", "status", file, "-w", "json")
		head := must(c.Get(patient(t), "k03"))(t).Header.Revision
		if !strings.Contains(status, fmt.Sprintf(`"revision":%d,`, head)) || strings.Contains(status, `"version":"3`) {
			t.Errorf("%s: status %s", name, status)
		}
		if text := tool(t, etcdutl(t), "hashkv", withoutDigest(t, file)); !strings.Contains(want, strings.Split(text, ",")[0]) {
			t.Errorf("%s: etcdutl hashkv says %s, want one of\n%s", name, text, want)
		}
		got := restored(t, etcdBinary, 1, func(_ *proc.Member, flags []string) {
			tool(t, etcdutl(t), append([]string{"snapshot", "restore", file}, flags...)...)
		})
		if text := fingerprint(t, got.Endpoints()[0], from); text != want {
			t.Errorf("%s: etcd:\n%s\nholdfast:\n%s", name, text, want)
		}
		whole = fingerprint(t, got.Endpoints()[0], from-1)
	}
	back := restored(t, serverBinary, 1, func(_ *proc.Member, flags []string) {
		tool(t, serverBinary, append([]string{"import", exported}, flags...)...)
	})
	if text := fingerprint(t, back.Endpoints()[0], from-1); text != whole {
		t.Errorf("imported again:\n%s\netcd:\n%s", text, whole)
	}
}

// An etcd whose revision was raised at its restoration, as etcd's guide recommends for Kubernetes, moves to Holdfast like
// any other; import raises a revision itself, with the same result; and etcd takes the file back.
func TestRaisedRevision(t *testing.T) {
	t.Parallel()
	source := startBinary(t, etcdBinary, 1)
	richHistory(t, connect(t, source.Endpoints()...))
	first, raise := save(t, source.Endpoints()[0]), []string{"--bump-revision=1000000", "--mark-compacted"}
	etcd := restored(t, etcdBinary, 1, func(_ *proc.Member, flags []string) {
		tool(t, etcdutl(t), append(append([]string{"snapshot", "restore", first}, raise...), flags...)...)
	}).Endpoints()[0]
	ours := restored(t, serverBinary, 1, func(_ *proc.Member, flags []string) {
		tool(t, serverBinary, append(append([]string{"import", first}, raise...), flags...)...)
	}).Endpoints()[0]
	change := func(endpoint string, rounds int) (from int64) {
		c, ctx := connect(t, endpoint), patient(t)
		for i := range rounds {
			must(c.Put(ctx, "k03", fmt.Sprint(i)))(t)
			from = must(c.Delete(ctx, "t1"))(t).Header.Revision
		}
		return from
	}
	from := change(etcd, 1)
	change(ours, 1)
	want := fingerprint(t, etcd, from)
	if got := fingerprint(t, ours, from); got != want || from < 1_000_000 {
		t.Fatalf("raised by import:\n%s\nby etcdutl:\n%s", got, want)
	}
	for name, next := range map[string]string{"from etcd": etcd, "from holdfast": ours} {
		file := save(t, next)
		imported := restored(t, serverBinary, 1, func(_ *proc.Member, flags []string) {
			tool(t, serverBinary, append([]string{"import", file}, flags...)...)
		}).Endpoints()[0]
		back := restored(t, etcdBinary, 1, func(_ *proc.Member, flags []string) {
			tool(t, etcdutl(t), append([]string{"snapshot", "restore", file}, flags...)...)
		}).Endpoints()[0]
		for _, endpoint := range []string{imported, back} {
			if got := fingerprint(t, endpoint, from); got != want {
				t.Errorf("%s:\n%s\nwant:\n%s", name, got, want)
			}
		}
	}
	for _, endpoint := range []string{etcd, ours} { // a later compaction keeps the row, too
		at := change(endpoint, 2)
		must(connect(t, endpoint).Compact(patient(t), at, clientv3.WithCompactPhysical()))(t)
		change(endpoint, 1)
	}
	if got, want := fingerprint(t, ours, from+4), fingerprint(t, etcd, from+4); got != want {
		t.Errorf("compacted again:\n%s\netcd:\n%s", got, want)
	}
}

// A cluster of which only one member was imported doesn't mix, and the others found no empty cluster beside it.
func TestImportOfOneMemberOnly(t *testing.T) {
	t.Parallel()
	source := startCluster(t, 1)
	must(connect(t, source.Endpoints()...).Put(patient(t), "a", "b"))(t)
	file, clusters := save(t, source.Endpoints()[0]), map[string]int{}
	c := prepared(t, serverBinary, 3, func(m *proc.Member, flags []string) {
		said := strings.Fields(tool(t, serverBinary, append([]string{"import", file}, flags...)...))
		clusters[said[4]]++
		if m.Name != "n1" {
			if err := os.RemoveAll(m.DataDir); err != nil {
				t.Fatal(err)
			}
		}
	})
	if len(clusters) != 1 {
		t.Errorf("the same file and flags made members of different clusters: %v", clusters)
	}
	for _, m := range c.Members {
		if err := m.Start(); err != nil {
			t.Fatal(err)
		}
		if err := m.WaitReady(timeout(t, 3*time.Second)); err == nil {
			t.Errorf("%s serves clients", m.Name)
		}
	}
	for _, m := range c.Members {
		drill{t}.expectWaiting(m, "other-lineage")
	}
	awaitLog(t, c.Members[0], "belongs to cluster")
}

// withoutDigest copies a snapshot without the digest at its end, which etcdutl hashkv does not accept.
func withoutDigest(t *testing.T, file string) string {
	t.Helper()
	b := must(os.ReadFile(file))(t)
	path := filepath.Join(t.TempDir(), "db")
	if err := os.WriteFile(path, b[:len(b)-32], 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// For a bad file import prints what is wrong with it, and makes no data directory.
func TestImportRefusesBadFile(t *testing.T) {
	t.Parallel()
	source := startCluster(t, 1)
	must(connect(t, source.Endpoints()...).Put(patient(t), "a", "b"))(t)
	b := must(os.ReadFile(save(t, source.Endpoints()[0])))(t)
	flipped := append([]byte(nil), b...)
	flipped[len(b)/2] ^= 1
	for name, tt := range map[string]struct {
		content []byte
		want    string
	}{
		"flipped bit":   {flipped, "SHA-256"},
		"cut short":     {b[:len(b)-100], "multiple of 512"},
		"no digest":     {b[:len(b)-32], "--skip-hash-check"},
		"empty":         {nil, "is empty"},
		"another thing": {append(make([]byte, 4096), make([]byte, 32)...), "SHA-256"},
	} {
		dir := t.TempDir()
		file := filepath.Join(dir, "file")
		if err := os.WriteFile(file, tt.content, 0o600); err != nil {
			t.Fatal(err)
		}
		out, err := exec.CommandContext(t.Context(), serverBinary, "import", file, "--data-dir="+dir+"/data").CombinedOutput()
		if err == nil || !strings.Contains(string(out), tt.want) {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
		if _, err := os.Stat(dir + "/data"); err == nil {
			t.Errorf("%s: a data directory was made", name)
		}
	}
}
