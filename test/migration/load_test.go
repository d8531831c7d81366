package migration

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/test/writers"
)

// TestUnderLoad ends etcd while clients write, follows the manual, and expects every acknowledged key in Holdfast.
func TestUnderLoad(t *testing.T) {
	for _, version := range versions() {
		for name, end := range map[string]func(*cluster){"stopped": func(*cluster) {}, "killed": killAndRestart} {
			t.Run(version+"/"+name, func(t *testing.T) {
				t.Parallel()
				source := startEtcd(t, version)
				load := source.startLoad()
				awaitWrites(t, load, 200)
				if out := run(t, holdfast, "import", databaseOf(source.Members[0]), "--skip-hash-check", "--allow-missing-writes", "--dry-run"); !strings.Contains(out, "etcd is running") {
					t.Errorf("no warning of the running etcd:\n%s", out)
				}
				end(source)
				awaitWrites(t, load, 200)
				leader := source.stop()
				load.Stop()
				acknowledged := load.Keys()
				ours, out := source.successor(holdfast, holdfast, "import", databaseOf(leader), "--skip-hash-check")
				t.Logf("%d acknowledged keys; the import printed:\n%s", len(acknowledged), out)
				ours.expectKeys(acknowledged)
			})
		}
	}
}

// killAndRestart expects the refusal of a killed member's database, and begins the remedy that the refusal names.
func killAndRestart(c *cluster) {
	t, m := c.t, c.Members[0]
	check(t, m.Stop(poll.Limit))
	check(t, m.Restart(patient(t), "--backend-batch-interval=1h", "--backend-batch-limit=1000000")) // or the loss would depend on timing
	client := c.root(m)
	defer client.Close()
	must(client.Put(patient(t), "only in the WAL", ""))(t) // no later entry carries the commit index to the disk
	poll.Until(t, "the put in the member's WAL", func() bool {
		wal := must(filepath.Glob(filepath.Join(m.DataDir, "member", "wal", "*.wal")))(t)
		return bytes.Contains(must(os.ReadFile(wal[len(wal)-1]))(t), []byte("only in the WAL"))
	})
	check(t, c.KillAll())
	for _, command := range [][]string{{"import"}, {"import", "--dry-run"}, {"restore"}} {
		args := append(command, databaseOf(m), "--skip-hash-check", "--data-dir="+t.TempDir())
		if out, err := exec.CommandContext(patient(t), holdfast, args...).CombinedOutput(); err == nil || !strings.Contains(string(out), "--allow-missing-writes") {
			t.Errorf("%v after a kill: %v, want a refusal\n%s", command, err, out)
		}
		run(t, holdfast, append(args, "--allow-missing-writes")...)
	}
	c.start()
}

// etcd 3.4 doesn't record the index of an entry that changes no key, so its database seems to end too early.
func TestStoppedAfterUnchangedKeys(t *testing.T) {
	for _, version := range versions() {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			source, ctx := startEtcd(t, version), patient(t)
			client := source.root(source.Members[0])
			defer client.Close()
			must(client.Put(ctx, "k", "v"))(t)
			must(client.Txn(ctx).If(clientv3.Compare(clientv3.Version("k"), "=", 0)).Then(clientv3.OpPut("k", "never")).Commit())(t)
			must(client.Grant(ctx, 3600))(t)
			out := run(t, holdfast, "import", databaseOf(source.stop()), "--skip-hash-check", "--dry-run")
			if !strings.Contains(out, "1 key, 1 lease") || version != "3.4" && strings.Contains(out, "WAL") {
				t.Errorf("want the key, the lease, and no warning of the WAL except on 3.4:\n%s", out)
			}
		})
	}
}

func databaseOf(m *proc.Member) string { return filepath.Join(m.DataDir, "member", "snap", "db") }

// startLoad creates keys through every member, and continues after errors.
func (c *cluster) startLoad() *writers.Group {
	clients := make([]*clientv3.Client, 6)
	for i := range clients {
		clients[i] = c.root(c.Members[i%len(c.Members)])
	}
	return writers.Start(c.t, "load/", clients, func(ctx context.Context, client int, key string) error {
		absent := clientv3.Compare(clientv3.Version(key), "=", 0)
		if _, err := clients[client].Txn(ctx).If(absent).Then(clientv3.OpPut(key, "v")).Commit(); err != nil {
			return writers.ErrTolerated
		}
		return nil
	})
}

// awaitWrites waits for a number of further acknowledgments.
func awaitWrites(t *testing.T, load *writers.Group, writes int) {
	want := len(load.Keys()) + writes
	poll.Until(t, "acknowledged writes", func() bool { return len(load.Keys()) >= want })
}

func (c *cluster) expectKeys(want []string) {
	slices.Sort(want)
	client := c.root(c.Members[0])
	defer client.Close()
	found := 0
	for _, kv := range must(client.Get(patient(c.t), "load/", clientv3.WithPrefix()))(c.t).Kvs {
		if _, ok := slices.BinarySearch(want, string(kv.Key)); ok {
			found++
		}
	}
	if found != len(want) {
		c.t.Errorf("Holdfast has %d of %d acknowledged keys", found, len(want))
	}
}
