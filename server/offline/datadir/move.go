package datadir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/wal"
)

// A start takes over the folder in these steps:
//
//  1. For an import, build the new data in recovery.Prepared.
//  2. Write moveNote. Until then nothing has changed. From then on, every start continues with step 3.
//  3. Move etcd's files to a subdirectory.
//  4. Move the record, and then replace the marker. From then on, older releases refuse the directory.
//  5. Move the other files of the older layout.
//  6. For a reset or an import, set the data aside, and install any new data.
//  7. Remove moveNote.
//
// Each step can be repeated after a crash.

const moveNote = "moving.json"

// move is the content of moveNote.
type move struct {
	Etcd     string `json:"etcd,omitempty"` // the subdirectory for etcd's files
	DropSeed bool   `json:"drop_seed,omitempty"`
	Reset    bool   `json:"reset,omitempty"`
	Import   bool   `json:"import,omitempty"`
	// WALInPlace is true if member/wal was in use before the move. A second WAL must not overwrite its files.
	WALInPlace bool `json:"wal_in_place,omitempty"`
}

// Moved holds the new locations of the files that the member doesn't use.
type Moved struct {
	// Etcd is a data directory for etcd, with etcd's files; "" if there were no such files.
	Etcd string
	// Renamed is etcd's folder, if only etcd's user may write to that folder.
	Renamed string
	// EtcdWAL has the segments that etcd had in the member's --wal-dir; "" if there were none.
	EtcdWAL string
	// OldData is the data that a reset or an import has set aside.
	OldData []string
}

// Locked runs f while no member can open the place, after completing an interrupted replacement of the data.
func (p Place) Locked(fs disk.FS, f func() error) error {
	lock, err := wal.Lock(fs, p.WAL)
	if err != nil {
		return err
	}
	if err = recovery.CompleteReplacement(fs, p.List()...); err == nil {
		err = f()
	}
	return errors.Join(err, lock.Close())
}

// Move brings directories in a state from Movable to EtcdOnly into state Ready. For an import, build writes the new
// data to recovery.Prepared of the folder.
func (d Dirs) Move(state State, build func() error) (moved Moved, err error) {
	if d.Folder.Files == d.Data {
		return moved, errors.New("the move was interrupted: start the member with its original --data-dir")
	}
	for _, dir := range d.otherLocks() {
		lock, err := wal.Lock(d.FS, dir)
		if err != nil {
			return moved, err
		}
		defer lock.Close()
	}
	renamed, err := d.renameClosedFolder(state)
	if err != nil {
		return moved, err
	}
	if err := errors.Join(d.FS.MkdirAll(d.Folder.Files), d.FS.MkdirAll(d.Folder.WAL)); err != nil {
		return moved, err
	}
	err = d.Folder.Locked(d.FS, func() error {
		m, err := d.begin(state, build)
		if err == nil {
			moved, err = d.complete(m)
		}
		return err
	})
	moved.Renamed = renamed
	return moved, err
}

// otherLocks returns the directories in which a running member of an older release may hold its lock. This start's
// --wal-dir may be wrong.
func (d Dirs) otherLocks() []string {
	var last record
	_, _ = recovery.LoadNote(d.FS, d.Record(), &last) // the record may be missing
	dirs := []string{d.Data}
	if filepath.IsAbs(last.WALDir) && !sameDir(last.WALDir, d.Data) {
		dirs = append(dirs, last.WALDir)
	}
	return slices.DeleteFunc(dirs, func(dir string) bool { return sameDir(dir, d.Folder.WAL) || !d.has(dir, LockFile) })
}

// renameClosedFolder moves a folder of etcd's to which only etcd's user may write, and returns the folder's new path or "".
func (d Dirs) renameClosedFolder(state State) (string, error) {
	if state != Movable || d.SharesFolder() || !d.hasDatabase() {
		return "", nil
	}
	probe, err := d.FS.Create(d.in(moveNote + ".tmp")) // recovery.SaveNote replaces the file
	if err == nil {
		return "", probe.Close()
	}
	if !errors.Is(err, fs.ErrPermission) {
		return "", nil
	}
	// A rename to another directory would need the permission to write to the folder.
	to := d.FreeName(d.Data, "etcd-member-")
	if err := d.FS.Rename(d.Folder.Files, to); err != nil {
		return "", err
	}
	return to, d.FS.SyncDir(d.Data)
}

