package recovery

import (
	"errors"
	"path"

	"github.com/holdfast-db/holdfast/internal/disk"
)

// StartOver is like [Replace], but also discards the notes about the member's earlier starts. If no data is
// prepared, the next start behaves as in a new directory: the member may bootstrap a cluster instead of waiting
// for readmission.
func StartOver(fs disk.FS, dirs ...string) (old []string, err error) {
	for _, name := range []string{forcedFile, divergenceFile} {
		err = errors.Join(err, dropNote(fs, path.Join(dirs[0], name)))
	}
	if err != nil {
		return nil, err
	}
	return replacement{}.begin(fs, dirs)
}

// DropNote durably removes a note, if the note exists.
func DropNote(fs disk.FS, name string) error { return dropNote(fs, name) }

// ErrDamagedNote is wrapped by LoadNote's error about a note that can't be parsed.
var ErrDamagedNote = errDamagedNote
