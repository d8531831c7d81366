package driver

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/replica"
)

// fileGuard is a disk.FS that detects when another process removes or replaces files that the member needs for
// its next start. Writes to an unlinked file succeed, so no I/O error reveals such a loss.
//
// The guard tracks the files that the member opens in its data, WAL and snapshot directories, and follows the
// member's own renames and removals. After a loss, the guard refuses to open, create, rename or remove files, because
// the directory may now hold another member's data. The zero fileGuard tracks nothing and never reports a loss.
type fileGuard struct {
	disk.FS
	dirs           []string
	newestSnapshot func() string // returns the newest snapshot's base name

	mu       sync.Mutex
	files    map[string]os.FileInfo
	changing map[string]int // names that the member is creating, renaming or removing
	loss     error          // describes the lost file or directory; never cleared once set
}

func newFileGuard(fs disk.FS, newestSnapshot func() string, dirs ...string) *fileGuard {
	dirs = slices.DeleteFunc(dirs, func(dir string) bool { // a directory that never existed cannot be lost
		_, err := os.Stat(dir)
		return err != nil
	})
	return &fileGuard{FS: fs, dirs: dirs, newestSnapshot: newestSnapshot, files: map[string]os.FileInfo{}, changing: map[string]int{}}
}

// check returns an error that names a removed or replaced file or directory that the member needs, or nil if there
// is none. Once check has returned an error, it always returns that error.
func (g *fileGuard) check() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.loss == nil {
		g.loss = g.findLoss()
	}
	return g.loss
}

// findLoss returns an error if a directory or file that the next start needs is gone: the data directories, the
// WAL's files or the newest snapshot. Preallocated WAL segments and older snapshots
// are not needed. findLoss also detects a replaced file by comparing inodes, but only for the WAL's files, which
// stay open; some file systems renumber the inodes of closed files.
func (g *fileGuard) findLoss() error {
	for _, dir := range g.dirs {
		if _, err := os.Stat(dir); isGone(err) {
			return fmt.Errorf("%s was removed", dir)
		}
	}
	for name, known := range g.files {
		inWAL := filepath.Base(name) == "super" || filepath.Ext(name) == ".wal"
		if !inWAL && filepath.Base(name) != g.newestSnapshot() {
			continue
		}
		switch now, err := os.Stat(name); {
		case isGone(err):
			return fmt.Errorf("%s was removed", name)
		case err == nil && inWAL && !os.SameFile(known, now):
			return fmt.Errorf("%s was replaced", name)
		}
	}
	return nil
}

// isGone reports whether err shows that a path doesn't exist. Other errors, such as a denied permission, are
// inconclusive.
func isGone(err error) bool {
	return errors.Is(err, os.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
}

// inUse reports whether folder holds the member's current WAL or snapshots. It is false for other folders, such as
// those with old data that a recovery has set aside, which an operator may delete at any time.
func (g *fileGuard) inUse(folder string) bool {
	return slices.ContainsFunc(g.dirs, func(dir string) bool {
		return folder == filepath.Clean(dir) || folder == filepath.Join(dir, replica.SnapshotDir)
	})
}

// track adds the named file to those whose removal the guard detects. It ignores a file that the member is currently
// creating, renaming or removing, and a file outside the current WAL and snapshot folders. g.mu must be held.
func (g *fileGuard) track(name string) {
	if g.files[name] != nil || g.changing[name] > 0 || !g.inUse(filepath.Dir(name)) {
		return
	}
	if info, err := os.Stat(name); err == nil {
		g.files[name] = info
	}
}

// change runs operation, which creates, renames or removes the named files on the member's behalf. The files are
// not checked during the operation, so that the member's own change isn't mistaken for a loss. g.mu is not held
// during the operation, because a removal can be slow.
func (g *fileGuard) change(operation func() error, names ...string) error {
	if err := g.check(); err != nil {
		return err
	}
	g.mu.Lock()
	for i := range names {
		names[i] = filepath.Clean(names[i])
		g.changing[names[i]]++
		delete(g.files, names[i])
	}
	g.mu.Unlock()
	err := operation()
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, name := range names {
		if g.changing[name]--; g.changing[name] == 0 {
			delete(g.changing, name)
		}
		g.track(name)
	}
	return err
}

// Open implements disk.FS.
func (g *fileGuard) Open(name string) (disk.File, error) {
	if err := g.check(); err != nil {
		return nil, err // the directory may hold another member's files, which the caller could overwrite
	}
	file, err := g.FS.Open(name)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.track(filepath.Clean(name))
	return file, err
}

// Create implements disk.FS.
func (g *fileGuard) Create(name string) (file disk.File, err error) {
	err = g.change(func() (err error) { file, err = g.FS.Create(name); return err }, name)
	return file, err
}

// Rename implements disk.FS.
func (g *fileGuard) Rename(oldname, newname string) error {
	return g.change(func() error { return g.FS.Rename(oldname, newname) }, oldname, newname)
}

// Remove implements disk.FS.
func (g *fileGuard) Remove(name string) error {
	return g.change(func() error { return g.FS.Remove(name) }, name)
}
