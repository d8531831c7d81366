package compat

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// rollBack gives a member the last release, with the settings of docs/upgrade.md.
func rollBack(t *testing.T, m *proc.Member) {
	m.SetBinary(releasedBinary(t))
	m.SetExtra("--data-dir="+m.DataDir+"/member", "--wal-dir="+m.DataDir+"/member/wal")
}

func upgrade(_ *testing.T, m *proc.Member) {
	m.SetBinary(serverBinary)
	m.SetExtra()
}

// TestReversibleUpgrade upgrades a cluster under load, rolls it back, and upgrades it again. In each mixed cluster, a
// member loses its disk and rejoins through peers that run the other version.
func TestReversibleUpgrade(t *testing.T) {
	t.Parallel()
	cluster := startReleasedCluster(t)
	lineage := awaitLineage(t, cluster.Members, "")
	finish := keepWriting(t, cluster, "load")
	for _, install := range []func(*testing.T, *proc.Member){upgrade, rollBack, upgrade} {
		first := cluster.Members[0]
		must(t, first.Kill())
		must(t, first.Wipe())
		install(t, first)
		start(t, first)
		awaitPage(t, first.ClientURL+"/readyz", "ok")
		for _, m := range cluster.Members[1:] {
			stop(t, m)
			install(t, m)
			start(t, m)
		}
	}
	wantIntact(t, cluster, lineage, "load", finish())
}

// TestReleaseOpensInstalledData starts the last release on directories that today's commands have created.
// The import is into etcd's own directory.
func TestReleaseOpensInstalledData(t *testing.T) {
	t.Parallel()
	etcd := filepath.Join(etcdFolders, "stopped")
	for _, command := range []string{"import", "restore"} {
		member := newMember(t)
		if command == "import" {
			must(t, os.CopyFS(filepath.Join(member.DataDir, "member"), os.DirFS(etcd)))
		}
		run(t, nil, command, filepath.Join(etcd, "snap", "db"), "--skip-hash-check", "--data-dir", member.DataDir, "--name=n1", "--initial-advertise-peer-urls="+advertised)
		if command == "import" {
			member.SetBinary(releasedBinary(t)) // the data is beside etcd's folder until a start of this release
		} else {
			rollBack(t, member)
		}
		start(t, member)
		client := connect(t, member.ClientURL, "", "")
		eventually(t, func(ctx context.Context) error {
			_, err := client.Put(ctx, "k", "v", clientv3.WithIgnoreLease()) // fails unless the key exists
			return err
		})
		stop(t, member)
	}
}
