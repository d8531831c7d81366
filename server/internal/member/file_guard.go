package member

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/server/internal/datadir"
	"github.com/holdfast-db/holdfast/server/replica"
)

// fileGuard is a disk.FS that detects when another process removes or replaces files that the member needs for
// its next start. Writes to an unlinked file succeed, so no I/O error reveals such a loss.
//
// The guard tracks every file that the member opens, and follows the member's own renames and removals. After a
// loss, the guard refuses to open, create, rename or remove files, because the directory may now hold another
// member's data. The zero fileGuard tracks nothing and never reports a loss.
type fileGuard struct {
	disk.FS
	dirs           []string
	newestSnapshot func() string // returns the newest snapshot's base name

	mu       sync.Mutex
	files    map[string]os.FileInfo
	changing map[string]int // names that the member is creating, renaming or removing
	marker   string         // path of the marker file, if watched (see watchMarker)
	loss     error          // permanent once set
}

func newFileGuard(fs disk.FS, newestSnapshot func() string, dirs ...string) *fileGuard {
	dirs = slices.DeleteFunc(dirs, func(dir string) bool { // a directory that never existed cannot be lost
		_, err := os.Stat(dir)
		return err != nil
	})
	return &fileGuard{FS: fs, dirs: dirs, newestSnapshot: newestSnapshot, files: map[string]os.FileInfo{}, changing: map[string]int{}}
}

// check returns an error that names the lost path, or nil.
func (g *fileGuard) check() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.loss == nil {
		g.loss = g.findLoss()
	}
	return g.loss
}

// findLoss returns an error if a required directory or file is gone. It compares inodes only for the WAL's
// files, which stay open, because some file systems renumber the inodes of closed files. It ignores spare
// segments and older snapshots, which the next start doesn't need.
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
	if _, err := os.Stat(g.marker); g.marker != "" && isGone(err) {
		return fmt.Errorf("%s was removed", g.marker)
	}
	return nil
}

// watchMarker also guards the marker file in the data directory's "member" folder (see package datadir), if the
// next start would interpret a missing marker as a request to reset the member. That start would set aside
// every write that the member has acknowledged.
func (g *fileGuard) watchMarker(d datadir.Dirs) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if d.FS = g.FS; d.FS == nil {
		return
	}
	if _, err := os.Stat(d.Record()); err == nil && !d.MarkedUnused() {
		g.marker = d.Marker()
	}
}

// isGone reports whether err shows that a path doesn't exist. Other errors, such as a denied permission, are
// inconclusive.
func isGone(err error) bool {
	return errors.Is(err, os.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
}

// inUse reports whether folder holds the member's current data. It is false for folders such as set-aside,
// which an operator may delete at any time.
func (g *fileGuard) inUse(folder string) bool {
	return slices.ContainsFunc(g.dirs, func(dir string) bool {
		return folder == filepath.Clean(dir) || folder == filepath.Join(dir, replica.SnapshotDir)
	})
}

// track starts watching a file. g.mu must be held.
func (g *fileGuard) track(name string) {
	if g.files[name] != nil || g.changing[name] > 0 || !g.inUse(filepath.Dir(name)) {
		return
	}
	if info, err := os.Stat(name); err == nil {
		g.files[name] = info
	}
}

// change runs an operation that creates, renames or removes the named files, and updates the tracked files.
// g.mu is released during the operation, because a removal can be slow.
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
		return nil, err // the caller may be about to overwrite a spare segment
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