// FreeName returns an unused path in dir, which ends with the prefix and a number.
func (d Dirs) FreeName(dir, prefix string) string {
	for n := 1; ; n++ {
		if name := prefix + strconv.Itoa(n); !d.has(dir, name) {
			return path.Join(dir, name)
		}
	}
}

// begin performs steps 1 and 2, unless an earlier start has.
func (d Dirs) begin(state State, build func() error) (m move, err error) {
	if found, err := recovery.LoadNote(d.FS, d.in(moveNote), &m); err != nil || found {
		return m, err
	}
	if now, err := d.Examine(); err != nil || now != state {
		return m, errors.Join(err, fmt.Errorf("another process has changed %s: start the member again", d.Data))
	}
	m = move{Reset: state == Removed, Import: build != nil, WALInPlace: d.usedDefaultWAL()}
	if !d.ownsFolder() {
		n, err := d.loadOlderNotes()
		if err != nil {
			return m, err
		}
		m.DropSeed = n.marker.Seed != nil // the data has the seed's content
		if d.hasDatabase() || HasSnapshots(d.FS, d.Folder.Files) || len(etcdSegments(d.defaultWAL())) > 0 {
			m.Etcd = path.Base(d.FreeName(d.Folder.Files, "etcd-"))
		}
	}
	if err := recovery.DropPrepared(d.FS, slices.Concat(d.Older.List(), d.Folder.List())...); err != nil {
		return m, err
	}
	if m.Import {
		if err := build(); err != nil {
			return m, errors.Join(err, recovery.DropPrepared(d.FS, d.Folder.List()...)) // the disk may be full
		}
	}
	return m, recovery.SaveNote(d.FS, d.in(moveNote), m)
}

// usedDefaultWAL reports whether member/wal has a WAL, or set-aside WALs.
func (d Dirs) usedDefaultWAL() bool {
	names, _ := d.FS.List(d.defaultWAL()) // the directory may be missing
	return d.HasWAL(d.defaultWAL()) || slices.ContainsFunc(names, isOlderDir)
}

// complete performs steps 3 to 7.
func (d Dirs) complete(m move) (moved Moved, err error) {
	// A killed start may have left the note unsynced.
	if err := errors.Join(d.FS.SyncDir(d.Folder.Files), d.FS.MkdirAll(d.in(etcdGuard))); err != nil {
		return moved, err
	}
	if m.Etcd != "" {
		if moved, err = d.keepEtcdFiles(d.in(m.Etcd)); err != nil {
			return moved, err
		}
	}
	// An older release takes a record without a marker for a reset.
	if err := d.moveFiles(d.Data, d.Folder.Files, func(name string) bool { return name == recordName }); err != nil {
		return moved, err
	}
	if err := d.Mark(); err != nil {
		return moved, err
	}
	walHome := d.defaultWAL()
	if m.WALInPlace {
		walHome = d.Folder.Files
	}
	if err := d.moveTree("", walHome); err != nil {
		return moved, err
	}
	prepared := m.Import && HasSnapshots(d.FS, recovery.Prepared(d.Folder.Files))
	if prepared && !d.HasWAL(recovery.Prepared(d.Folder.WAL)) {
		return moved, fmt.Errorf("the interrupted import has its WAL elsewhere than in %s: start the member with the --wal-dir of its previous start", d.Folder.WAL)
	}
	if m.Reset || prepared {
		if moved.OldData, err = recovery.StartOver(d.FS, d.Folder.List()...); err != nil {
			return moved, err
		}
	}
	moved.OldData = slices.DeleteFunc(moved.OldData, func(dir string) bool { return !d.isDir(dir) })
	if m.DropSeed {
		err = recovery.DropNote(d.FS, d.Seed())
	}
	if err := errors.Join(err, recovery.DropNote(d.FS, path.Join(d.Data, LockFile))); err != nil {
		return moved, err
	}
	return moved, recovery.DropNote(d.FS, d.in(moveNote))
}

