package recovery

import (
	"errors"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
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
