package replica

import (
	"errors"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/snapshot"
)

// A start that can't read the newest snapshot goes on from the one before it, and says why.
func TestDamagedSnapshotIsPassedOver(t *testing.T) {
	for name, tt := range map[string]struct {
		at   func(size int64) int64 // of the damage
		says string
	}{
		"trailer": {func(size int64) int64 { return size - 4 }, "footer"},
		"content": {func(size int64) int64 { return size / 2 }, "block"},
	} {
		t.Run(name, func(t *testing.T) {
			m := lonely(t, 0)
			snapshots := m.snapshots()
			m.crash()
			file := "/data/snap/" + snapshot.FileName(snapshots[1].Last)
			f, err := m.fs.Open(file)
			if err == nil {
				_, err = f.WriteAt([]byte{1, 2, 3, 4}, tt.at(snapshots[1].Size))
			}
			if err != nil {
				t.Fatal(err)
			}
			m.start()
			if why := errors.Join(m.r.DamagedSnapshots()...); why == nil || !strings.Contains(why.Error(), file) || !strings.Contains(why.Error(), tt.says) {
				t.Errorf("passed over: %v", why)
			}
			if got := m.r.Core.Snapshot(); got != snapshots[0].Last {
				t.Errorf("it started from %v, want %v", got, snapshots[0].Last)
			}
		})
	}
}
