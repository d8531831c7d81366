package offline_test

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/offline"
)

func TestCloneBesideRunningCluster(t *testing.T) {
	t.Parallel()
	for _, marker := range []string{"none", "current", "released"} {
		t.Run("forced.json="+marker, func(t *testing.T) {
			t.Parallel()
			// On an empty directory, the flag only leaves its marker.
			production := newCluster(t, 3, func(c *server.Config) { c.ForceNewCluster = marker != "none" && c.Name == "n3" })
			if marker == "released" {
				noError(t, os.WriteFile(filepath.Join(production.configs[2].DataDir, "member", "forced.json"), []byte("{}"), 0o600))
			}
			testClone(t, production)
		})
	}
}

func testClone(t *testing.T, production *cluster) {
	_, err := production.client(2).Put(within(t, poll.Limit), "k", "v")
	noError(t, err)
	get := func(cli *clientv3.Client) *clientv3.GetResponse {
		r, err := cli.Get(within(t, poll.Limit), "k")
		noError(t, err)
		return r
	}
	want := get(production.client(2))
	production.halt(2)
	cfg, peer, client := production.configs[2], freeURL(t), freeURL(t)
	cfg.DataDir, cfg.InitialCluster, cfg.ForceNewCluster = t.TempDir(), "", true
	cfg.ListenPeerURLs, cfg.ListenClientURLs, cfg.AdvertiseClientURLs = peer, client, client
	noError(t, os.CopyFS(cfg.DataDir, os.DirFS(production.configs[2].DataDir)))
	production.start(2)
	production.ready(2)

	for _, listed := range [][2]string{{cfg.Name, peer}, {"n1", peer}, {"staging", cfg.InitialAdvertisePeerURLs}} {
		cfg.Name, cfg.InitialAdvertisePeerURLs = listed[0], listed[1]
		if err := startError(cfg); !errors.Is(err, recovery.ErrForceRefused) {
			t.Fatalf("as %v: %v", listed, err)
		}
	}
	cfg.InitialAdvertisePeerURLs, cfg.AdvertiseClientURLs = peer, production.configs[2].AdvertiseClientURLs
	if err := startError(cfg); !errors.Is(err, recovery.ErrForceRefused) {
		t.Fatalf("at a member's client URL: %v", err)
	}
	cfg.AdvertiseClientURLs = client
	staging := &cluster{t: t, configs: []server.Config{cfg}, members: make([]*server.Server, 1)}
	var clusterID uint64
	for round, force := range []bool{true, true, false, true} {
		staging.configs[0].ForceNewCluster = force
		staging.start(0)
		staging.ready(0)
		cli := staging.client()
		got := get(cli)
		if round == 0 {
			clusterID = got.Header.ClusterId
		}
		if h := got.Header; h.ClusterId != clusterID || h.ClusterId == want.Header.ClusterId || h.MemberId == want.Header.MemberId || h.Revision != want.Header.Revision+int64(round) || len(got.Kvs) != 1 {
			t.Fatalf("start %d: %v; the original has %v", round, got, want)
		}
		list, err := cli.MemberList(within(t, poll.Limit))
		if err != nil || len(list.Members) != 1 || list.Members[0].PeerURLs[0] != peer {
			t.Fatalf("start %d: members %v, %v", round, list, err)
		}
		_, err = cli.Put(within(t, poll.Limit), "k", "staging")
		noError(t, err)
		staging.stop()
	}
	if got := get(production.client(2)); got.Header.Revision != want.Header.Revision {
		t.Errorf("the original changed: %v", got)
	}
}

// After a kill or a power cut at any disk operation, the directories hold the copy or the clone.
func TestCloneCrashAtEveryOperation(t *testing.T) {
	t.Parallel()
	m, before := newFolderMember(t, true), disk.NewMem()
	original, err := offline.Import(onDisk(m.cfg, before), filepath.Join("datadir", "testdata", "stopped", "snap", "db"), offline.ImportOptions{Unchecked: true})
	noError(t, err, m.openOn(before))
	for k, done := 1, false; !done; k++ {
		killed := before.Clone()
		found, err := replica.Salvage(killed, m.Folder.Files, m.Folder.WAL)
		noError(t, err)
		killed.SetInjector(disk.StopAt(k))
		s := offline.Startup{Log: m.cfg.Logger}
		done = s.Clone(killed, m.Folder, found, recovery.Settings{URLs: []string{"http://127.0.0.1:1"}}) == nil
		cut := killed.Crash(rand.New(rand.NewPCG(1, uint64(k))), disk.CrashOptions{})
		killed.Kill()
		killed.SetInjector(nil)
		for _, fs := range []*disk.Mem{killed, cut} {
			noError(t, m.openOn(fs))
			got, err := replica.Salvage(fs, m.Folder.Files, m.Folder.WAL)
			if err != nil || got.Revision != original.Revision || done && got.Cluster == original.Cluster {
				t.Fatalf("operation %d: %+v, %v", k, got, err)
			}
		}
	}
}
