package disktest

import (
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/disk/failcall"
)

// FailEach runs an operation on copies of a disk: first without a fault, and then once for each of the operation's calls
// of the disk, with an I/O error in that call. Package failcall has the rule that the operation must follow.
func FailEach(t *testing.T, start *disk.Mem, operation func(disk.FS) (result any, err error)) {
	t.Helper()
	trial, err := failcall.New(start, func(fs *failcall.Disk) (any, error) { return operation(fs) })
	if err != nil || len(trial.Calls) == 0 {
		t.Fatalf("without a fault: %d calls of the disk, error %v", len(trial.Calls), err)
	}
	for i := range trial.Calls {
		if _, violation := trial.Fail(i); violation != nil {
			t.Error(violation)
		}
	}
}
