package recovery

import (
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
)

// Each kind of extra file is listed with its own explanation. The member's current data is not listed.
func TestExtraFilesAreListedAndExplained(t *testing.T) {
	for name, explanation := range map[string]string{
		"set-aside/1":       "old data",
		"before-recovery/1": "data from before a reset",
		"etcd-member":       "before the import",
		"recovery.new":      "incomplete data",
		"recovery.json":     "completes the replacement",
		"readmission.json":  "waiting to rejoin",
		"forced.json":       "--force-new-cluster",
		"superseded.json":   "a different history",
		"wrong-state.json":  "diverged",
		"backup-1.tmp":      "interrupted backup",
		"import-1.tmp":      "or import",
	} {
		fs := disk.NewMem()
		writeFiles(t, fs, "/data", "{}", name, "super", "0000000000000001.wal", "start-1.json", KeyFile)
		list, err := ListExtraFiles(fs, "/data")
		if err != nil || len(list) != 1 || list[0].Path != "/data/"+name || !strings.Contains(list[0].What, explanation) {
			t.Errorf("%s: listed %+v with the error %v, want only that file and %q", name, list, err, explanation)
		}
	}
}
