package migration

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
)

var allVersions = []string{"3.4", "3.5", "3.6", "3.7"}

func versions() []string { return strings.Split(cmp.Or(*versionList, "3.4,3.7"), ",") }

// neighbor returns the version before (-1) or after (+1) another, or "" if this run doesn't use that version.
func neighbor(version string, step int) string {
	if i := slices.Index(allVersions, version) + step; i >= 0 && i < len(allVersions) && slices.Contains(versions(), allVersions[i]) {
		return allVersions[i]
	}
	return ""
}

func TestThereAndBack(t *testing.T) {
	for _, version := range versions() {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			source, adjustments := startSource(t, version)
			thereAndBack(t, source, adjustments)
		})
	}
	if first := versions()[0]; neighbor(first, +1) != "" {
		t.Run("upgraded", func(t *testing.T) {
			t.Parallel()
			source, adjustments := startSource(t, first)
			source.upgradeAll(10)
			thereAndBack(t, source, adjustments)
		})
	}
}

func startSource(t *testing.T, version string) (source *cluster, adjustments int) {
	source = startEtcd(t, version)
	source.enableAuth()
	if version == "3.4" {
		adjustments = source.addLegacyRows()
	}
	source.work(0)
	return source, adjustments
}

// upgradeAll upgrades etcd as far as possible, with workloads from the given stage on.
func (c *cluster) upgradeAll(stage int) {
	for ; neighbor(c.version, +1) != ""; stage++ {
		before := c.observe()
		c.replace(neighbor(c.version, +1))
		c.expect("upgraded to "+c.version, before)
		c.work(stage)
	}
}

func thereAndBack(t *testing.T, source *cluster, adjustments int) {
	ours := migrate(t, source, adjustments)
	want := ours.observe()
	backup, salvaged := ours.snapshot(), filepath.Join(t.TempDir(), "salvaged.db")
	run(t, holdfast, "salvage", ours.stop().DataDir, salvaged)

	etcd := program(t, source.version, "etcd")
	back := ours.restored(etcd, backup)
	back.expect("backup restored to "+back.version, want)
	check(t, back.KillAll())
	back = ours.restored(etcd, salvaged)
	back.expect("returned to "+back.version, want)
	back.awaitVersion(back.version)
	back.work(3)
	back.upgradeAll(20)
	for stage := 30; back.version > "3.5" && neighbor(back.version, -1) != ""; stage++ { // etcd has no downgrade command for 3.4
		back.etcdctl("alarm", "disarm")
		want = back.observe()
		back.downgrade(neighbor(back.version, -1))
		back.expect("downgraded to "+back.version, want)
		back.work(stage)
	}
}

// migrate moves the data of source to Holdfast in each way that the manual describes. The source and the returned
// cluster then run the same workload.
func migrate(t *testing.T, source *cluster, adjustments int) *cluster {
	want, snapshot := source.observe(), source.snapshot()
	if out := run(t, holdfast, "import", snapshot, "--dry-run"); !strings.Contains(out, "etcd "+source.version+"\n") {
		t.Errorf("the dry run doesn't name version %s:\n%s", source.version, out)
	}
	database := databaseOf(source.stop())
	ours := source.restored(holdfast, snapshot)
	ours.expectRestored(want)
	check(t, ours.KillAll())
	ours, out := source.successor(holdfast, holdfast, "import", database, "--skip-hash-check")
	if got := strings.Count(out, "warning: adjusted"); got != adjustments {
		t.Errorf("the import lists %d adjustments, want %d:\n%s", got, adjustments, out)
	}
	ours.expect("imported", want)

	source.start()
	source.etcdctl("alarm", "disarm")
	ours.etcdctl("alarm", "disarm")
	ours.expect("disarmed", source.observe())
	source.work(2)
	ours.work(2)
	want = source.observe()
	check(t, source.KillAll())
	ours.stop()
	ours.start()
	ours.expect("continued and restarted", want)
	return ours
}

// A compaction in etcd loses the put that recreated a key in the compacted revision (etcd #22376). etcd serves later
// versions of the key, and after a restart it gives them new create revisions.
func TestKeysRecreatedInCompactedRevision(t *testing.T) {
	t.Parallel()
	source, ctx := startEtcd(t, "3.7"), patient(t)
	client := source.root(source.Members[0])
	defer client.Close()
	recreate := []clientv3.Op{clientv3.OpDelete("k", clientv3.WithFromKey())}
	for _, key := range []string{"k/deleted", "k/once", "k/twice"} {
		must(client.Put(ctx, key, "old"))(t)
		recreate = append(recreate, clientv3.OpPut(key, "lost"))
	}
	compacted := must(client.Txn(ctx).Then(recreate...).Commit())(t).Header.Revision
	must(client.Compact(ctx, compacted, clientv3.WithCompactPhysical()))(t)
	must(client.Delete(ctx, "k/deleted"))(t)
	must(client.Put(ctx, "k/once", "new"))(t)
	must(client.Put(ctx, "k/twice", "new"))(t)
	source.stop()
	source.start()
	must(client.Put(ctx, "k/twice", "newer"))(t)

	current := func(c *cluster) (f facts) {
		client := c.root(c.Members[0])
		defer client.Close()
		all := must(client.Get(ctx, "k", clientv3.WithPrefix()))(t)
		for _, kv := range all.Kvs {
			f.add("at %d: %s", all.Header.Revision, describe(kv))
		}
		return f
	}
	want := current(source)
	ours, out := source.successor(holdfast, holdfast, "import", source.snapshot())
	if got := current(ours); len(want) != 2 || !slices.Equal(got, want) {
		t.Errorf("Holdfast has %q; want etcd's two keys %q", got, want)
	}
	for _, key := range []string{"k/deleted", "k/once", "k/twice"} {
		if !strings.Contains(out, `adjusted key "`+key) {
			t.Errorf("the import lists no adjustment of %s:\n%s", key, out)
		}
	}
	ours.restored(program(t, "3.7", "etcd"), ours.snapshot()).expect("returned", ours.observe())
}