// keepEtcdFiles makes dir a data directory for etcd. The folder itself can't move, because it may be a mount point.
func (d Dirs) keepEtcdFiles(dir string) (moved Moved, err error) {
	if !d.isDir(d.Marker()) { // afterwards, the snapshots in the folder are Holdfast's
		snapshots := d.in(replica.SnapshotDir)
		if err := d.moveFiles(snapshots, path.Join(dir, "member", "snap"), func(string) bool { return true }); err != nil {
			return moved, err
		}
		_ = d.FS.Remove(snapshots) // an empty directory would be set aside
	}
	isEtcds := func(name string) bool { return segmentName().MatchString(name) || name == "0.tmp" || name == "1.tmp" }
	if err := d.moveFiles(d.defaultWAL(), path.Join(dir, "member", "wal"), isEtcds); err != nil {
		return moved, err
	}
	if err := d.moveFiles(d.Folder.WAL, path.Join(dir, "wal"), isEtcds); err != nil {
		return moved, err
	}
	if d.has(dir, "wal") {
		moved.EtcdWAL = path.Join(dir, "wal")
	}
	moved.Etcd = dir
	return moved, nil
}

// moveTree moves a directory of the older layout, which is relative to the data directory. Set-aside data is split
// like the current data, as if the member had set that data aside in the present layout.
func (d Dirs) moveTree(dir, walHome string) error {
	from := path.Join(d.Data, dir)
	isDir := func(name string) bool {
		_, notNumber := strconv.Atoi(name)
		return (isOlderDir(name) || dir != "" && notNumber == nil) && d.isDir(path.Join(from, name))
	}
	names, err := d.FS.List(from)
	if err != nil {
		return err
	}
	for _, name := range names {
		if !isDir(name) {
			continue
		}
		// An empty directory keeps its number from being used again.
		if err := d.FS.MkdirAll(d.in(path.Join(dir, name))); err != nil {
			return err
		}
		if err := d.moveTree(path.Join(dir, name), walHome); err != nil {
			return err
		}
		_ = d.FS.Remove(path.Join(from, name)) // a mount point stays
	}
	if err := d.moveFiles(from, path.Join(walHome, dir), wal.IsName); err != nil {
		return err
	}
	return d.moveFiles(from, d.in(dir), func(name string) bool {
		return isOlderNote(name) || dir != "" && !isDir(name) && name != "lost+found"
	})
}

// moveFiles durably moves the selected files between two directories. It also syncs the moves of a killed start.
func (d Dirs) moveFiles(from, to string, selected func(name string) bool) error {
	names, err := d.FS.List(from)
	if errors.Is(err, disk.ErrNotExist) {
		return nil
	}
	names = slices.DeleteFunc(names, func(name string) bool { return !selected(name) })
	if err == nil && len(names) > 0 {
		err = d.FS.MkdirAll(to)
	}
	if err != nil || !d.isDir(to) {
		return err
	}
	for _, name := range names {
		source, target := path.Join(from, name), path.Join(to, name)
		if source == d.Record() { // after a rollback, the folder is the data directory, and has no marker
			target = path.Join(to, recovery.MovedRecord)
		}
		err := d.FS.Rename(source, target)
		if platform.Is(err, syscall.EXDEV) {
			err = d.moveByCopy(source, target)
		}
		if err != nil {
			return err
		}
	}
	if err := d.FS.SyncDir(to); err != nil {
		return err
	}
	return d.FS.SyncDir(from)
}

// moveByCopy moves a file to another volume. The original stays until the copy is durable, so a start after a
// crash replaces an incomplete copy.
func (d Dirs) moveByCopy(from, to string) error {
	source, err := d.FS.Open(from)
	if err != nil {
		return err
	}
	defer source.Close()
	if err := recovery.DropNote(d.FS, to); err != nil {
		return err
	}
	target, err := d.FS.Create(to)
	if err != nil {
		return err
	}
	if _, err = io.CopyBuffer(io.NewOffsetWriter(target, 0), io.NewSectionReader(source, 0, math.MaxInt64), make([]byte, 1<<20)); err == nil {
		err = target.SyncData()
	}
	if err := errors.Join(err, target.Close()); err != nil {
		return err
	}
	if err := d.FS.SyncDir(path.Dir(to)); err != nil {
		return err
	}
	return d.FS.Remove(from)
}
