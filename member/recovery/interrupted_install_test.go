package recovery

import (
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
)

// A repair renames a peer's snapshot into place, and the directory's sync fails. Later starts may meet the same error.
// Once a start succeeds, a power loss must not take that snapshot away.
func TestStartAfterInterruptedInstallSurvivesPowerLoss(t *testing.T) {
	peer := committed(foundedLog(7))
	peer.snapshots = []raft.Index{8}
	own := peer
	own.start = 8
	own.badSnapshots = peer.snapshots
	interrupted := 0
	for n := 1; n <= 8; n++ {
		fs := own.store(t, 1)
		fs.SetInjector(disk.FailOn(disk.OpSyncDir, "/data/snap", n, 1, disk.ErrIO))
		host := newRepairHost(t, []storedMember{peer, peer})
		if _, err := host.start(fs); err == nil {
			continue
		}
		interrupted++
		fs.Kill()
		fs.SetInjector(disk.FailOn(disk.OpSyncDir, "/data/snap", 1, 1, disk.ErrIO))
		_, err := host.start(fs)
		if err != nil {
			fs.Kill()
			_, err = host.start(fs)
		}
		if err != nil {
			t.Fatal(err)
		}
		if _, err := replica.Open(repairConfig(fs.Crash(nil, disk.CrashOptions{DropAll: true}), 1)); err != nil {
			t.Errorf("sync %d fails: after a start and a power loss: %v", n, err)
		}
	}
	if interrupted == 0 {
		t.Error("no failed sync has interrupted the repair")
	}
}

// A member that has written its snapshots itself starts although their directory can't be synced.
func TestFailedSyncOfOwnSnapshotsPreventsNoStart(t *testing.T) {
	own := committed(foundedLog(7))
	own.start = 8
	own.snapshots = []raft.Index{8}
	for _, failure := range []error{disk.ErrIO, disk.ErrNoSpace} {
		fs := own.store(t, 1)
		fs.SetInjector(disk.FailOn(disk.OpSyncDir, "/data/snap", 1, disk.Times, failure))
		r, err := replica.Open(repairConfig(fs, 1))
		if err != nil {
			t.Fatalf("%v: %v", failure, err)
		}
		if first := r.Recovered().First; first <= 1 {
			t.Errorf("the WAL starts at entry %d, and doesn't depend on the snapshot", first)
		}
	}
}
