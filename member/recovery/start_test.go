package recovery

import (
	"bytes"
	"errors"
	"path"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/internal/asidedir"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// The member's own snapshot covers the damage. If recording that fails, a repair from peers
// would sync the same file again, and that sync would prove nothing.
func TestFailedSyncEndsTheStart(t *testing.T) {
	own := committed(foundedLog(7))
	own.snapshots, own.badEntries = []raft.Index{8}, []raft.Index{4}
	fs, failure := own.store(t, 1), errors.New("injected")
	fs.SetInjector(disk.FailOn(disk.OpSync, "super", 1, 1, failure))
	if _, err := newRepairHost(t, []storedMember{committed(own.log)}).start(fs); !errors.Is(err, failure) {
		t.Errorf("Start returned %v", err)
	}
}

// Some file systems report a full disk only at a sync. A start that continues with a repair, or waits for space, must not sync
// the superblock again.
func TestNoStartRepeatsAFailedSync(t *testing.T) {
	intact := committed(foundedLog(7))
	covered, noSnapshot := intact, intact
	covered.snapshots, covered.badEntries = []raft.Index{8}, []raft.Index{4}
	noSnapshot.start = 8
	for name, own := range map[string]storedMember{"intact": intact, "covered damage": covered, "no snapshot": noSnapshot} {
		stored := own.store(t, 1)
		if err := stored.MkdirAll("/data/set-aside/1"); err != nil {
			t.Fatal(err)
		}
		for n, syncs := 1, 0; syncs >= n-1; n++ {
			fs := stored.Clone()
			syncs = 0
			fs.SetInjector(func(op disk.Op) (f disk.Fault) {
				if op.Kind == disk.OpSync && op.Name == "/data/super" {
					if syncs++; syncs == n {
						f.Err = disk.ErrNoSpace
					}
				}
				return f
			})
			_, err := newRepairHost(t, []storedMember{intact}).start(fs)
			if syncs == 0 || syncs > n || syncs == n && !errors.Is(err, wal.ErrFailed) {
				t.Errorf("%s: sync %d fails; Start synced %d times and returned %v", name, n, syncs, err)
			}
		}
	}
}

// The disk is full after a damaged snapshot was moved, so the repair tries again with the next peer.
func TestRepairContinuesAfterPartialMove(t *testing.T) {
	peer := committed(foundedLog(7))
	peer.snapshots = []raft.Index{8}
	own := peer
	own.start, own.badSnapshots = 8, peer.snapshots
	fs := own.store(t, 1)
	fs.SetInjector(disk.FailOn(disk.OpSyncDir, asidedir.Name, 1, 1, disk.ErrNoSpace))
	started, err := newRepairHost(t, []storedMember{peer, peer}).start(fs)
	if err != nil {
		t.Fatal(err)
	}
	if err := started.Replica.Close(); err != nil {
		t.Fatal(err)
	}
	if kept, _ := fs.List("/data/set-aside/1/snap"); len(kept) != 1 {
		t.Errorf("set aside %v, want the damaged snapshot", kept)
	}
}

// The peer's snapshot has the name of the damaged snapshot, which may be the last copy of some writes.
func TestFailedMoveKeepsTheDamagedSnapshot(t *testing.T) {
	peer := committed(foundedLog(7)).compactedTo(8)
	own := peer.withBadSnapshot(8)
	fs, name := own.store(t, 1), "/data/"+own.damagedFiles()[0]
	before := fileContent(fs, name)
	fs.SetInjector(disk.FailOn(disk.OpRename, name, 1, 1, disk.ErrIO))
	_, err := newRepairHost(t, []storedMember{peer}).start(fs)
	if kept := bytes.Equal(fileContent(fs, name), before); !kept || !errors.Is(err, disk.ErrIO) {
		t.Errorf("the file is kept: %t; Start returned %v", kept, err)
	}
}

// readmittingHost has a quorum, which grants each request to rejoin.
type readmittingHost struct{ *repairHost }

func (readmittingHost) Readmit(string, Readmission) error { return nil }

func (h readmittingHost) Members(string) (Roster, error) {
	peer := h.peers["http://n2"]
	return Roster{Cluster: peer.cluster, History: peer.history, Members: []ListedMember{{ID: 1, PeerURLs: []string{"http://n1"}}}}, nil
}

func mustRejoin(t *testing.T, fs disk.FS) *Started {
	t.Helper()
	host := readmittingHost{newRepairHost(t, []storedMember{committed(foundedLog(7))})}
	started, err := Start(host, Settings{URLs: []string{"http://n1"}, Others: []string{"http://n2"}}, repairConfig(fs, 1))
	if err != nil {
		t.Fatal(err)
	}
	if err := started.Replica.Close(); err != nil || !started.Rejoined {
		t.Fatalf("rejoined: %v; Close returned %v", started.Rejoined, err)
	}
	return started
}

// A compacted log without any configuration must not be taken for a restored backup.
func TestRejoinWithoutSuperblockAndSnapshots(t *testing.T) {
	own := committed(foundedLog(7))
	own.start = 8
	fs := own.store(t, 1)
	if err := fs.Delete("/data/super"); err != nil {
		t.Fatal(err)
	}
	mustRejoin(t, fs)
}

func TestInterruptedRejoinWithDamagedNewWAL(t *testing.T) {
	fs := disk.NewMem()
	accepted := readmission{Readmission: Readmission{Member: 1, Incarnation: 99}, Cluster: repairConfig(fs, 1).Cluster, Asked: true, Accepted: true, Aside: 1}
	if err := errors.Join(fs.MkdirAll("/data"), SaveNote(fs, "/data/"+readmissionFile, accepted)); err != nil {
		t.Fatal(err)
	}
	mustRejoin(t, fs)
	if err := errors.Join(SaveNote(fs, "/data/"+readmissionFile, accepted), fs.Delete("/data/0000000000000001.wal")); err != nil {
		t.Fatal(err)
	}
	if got := mustRejoin(t, fs).Replica.Recovered().Incarnation; got == 99 {
		t.Errorf("the member has kept the ID of its damaged WAL")
	}
}

// One failed read must not make a member wait, or ask for a rejoin.
func TestTransientReadErrorNeedsNoPeers(t *testing.T) {
	own := committed(foundedLog(7))
	stored, host := own.store(t, 1), newRepairHost(t, nil)
	for n, failed := 1, true; failed; n++ {
		fs, fail := stored.Clone(), disk.FailOn(disk.OpRead, ".wal", n, 1, disk.ErrIO)
		failed = false
		fs.SetInjector(func(op disk.Op) disk.Fault {
			fault := fail(op)
			failed = failed || fault.Err != nil
			return fault
		})
		started, err := host.start(fs)
		if err != nil {
			t.Fatalf("read %d fails: %v", n, err)
		}
		if err := started.Replica.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// The member's identity is in the superblock, so a second attempt must begin there.
func TestTransientSuperblockErrorKeepsIdentity(t *testing.T) {
	stored := committed(foundedLog(7)).store(t, 1)
	for failures := 1; failures <= 16; failures++ {
		fs := stored.Clone()
		fs.SetInjector(disk.FailOn(disk.OpRead, "super", 1, failures, disk.ErrIO))
		cfg := repairConfig(fs, 1)
		cfg.Cluster++ // the flags describe only the first start
		started, err := Start(newRepairHost(t, nil), Settings{URLs: []string{"http://n1"}, Others: []string{"http://n2"}}, cfg)
		if err != nil {
			t.Fatalf("%d reads fail: %v", failures, err)
		}
		if err := started.Replica.Close(); err != nil || started.Config.Cluster != repairConfig(fs, 1).Cluster {
			t.Errorf("%d reads fail: cluster ID %x, error %v", failures, started.Config.Cluster, err)
		}
	}
}

// A superseded sole voter must not serve, however many reads of its superblock fail.
func TestSuperblockErrorKeepsSupersededMemberStopped(t *testing.T) {
	stored := committed(foundedLog(7)).store(t, 1)
	id, err := wal.Identify(stored, repairConfig(stored, 1).Dir)
	if err != nil {
		t.Fatal(err)
	}
	note := superseded{Incarnation: raft.Incarnation(id.Incarnation)}
	if err := SaveNote(stored, path.Join(repairConfig(stored, 1).Dir, supersededFile), note); err != nil {
		t.Fatal(err)
	}
	for failures := 1; failures <= 16; failures++ {
		for _, cluster := range []uint64{id.Cluster, id.Cluster + 1} { // the flags may give another ID than the disk
			fs := stored.Clone()
			fs.SetInjector(disk.FailOn(disk.OpRead, "super", 1, failures, disk.ErrIO))
			cfg := repairConfig(fs, 1)
			cfg.Cluster = cluster
			if _, err := Start(newRepairHost(t, nil), Settings{URLs: []string{"http://n1"}}, cfg); err == nil {
				t.Errorf("the member starts after %d failed reads, with the flags of cluster %x", failures, cluster)
			}
		}
	}
}

// Release 0.10 left this note on an intact disk whose peers had reverted disks.
func TestNoteOfRevertedPeersIsDropped(t *testing.T) {
	fs, name := committed(foundedLog(7)).store(t, 1), "/data/"+readmissionFile
	note := map[string]any{"peers_reverted": true, "committed": raft.EntryID{Term: 2, Index: 21}}
	if err := SaveNote(fs, name, note); err != nil {
		t.Fatal(err)
	}
	started, err := newRepairHost(t, nil).start(fs)
	if err != nil {
		t.Fatal(err)
	}
	if err := started.Replica.Close(); err != nil || !started.HadData || fileContent(fs, name) != nil {
		t.Errorf("kept its data: %t, note %q, error %v", started.HadData, fileContent(fs, name), err)
	}
}
