package datadir

import (
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/server/offline/setaside"
	"github.com/holdfast-db/holdfast/wal"
)

// Names in the folder. They are part of the stored format.
const (
	markerName = "holdfast.json"
	etcdGuard  = ".touch" // etcd writes this file to test that it may write to the folder
	// LockFile is the file that wal.Lock creates. Nothing ever writes to the file.
	LockFile = "LOCK"
)

// markerText is for the operator who follows an older release's error to the marker.
const markerText = "The parent directory holds Holdfast's data, which needs release 0.11 or later. " +
	"Don't remove that directory, or this file's directory."

// Place is a pair of directories that hold a member's data. The directories may be the same.
type Place struct {
	Files string // has the snapshots, the notes and set-aside data
	WAL   string
}

// List returns the distinct directories, as package recovery takes them.
func (p Place) List() []string { return slices.Compact([]string{p.Files, p.WAL}) }

// Dirs are a member's directories. Like all names for a disk.FS, they are joined with slashes.
type Dirs struct {
	FS   disk.FS
	Data string // --data-dir
	// Folder is the location of a running member's data, and Older is the location in the older layout.
	Folder, Older Place
}

// At returns the directories for --data-dir and --wal-dir. A walDir that is "" or the data directory means no flag.
// The data directory may also be the folder itself, or set-aside data.
func At(fs disk.FS, dataDir, walDir string) Dirs {
	data := filepath.Clean(dataDir)
	d := Dirs{FS: fs, Data: data, Older: Place{data, data}}
	d.Folder.Files = path.Join(data, "member")
	root, aside := setaside.Split(absolute(data))
	if inFolder := path.Join(root, "member", aside); aside != "" && !d.isDir(data) && d.isDir(inFolder) {
		return At(fs, inFolder, walDir) // DIR/NAME, with the name that `holdfast set-aside list DIR` shows
	}
	rolledBack := filepath.Base(data) == "member" && sameDir(walDir, recovery.DefaultWAL(data)) // release 0.10 may have created the data
	if aside != "" || rolledBack || d.isDir(path.Join(data, markerName)) {
		d.Folder.Files = data
	}
	d.Folder.WAL = d.defaultWAL()
	switch part := recovery.DefaultWAL(root) + "/" + aside; {
	case walDir != "" && sameDir(walDir, d.Folder.WAL):
		d.Older.WAL = d.Folder.WAL
	case walDir != "" && !sameDir(walDir, data):
		d.Folder.WAL = filepath.Clean(walDir)
		d.Older.WAL = d.Folder.WAL
	case aside != "" && d.HasWAL(part):
		d.Folder.WAL = part
	case aside != "":
		d.Folder.WAL = data
	case d.has(data, replica.SnapshotDir) && !d.HasWAL(data) && d.HasWAL(d.Folder.WAL) && !d.isDir(d.Marker()):
		d.Older.WAL = d.Folder.WAL // the operator has dropped --wal-dir=DIR/member/wal, which has become the default
	}
	return d
}

func absolute(name string) string {
	if full, err := filepath.Abs(name); err == nil {
		return full
	}
	return name
}

func sameDir(a, b string) bool {
	first, _ := os.Stat(a) // SameFile is false after an error
	second, _ := os.Stat(b)
	return absolute(a) == absolute(b) || os.SameFile(first, second)
}

func (d Dirs) in(name string) string { return path.Join(d.Folder.Files, name) }

func (d Dirs) defaultWAL() string { return recovery.DefaultWAL(d.Folder.Files) }

// Marker returns the path that is a directory in the present layout, and a file in the older layout.
func (d Dirs) Marker() string { return d.in(markerName) }

func (d Dirs) isDir(name string) bool {
	_, err := d.FS.List(name)
	return err == nil
}

func (d Dirs) has(dir, name string) bool {
	names, _ := d.FS.List(dir) // the directory may be missing
	return slices.Contains(names, name)
}

// isFree reports whether nothing has the path. A link to a volume that is not mounted isn't free.
func (d Dirs) isFree(name string) bool {
	return !d.isDir(name) && !d.has(filepath.Dir(name), filepath.Base(name))
}

