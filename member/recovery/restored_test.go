package recovery

import (
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
)

// restoredDisk returns the disk of one of three members that was restored from a backup.
func restoredDisk(t *testing.T, id raft.NodeID, revisionFloor uint64) *disk.Mem {
	t.Helper()
	backup, err := replica.Salvage(committed(foundedLog(7)).store(t, id), "/data", "/data")
	if err != nil {
		t.Fatal(err)
	}
	fs := disk.NewMem()
	cfg := repairConfig(fs, id)
	cfg.Initial = unboundConfig(raft.Lineage{Origin: raft.Restored, RevisionFloor: revisionFloor})
	if err := replica.Restore(cfg, backup.Content()); err != nil {
		t.Fatal(err)
	}
	return fs
}

// Each member is restored at its own time, and so has its own floor. The first leader must continue at the highest floor,
// or revisions could repeat.
func TestRestoredMembersExchangeRevisionFloors(t *testing.T) {
	m, self := runningOn(t, restoredDisk(t, 1, 100), 1)
	peer, peerSelf := runningOn(t, restoredDisk(t, 2, 5000), 2)
	refusal, ev := m.CheckPeer(self, peer.Hello(peerSelf))
	if got := ev.(replica.PeerReportEvent).Report.RevisionFloor; refusal != nil || got != 5000 {
		t.Errorf("refusal %v, reported floor %d, want 5000", refusal, got)
	}
}

// A member whose cluster expects another disk rejoins, unless the rejoin would undo a restore.
func TestOnlyARestoreSeparatesAMemberFromItsCluster(t *testing.T) {
	_, restored := runningOn(t, restoredDisk(t, 1, 100), 1)
	_, compacted := runningOn(t, committed(foundedLog(7)).compactedTo(8).store(t, 1), 1)
	for _, c := range []struct {
		name   string
		own    Self
		listed raft.Incarnation // the member's disk in the peer's configuration
		want   Relation
	}{
		{"a restored disk, and the peer lists the disk from before the restore", restored, 99, Foreign},
		{"a restored disk that the peer already lists", restored, restored.Raft.Incarnation, Same},
		{"an old copy of a compacted disk, and the peer lists the disk of a later rejoin", compacted, 99, Same},
	} {
		own := HistoryOf(&c.own.Raft)
		peer := &History{Disk: Disk{2, 12}, Lineage: 7, Established: true, Commit: own.Commit, Stamps: own.Stamps, Bound: []Disk{{1, c.listed}, {2, 12}}}
		if got := Relate(own, peer); got != c.want {
			t.Errorf("%s: relation %d, want %d", c.name, got, c.want)
		}
	}
}
