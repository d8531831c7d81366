// Package specimen has a mutant of each kind, and code that yields no mutant.
package specimen

import (
	"errors"

	"github.com/holdfast-db/holdfast/vfs"
)

func save(fs vfs.FS, name string) error {
	_ = fs.Remove(name + ".tmp")
	f, err := fs.Create(name)
	if err != nil {
		return err
	}
	return errors.Join(f.SyncData(), f.Close(), fs.SyncDir("."))
}

func count(limit int) (n int) {
	if limit < 0 {
		panic("an assertion")
	}
	for ; ; n++ {
		if n >= limit || n < 0 {
			return n
		}
	}
}
