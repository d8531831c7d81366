// Package asidedir moves files that may hold unique data into the numbered directories of a member's data directory.
// Only an operator deletes those directories (package setaside).
package asidedir

import (
	"errors"
	"fmt"
	iofs "io/fs"
	"path"
	"strconv"

	"github.com/holdfast-db/holdfast/vfs"
)

// Name is the subdirectory that receives a member's old data, in a new numbered directory each time.
const Name = "set-aside"

// NextNumber returns a number greater than that of every numbered subdirectory of folder, in any of dirs. The
// existing numbers may have gaps, because an operator may have deleted some subdirectories.
func NextNumber(fs vfs.FS, folder string, dirs []string) (int, error) {
	last := 0
	for _, dir := range dirs {
		names, err := fs.List(path.Join(dir, folder))
		if err != nil && !errors.Is(err, vfs.ErrNotExist) {
			return 0, err
		}
		for _, name := range names {
			if n, err := strconv.Atoi(name); err == nil {
				last = max(last, n)
			}
		}
	}
	return last + 1, nil
}

// ErrNotMoved means that a move has failed without a failed sync, so the move may be tried again.
var ErrNotMoved = errors.New("the file was not moved")

// Move durably moves the file with the given name from one directory to another, which it creates if necessary.
func Move(fs vfs.FS, name, from, to string) error {
	err := fs.MkdirAll(to)
	if err != nil && !errors.Is(err, iofs.ErrPermission) {
		return err // MkdirAll also syncs
	}
	if err == nil {
		err = fs.Rename(path.Join(from, name), path.Join(to, name))
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrNotMoved, err)
	}
	if err := fs.SyncDir(to); err != nil {
		return err
	}
	return fs.SyncDir(from)
}
