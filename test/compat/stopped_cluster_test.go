package compat

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// TestUpgradeOfStoppedCluster starts this build on the directories of three stopped members of a release that allows no
// rolling upgrade. The third member lacks the second half of the log. The data of 0.2 has no lineage.
func TestUpgradeOfStoppedCluster(t *testing.T) {
	t.Parallel()
	for name, commit := range map[string]string{"0.2": "7399a92", "0.9": "0c0cedc7"} {
		t.Run(name, func(t *testing.T) {
			stored, cluster := filepath.Join("testdata", "clusters", commit), newSocketCluster(t)
			for _, m := range cluster.Members {
				must(t, unpack(filepath.Join(stored, m.Name+".tar.zst"), m.DataDir))
			}
			for _, which := range []string{"first", "second"} {
				cluster.StartAllForTest(t)
				for _, m := range cluster.Members {
					wantDescribed(t, m, filepath.Join(stored, "contents.txt"), which)
				}
				awaitLineage(t, cluster.Members, "root")
				must(t, cluster.Stop(poll.Limit))
			}
			wantDurableWrites(t, cluster)
		})
	}
}

// wantDurableWrites starts a stopped cluster that fill has filled, and requires that a write through each member
// survives the death of all members.
func wantDurableWrites(t *testing.T, cluster *proc.Cluster) {
	cluster.StartAllForTest(t)
	client := connect(t, cluster.Members[0].ClientURL, "root", passwords["root"])
	eventually(t, func(ctx context.Context) error {
		_, err := client.AlarmDisarm(ctx, &clientv3.AlarmMember{})
		return err
	})
	wantEqualHashes(t, cluster.Members, "root")
	must(t, cluster.KillAll())
	cluster.StartAllForTest(t)
	for _, m := range cluster.Members {
		r, err := connect(t, m.ClientURL, "root", passwords["root"]).Get(t.Context(), "through/", clientv3.WithPrefix())
		must(t, err)
		if len(r.Kvs) != len(cluster.Members) {
			t.Errorf("%s has %d of %d keys that were written after the upgrade", m.Name, len(r.Kvs), len(cluster.Members))
		}
		wantNothingSetAside(t, m)
	}
	wantEqualHashes(t, cluster.Members, "root")
}

// TestWriteCluster stores the directories of three members of the server under test.
func TestWriteCluster(t *testing.T) {
	if *release == "" {
		t.Skip("only with -release")
	}
	stored, cluster := filepath.Join("testdata", "clusters", *release), newSocketCluster(t)
	must(t, os.MkdirAll(stored, 0o755))
	cluster.StartAllForTest(t)
	first, lagging := cluster.Members[0], cluster.Members[2]
	fill(t, first, func(*clientv3.Client) {
		stop(t, lagging)
		countKeys(t, first, "keys", 1) // waits for a leader
	})
	must(t, os.WriteFile(filepath.Join(stored, "contents.txt"), []byte(describe(t, first.ClientURL)), 0o644))
	must(t, cluster.Stop(poll.Limit))
	for _, m := range cluster.Members {
		must(t, pack(m.DataDir, filepath.Join(stored, m.Name+".tar.zst")))
	}
}

// newSocketCluster lays out three members whose peer URLs are the same in every run, because the data contains the URLs.
// Each URL names a Unix socket relative to the member's working directory, so concurrent runs share no address.
func newSocketCluster(t *testing.T) *proc.Cluster {
	return proc.NewForTest(t, proc.Options{
		Binary: serverBinary, Members: 3,
		Args: []string{"--initial-cluster=n1=unix://../peer1,n2=unix://../peer2,n3=unix://../peer3", "--bcrypt-cost=4", keepAlarms},
		Prepare: func(members []*proc.Member) {
			for i, m := range members {
				url := fmt.Sprint("unix://../peer", i+1)
				m.SetExtra("--listen-peer-urls="+url, "--initial-advertise-peer-urls="+url)
			}
		},
	})
}
