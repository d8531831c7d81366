package datadir

import (
	"cmp"
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// Dirs are a member's directories. WAL equals Data unless the member has --wal-dir.
type Dirs struct {
	FS        disk.FS
	Data, WAL string
}

func (d Dirs) list() []string {
	return slices.Compact([]string{filepath.Clean(d.Data), filepath.Clean(d.WAL)})
}

// Folder returns the path of the member folder. Like all names for a disk.FS, it is joined with slashes.
func (d Dirs) Folder() string { return path.Join(d.Data, "member") }

// Marker returns the path of the marker. The name has no leading dot, so `rm member/*` removes it.
func (d Dirs) Marker() string { return path.Join(d.Folder(), "holdfast.json") }

// Record returns the path of the record.
func (d Dirs) Record() string { return path.Join(d.Data, "member.json") }

// folder identifies one version of a member folder.
type folder struct {
	ID uint64 `json:"id"` // random; 0 if there is no folder yet
	// Serial increases at each start, which reveals an older copy of the folder.
	Serial uint64 `json:"serial"`
	// Imported identifies etcd's database in the folder, if the data began with that database.
	Imported fingerprint `json:"imported,omitzero"`
}

type marker struct {
	About string `json:"about"`
	folder
	Seed *seed `json:"seed,omitempty"`
}

const about = "Holdfast keeps its data in the parent directory. Removing this folder or this file resets the member."

type record struct {
	folder
	// Incarnation and Boot describe the WAL. Released versions advance the WAL without updating
	// the record, and ignore a removal of the folder.
	Incarnation raft.Incarnation `json:"incarnation"`
	Boot        uint64           `json:"boot"`
	// WALDir is the result of recovery.WALPlace. Release 0.9 and older omit it.
	WALDir string `json:"wal_dir,omitempty"`
	// Importing takes this record's place as soon as the WAL has its incarnation.
	Importing *record `json:"importing,omitempty"`
	// Unused identifies etcd's database in state ImportedInPlace. All other fields are then zero,
	// which released versions read as no record.
	Unused fingerprint `json:"unused,omitzero"`
}

// marks is the content of both files and of the superblock. A missing part is zero.
type marks struct {
	marker      folder
	seed        *seed // nil unless its database exists too
	record      record
	incarnation raft.Incarnation
	boot        uint64
	// unfinished is true if an import has installed its data but has not replaced the record.
	unfinished bool
}

func (m marks) removed() bool { return m.record.ID != 0 && m.marker.ID == 0 }

// load treats a damaged file as the least consequential one: damage never causes a reset.
func (d Dirs) load() (m marks, err error) {
	id, _ := wal.Identify(d.FS, d.WAL) // recovery reports an unreadable WAL
	m.incarnation, m.boot = id.Incarnation, wal.Boots(d.FS, d.WAL)
	if _, err := recovery.LoadNote(d.FS, d.Record(), &m.record); errors.Is(err, recovery.ErrDamagedNote) {
		m.record = record{}
	} else if err != nil {
		return m, err
	}
	if next := m.record.Importing; next != nil && next.Incarnation == m.incarnation {
		m.record, m.unfinished = *next, true
	}
	var stored marker
	switch found, err := recovery.LoadNote(d.FS, d.Marker(), &stored); {
	case errors.Is(err, recovery.ErrDamagedNote), found && stored.ID == 0:
		m.marker = cmp.Or(m.record.folder, folder{ID: newID()})
	case errors.Is(err, fs.ErrPermission) && m.record.ID == 0: // etcd's user owns the folder
	case err != nil:
		return m, err
	case found:
		m.marker = stored.folder
		if stored.Seed != nil && d.HasSeed() {
			m.seed = stored.Seed
		}
	case m.unfinished && m.record.Imported.sameFile(d.Database()):
		m.marker = m.record.folder
	}
	return m, nil
}

func newID() uint64 { return rand.Uint64() | 1 }

// Mark ties the member folder to the present data, which cancels a pending reset or import. The caller holds
// the WAL's lock. opens is the number of times that the caller is about to open the WAL.
//
// A folder with a database of etcd's that no start has imported belongs to etcd. Mark leaves such a
// folder unchanged, and its later removal is no reset.
func (d Dirs) Mark(opens uint64) error {
	m, err := d.load()
	if err != nil {
		return err
	}
	if found, err := d.hasDatabase(); err != nil || found && m.marker.Imported == (fingerprint{}) {
		if m.record.Unused != (fingerprint{}) && m.record.Importing == nil {
			return err
		}
		return cmp.Or(err, recovery.DropNote(d.FS, d.Record()))
	}
	if m.seed != nil && !m.movedIn() {
		_ = os.Remove(d.Seed()) // the data has the same content; a file that stays only takes space
	}
	next := folder{ID: cmp.Or(m.record.ID, m.marker.ID, newID()), Serial: max(m.record.Serial, m.marker.Serial) + 1, Imported: m.marker.Imported}
	if err := d.FS.MkdirAll(d.Folder()); err != nil {
		return err
	}
	_ = d.FS.MkdirAll(d.etcdWALDir()) // only scripts need it, so a file or broken link in its place mustn't prevent the marks
	if err := recovery.SaveNote(d.FS, d.Marker(), marker{About: about, folder: next}); err != nil {
		return err
	}
	return recovery.SaveNote(d.FS, d.Record(), record{folder: next, Incarnation: m.incarnation, Boot: m.boot + opens, WALDir: recovery.WALPlace(d.Data, d.WAL)})
}

// MarkUnused records that the member's data supersedes the database in a folder that belongs to
// etcd. It does nothing if there is no such database, or if the database is unreadable.
func (d Dirs) MarkUnused() error {
	m, err := d.load()
	if err != nil || m.marker.ID != 0 || m.record.ID != 0 {
		return err
	}
	unused, err := fingerprintOf(d.Database())
	if err != nil || unused == m.record.Unused {
		return nil
	}
	return recovery.SaveNote(d.FS, d.Record(), record{Unused: unused})
}

// MarkedUnused reports whether MarkUnused wrote the record. The folder then has no marker.
func (d Dirs) MarkedUnused() bool {
	var r record
	_, err := recovery.LoadNote(d.FS, d.Record(), &r)
	return err == nil && r.Unused != fingerprint{}
}

// Outdated reports whether there is a WAL that the record does not describe. Outdated is false
// after a removal or replacement of the folder, which Mark would undo.
func (d Dirs) Outdated() bool {
	m, err := d.load()
	return err == nil && m.incarnation != 0 && !m.removed() && !m.movedIn() &&
		(m.unfinished || m.record.Incarnation != m.incarnation || m.record.Boot != m.boot)
}
