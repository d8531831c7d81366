package recovery

import (
	"testing"

	"github.com/holdfast-db/holdfast/wal"
)

// The superblock stores the disk's ID. Without the superblock, the disk is still the one that its configuration lists.
func TestDiskWithoutSuperblockKeepsItsID(t *testing.T) {
	fs := committed(foundedLog(7)).store(t, 1)
	id, err := wal.Identify(fs, "/data")
	if err != nil {
		t.Fatal(err)
	}
	if err := fs.Delete("/data/super"); err != nil {
		t.Fatal(err)
	}
	log, err := newStarter(newRepairHost(t, nil), Settings{}, repairConfig(fs, 1)).openDamaged(wal.ErrHardStateLost)
	if err != nil {
		t.Fatal(err)
	}
	defer log.close()
	if got, want := log.history.Disk, (Disk{1, id.Incarnation}); got != want || log.history.newcomer() {
		t.Errorf("the disk is %+v, want %+v; it counts as new: %t", got, want, log.history.newcomer())
	}
}
