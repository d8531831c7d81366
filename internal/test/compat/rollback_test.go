package compat

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// TestReversibleUpgrade upgrades a cluster under load and rolls it back. In each mixed cluster, a
// member loses its disk and rejoins through peers that run the other version.
func TestReversibleUpgrade(t *testing.T) {
	forEachRelease(t, reversible, func(t *testing.T, cluster *proc.Cluster, released string) {
		lineage := awaitLineage(t, cluster.Members)
		finish := keepWriting(t, cluster, "load")
		for _, binary := range []string{serverBinary, released} {
			first := cluster.Members[0]
			must(t, first.Kill())
			must(t, first.Wipe())
			first.SetBinary(binary)
			start(t, first)
			awaitPage(t, first.ClientURL+"/readyz", "ok")
			for _, m := range cluster.Members[1:] {
				restartWith(t, m, binary)
			}
		}
		written := finish()
		if now := awaitLineage(t, cluster.Members); now != lineage {
			t.Errorf("the lineage changed from %x to %x", lineage, now)
		}
		for _, m := range cluster.Members {
			if found := countKeys(t, m, "load", written); found != written || written == 0 {
				t.Errorf("%s has %d of %d acknowledged keys", m.Name, found, written)
			}
			wantNothingSetAside(t, m)
		}
	})
}

// TestThreeReleasesAgree mixes the last two releases with the current build under load. Each member is upgraded and
// rolled back in turn, and applies the requests of the other versions.
func TestThreeReleasesAgree(t *testing.T) {
	lastTwo := proc.Releases[len(proc.Releases)-2:]
	forEachRelease(t, lastTwo[:1], func(t *testing.T, cluster *proc.Cluster, older string) {
		previous := releasedBinary(t, lastTwo[1])
		finish := keepWriting(t, cluster, "load")
		for _, step := range []struct {
			member int
			binary string
		}{
			{1, previous}, {2, serverBinary}, {0, serverBinary}, {1, serverBinary},
			{2, previous}, {0, older}, {1, previous},
		} {
			restartWith(t, cluster.Members[step.member], step.binary)
			wantEqualHashes(t, cluster.Members)
		}
		written := finish()
		for _, m := range cluster.Members {
			if found := countKeys(t, m, "load", written); found != written || written == 0 {
				t.Errorf("%s has %d of %d acknowledged keys", m.Name, found, written)
			}
			wantNothingSetAside(t, m)
		}
	})
}

// wantEqualHashes writes through each member, and compares the members' hashes at the last of those revisions.
func wantEqualHashes(t *testing.T, members []*proc.Member) {
	t.Helper()
	var revision int64
	for _, m := range members {
		client := connect(t, m.ClientURL, "", "")
		eventually(t, func(ctx context.Context) error {
			put, err := client.Put(ctx, "through/"+m.Name, "v")
			if err == nil {
				revision = put.Header.Revision
			}
			return err
		})
	}
	hashes := make([]uint32, len(members))
	for i, m := range members {
		client := connect(t, m.ClientURL, "", "")
		eventually(t, func(ctx context.Context) error {
			got, err := client.HashKV(ctx, m.ClientURL, revision)
			if err == nil {
				hashes[i] = got.Hash
			}
			return err
		})
	}
	if slices.Min(hashes) != slices.Max(hashes) {
		t.Fatalf("the hashes at revision %d are %v", revision, hashes)
	}
}

// TestRestoredByRelease continues a cluster that release 916dbc68 restored. That release counted
// microseconds, so its revisions are far ahead of today's clock reading.
func TestRestoredByRelease(t *testing.T) {
	t.Parallel()
	const storedRevision, storedKeys = 31081054822968, 306
	member, backup := newMember(t), filepath.Join(t.TempDir(), "backup.db")
	must(t, unpack(filepath.Join("testdata", "data", "916dbc68-restored.tar.zst"), member.DataDir))
	seen := int64(storedRevision)
	serve := func(binary string) {
		t.Helper()
		member.SetBinary(binary)
		start(t, member)
		client := connect(t, member.ClientURL, "root", "rootpw")
		put, err := client.Put(t.Context(), "txn/a", "changed")
		must(t, err)
		all, err := client.Get(t.Context(), "", clientv3.WithPrefix(), clientv3.WithCountOnly())
		must(t, err)
		if put.Header.Revision <= seen || all.Count != storedKeys {
			t.Fatalf("%s: %d keys at revision %d, after revision %d", binary, all.Count, put.Header.Revision, seen)
		}
		seen = put.Header.Revision
		stop(t, member)
	}
	run(t, nil, "salvage", member.DataDir, backup)
	serve(serverBinary)
	for range 2 {
		run(t, nil, "restore", backup, "--data-dir", member.DataDir, "--name=n1", "--initial-advertise-peer-urls="+advertised)
		serve(serverBinary)
	}
	serve(releasedBinary(t, "916dbc68"))
}

// TestReleaseOpensInstalledData starts a release on directories that today's commands have created.
// The import is into etcd's own directory.
func TestReleaseOpensInstalledData(t *testing.T) {
	t.Parallel()
	etcd := filepath.Join("..", "..", "..", "server", "offline", "datadir", "testdata", "stopped")
	for _, commit := range reversible {
		for _, command := range []string{"import", "restore"} {
			member := newMember(t)
			if command == "import" {
				must(t, os.CopyFS(filepath.Join(member.DataDir, "member"), os.DirFS(etcd)))
			}
			run(t, nil, command, filepath.Join(etcd, "snap", "db"), "--skip-hash-check", "--data-dir", member.DataDir, "--name=n1", "--initial-advertise-peer-urls="+advertised)
			member.SetBinary(releasedBinary(t, commit))
			start(t, member)
			client := connect(t, member.ClientURL, "", "")
			eventually(t, func(ctx context.Context) error {
				_, err := client.Put(ctx, "k", "v", clientv3.WithIgnoreLease()) // fails unless the key exists
				return err
			})
			stop(t, member)
		}
	}
}
