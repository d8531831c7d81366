package recovery

import (
	"errors"
	"path"

	"github.com/holdfast-db/holdfast/internal/disk"
)

// StartOver is like [Replace], but also forgets what earlier starts have recorded: the use of --force-new-cluster,
// and the count of state divergences. If the [Prepared] directories are empty, the next start behaves as in a new
// directory: the member may bootstrap a cluster instead of waiting for readmission.
func StartOver(fs disk.FS, dirs ...string) (old []string, err error) {
	for _, name := range []string{forcedFile, divergenceFile} {
		err = errors.Join(err, dropNote(fs, path.Join(dirs[0], name)))
	}
	if err != nil {
		return nil, err
	}
	return replacement{}.begin(fs, dirs)
}

// DropNote durably removes a file that [SaveNote] has written. A missing file is not an error.
func DropNote(fs disk.FS, name string) error { return dropNote(fs, name) }

// ErrDamagedNote is wrapped by the error that [LoadNote] returns for a file that can't be parsed.
var ErrDamagedNote = errDamagedNote
