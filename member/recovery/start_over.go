package recovery

import (
	"errors"

	"github.com/holdfast-db/holdfast/internal/disk"
)

// StartOver is like [Replace], but also forgets what earlier starts have recorded: the use of --force-new-cluster,
// and the count of state divergences. If the [Prepared] directories are empty, the next start behaves as in a new
// directory: the member may bootstrap a cluster instead of waiting for readmission.
func StartOver(fs disk.FS, dirs ...string) (old []string, err error) {
	if err := errors.Join(ForgetForce(fs, dirs[0]), ResetDivergenceCount(fs, dirs[0])); err != nil {
		return nil, err
	}
	return replacement{}.begin(fs, dirs)
}