// HasWAL is also true for an unreadable WAL, which recovery reports or repairs.
func (d Dirs) HasWAL(dir string) bool {
	found, err := wal.Exists(d.FS, dir)
	return found || err != nil && d.isDir(dir)
}

// HasSnapshots reports whether a directory's subdirectory "snap" has a snapshot.
func HasSnapshots(fs disk.FS, dir string) bool {
	names, _ := fs.List(path.Join(dir, replica.SnapshotDir)) // the directory may be missing
	return slices.ContainsFunc(names, func(name string) bool { return path.Ext(name) == ".snap" })
}

// ErrMoving means that a part of the data is in each layout.
var ErrMoving = errors.New("start the member, which completes the move")

// Find returns the location of the data, or the location at which a command must create data. After ErrMoving, the
// place is the folder.
func (d Dirs) Find() (Place, error) {
	if d.has(d.Folder.Files, moveNote) {
		return d.Folder, fmt.Errorf("a start has not finished moving the data to %s: %w", d.Folder.Files, ErrMoving)
	}
	if d.isOlder() || !d.ownsFolder() && d.hasDatabase() {
		return d.Older, nil
	}
	return d.Folder, nil
}

// ownsFolder reports whether the folder has the present layout, even if the marker was deleted.
func (d Dirs) ownsFolder() bool { return d.isDir(d.Marker()) || d.hasDefaultWAL() }

// SharesFolder reports whether the folder has data of Holdfast's, so that the folder must not be moved with etcd's files.
func (d Dirs) SharesFolder() bool {
	inside, err := filepath.Rel(absolute(d.Folder.Files), absolute(d.Folder.WAL))
	return d.ownsFolder() || err == nil && filepath.IsLocal(inside) && d.HasWAL(d.Folder.WAL)
}

// hasDefaultWAL is false for the WAL of an older layout with --wal-dir=DIR/member/wal.
func (d Dirs) hasDefaultWAL() bool { return d.Older.WAL != d.defaultWAL() && d.HasWAL(d.defaultWAL()) }

// Mark creates the folder's directories, so that other programs refuse the folder. The folder must not be etcd's.
func (d Dirs) Mark() error {
	if !d.isDir(d.Marker()) {
		if err := recovery.DropNote(d.FS, d.Marker()); err != nil {
			return err
		}
	}
	for _, dir := range d.markDirs() {
		if err := d.FS.MkdirAll(dir); err != nil {
			return err
		}
	}
	if d.has(d.Marker(), "README") {
		return nil
	}
	return recovery.SaveNote(d.FS, path.Join(d.Marker(), "README"), markerText)
}

// markDirs returns the directories that Mark creates. Scripts take a missing member/wal for a lost disk, so that
// directory exists even with --wal-dir.
func (d Dirs) markDirs() []string {
	dirs := []string{d.Marker(), d.in(etcdGuard), d.defaultWAL()}
	if d.Folder.WAL != d.Folder.Files {
		dirs = append(dirs, d.in(LockFile))
	}
	return dirs
}

// Undo returns a function that removes the directories and locks that were created since the call, unless there is
// data by then. After a failed first start or import, scripts and etcdutl thus find the data directory as it was.
func (d Dirs) Undo() func() {
	created := slices.Concat([]string{d.Data, d.Folder.Files, d.Folder.WAL}, d.markDirs(),
		[]string{path.Join(d.Marker(), "README"), path.Join(d.Folder.WAL, LockFile)})
	created = slices.DeleteFunc(created, func(name string) bool { return !d.isFree(name) })
	return func() {
		names, _ := d.FS.List(d.Folder.Files) // nothing can be removed from an unreadable directory
		isData := func(name string) bool {
			return !slices.Contains([]string{markerName, etcdGuard, "wal", LockFile, "lost+found"}, name)
		}
		if slices.ContainsFunc(names, isData) || d.HasWAL(d.Folder.WAL) || d.HasWAL(d.defaultWAL()) {
			return
		}
		for _, name := range slices.Backward(created) {
			_ = d.FS.Remove(name) // fails unless a directory is empty
		}
	}
}
