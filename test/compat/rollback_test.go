package compat

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// TestReversibleUpgrade upgrades a cluster under load, rolls it back, and upgrades it again. In each mixed cluster, a
// member loses its disk and rejoins through peers that run the other version.
func TestReversibleUpgrade(t *testing.T) {
	t.Parallel()
	cluster := startReleasedCluster(t)
	lineage := awaitLineage(t, cluster.Members, "")
	finish := keepWriting(t, cluster, "load")
	for _, binary := range []string{serverBinary, releasedBinary(t), serverBinary} {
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
		member.SetBinary(releasedBinary(t))
		start(t, member)
		client := connect(t, member.ClientURL, "", "")
		eventually(t, func(ctx context.Context) error {
			_, err := client.Put(ctx, "k", "v", clientv3.WithIgnoreLease()) // fails unless the key exists
			return err
		})
		stop(t, member)
	}
}
