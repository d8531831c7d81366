package host

import (
	"io"

	"github.com/holdfast-db/holdfast/internal/disk"
)

// guardedFS refuses every change to the disk once the process was killed.
type guardedFS struct {
	disk.FS
	killed *bool
}

type guardedFile struct {
	disk.File
	killed *bool
}

func (g guardedFS) Create(name string) (disk.File, error) { return g.open(g.FS.Create, name) }
func (g guardedFS) Open(name string) (disk.File, error)   { return g.open(g.FS.Open, name) }

func (g guardedFS) open(open func(string) (disk.File, error), name string) (disk.File, error) {
	if *g.killed {
		return nil, disk.ErrStopped
	}
	f, err := open(name)
	if err != nil {
		return nil, err
	}
	return guardedFile{f, g.killed}, nil
}

func (g guardedFS) Rename(from, to string) error {
	if *g.killed {
		return disk.ErrStopped
	}
	return g.FS.Rename(from, to)
}

func (g guardedFS) Remove(name string) error {
	if *g.killed {
		return disk.ErrStopped
	}
	return g.FS.Remove(name)
}

func (g guardedFS) MkdirAll(dir string) error {
	if *g.killed {
		return disk.ErrStopped
	}
	return g.FS.MkdirAll(dir)
}

func (g guardedFS) SyncDir(dir string) error {
	if *g.killed {
		return disk.ErrStopped
	}
	return g.FS.SyncDir(dir)
}

func (g guardedFS) Lock(name string) (io.Closer, error) {
	if *g.killed {
		return nil, disk.ErrStopped
	}
	return g.FS.Lock(name)
}

func (g guardedFile) WriteAt(p []byte, offset int64) (int, error) {
	if *g.killed {
		return 0, disk.ErrStopped
	}
	return g.File.WriteAt(p, offset)
}

func (g guardedFile) Truncate(size int64) error {
	if *g.killed {
		return disk.ErrStopped
	}
	return g.File.Truncate(size)
}

func (g guardedFile) Allocate(size int64) error {
	if *g.killed {
		return disk.ErrStopped
	}
	return g.File.Allocate(size)
}

func (g guardedFile) SyncData() error {
	if *g.killed {
		return disk.ErrStopped
	}
	return g.File.SyncData()
}
