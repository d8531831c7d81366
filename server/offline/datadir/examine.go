package datadir

import (
	"errors"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/server/offline/interchange"
)

// State classifies a data directory by the step that the next start must take before it opens the data.
type State int

const (
	// Ready: the start uses the data in the folder, if there is any.
	Ready State = iota
	// Movable: the start moves the older layout to the folder.
	Movable
	// Moving: the start completes a move.
	Moving
	// Removed: the folder of the older layout was removed, so the start also sets the data aside.
	Removed
	// Seeded: the folder is from an older release's `holdfast snapshot restore`, so the start imports its seed.
	Seeded
	// EtcdOnly: the folder is etcd's, and has replaced any earlier data. The start imports a restore, and refuses other files.
	EtcdOnly

	// The remaining states prevent a start.

	// EtcdBeside: the folder holds etcd's files, and the member has other data.
	EtcdBeside
	// TwoLayouts: each layout has data.
	TwoLayouts
	// Nested: a copy, or a restore whose data directory was the folder itself, has put another folder into the folder.
	Nested
	// FolderOnly: a folder of the older layout was copied without the data.
	FolderOnly
	// OtherFolder: the folder of the older layout was replaced by an older copy, or by another member's folder.
	OtherFolder
)

// Examine reads the directories and changes nothing.
func (d Dirs) Examine() (State, error) {
	if _, err := d.FS.List(d.Data); err != nil && !errors.Is(err, disk.ErrNotExist) {
		return Ready, err
	}
	switch {
	case d.has(d.Folder.Files, moveNote):
		return Moving, nil
	case d.hasNestedFolder():
		return Nested, nil
	case d.Folder.Files != d.Data && !d.ownsFolder():
		return d.examineOtherFolder()
	case d.isOlder() && (d.hasDefaultWAL() || HasSnapshots(d.FS, d.Folder.Files)):
		return TwoLayouts, nil
	case d.hasDatabase() && d.databaseHasData():
		return EtcdBeside, nil
	case d.isOlder():
		return Movable, nil
	}
	return Ready, nil
}

// examineOtherFolder is Examine for a folder that is missing, is etcd's, or belongs to the older layout.
func (d Dirs) examineOtherFolder() (State, error) {
	n, err := d.loadOlderNotes()
	if err != nil {
		return Ready, err
	}
	// The snapshot directory outlives the loss of the WAL, and a move of the data by a rejoin.
	used := d.has(d.Data, replica.SnapshotDir) || d.isOlder() && d.HasWAL(d.Older.WAL)
	unused := !used && n.marker.ID == 0
	switch database := d.hasDatabase(); {
	case unused && (database || len(etcdSegments(d.defaultWAL())) > 0): // etcd can rebuild its database from its WAL
		return EtcdOnly, nil
	case database && n.removed && !n.record.Imported.sameFile(d.Database()):
		return EtcdOnly, nil
	case database && !d.supersedesEtcd(n):
		return EtcdBeside, nil
	case n.seeded():
		return Seeded, nil
	case n.removed:
		return Removed, nil
	case n.marker.ID != 0 && n.record.ID == 0 && !used:
		return FolderOnly, nil
	case n.marker.ID != 0 && n.record.ID != 0 && (n.marker.ID != n.record.ID || n.marker.Serial < n.record.Serial):
		return OtherFolder, nil
	case d.isOlder():
		return Movable, nil
	}
	return Ready, nil
}

// hasNestedFolder examines the folder as the data directory of the older layout, which it is during a rollback.
func (d Dirs) hasNestedFolder() bool {
	rolledBack := Dirs{FS: d.FS, Data: d.Folder.Files, Folder: Place{d.in("member"), d.Folder.WAL}, Older: d.Folder}
	if !d.isDir(rolledBack.Folder.Files) {
		return false
	}
	state, _ := rolledBack.examineOtherFolder() // an unreadable marker is a directory, or proves nothing
	return state == Seeded || state == EtcdOnly || state == EtcdBeside || rolledBack.isDir(rolledBack.Marker())
}

// databaseHasData is false for the empty database that etcd creates before it refuses a WAL of Holdfast's, and for an
// unreadable database. etcd gets that far only if a copy of the folder has lost the empty directory etcdGuard.
func (d Dirs) databaseHasData() bool {
	applied, _ := interchange.AppliedIndex(d.Database())
	revision, _ := interchange.LastChange(d.Database())
	return applied > 0 || revision > 0
}
