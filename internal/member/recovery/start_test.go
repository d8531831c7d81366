package recovery

import (
	"errors"
	"path"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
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
	fs := committed(foundedLog(7)).store(t, 1)
	fs.SetInjector(disk.FailOn(disk.OpRead, "super", 1, 12, disk.ErrIO)) // LastKnown, Identify and Open
	cfg := repairConfig(fs, 1)
	cfg.Cluster++ // the flags describe only the first start
	started, err := Start(newRepairHost(t, nil), Settings{URLs: []string{"http://n1"}, Others: []string{"http://n2"}}, cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer started.Replica.Close()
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
		fs := stored.Clone()
		fs.SetInjector(disk.FailOn(disk.OpRead, "super", 1, failures, disk.ErrIO))
		if _, err := newRepairHost(t, nil).start(fs); err == nil {
			t.Errorf("the member starts after %d failed reads", failures)
		}
	}
}
