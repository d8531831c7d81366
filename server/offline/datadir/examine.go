package datadir

import (
	"os"
	"path/filepath"
	"slices"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/server/internal/machine"
	"github.com/holdfast-db/holdfast/wal"
)

// State is what the member folder means for the next start.
type State int

const (
	// Plain: the start uses the data, if there is any.
	Plain State = iota
	// ImportedInPlace is Plain, beside a folder of etcd's that is older than the data.
	ImportedInPlace
	// Removed: the folder was removed, so the start sets the data aside.
	Removed
	// EtcdOnly: the folder holds etcd's files, and there is no data or its folder was removed.
	EtcdOnly
	// MovedIn: `holdfast snapshot restore` made the folder elsewhere, so the start imports its seed.
	MovedIn

	// The remaining states prevent a start.

	// EtcdBeside: the folder holds etcd's files, and the member has other data.
	EtcdBeside
	// RemovedEarlier: the folder was removed, but perhaps before a released version used the data.
	RemovedEarlier
	// FolderOnly: the folder was copied without the data.
	FolderOnly
	// OtherFolder: the folder was replaced by an older copy, or by another member's folder.
	OtherFolder
	// VolumeOnly: there is no data yet, and only the folder is on a volume (see FolderElsewhere).
	VolumeOnly
)

// Examine reads the directories and changes nothing.
func (d Dirs) Examine() (State, error) {
	if d.FolderElsewhere() && !d.used() {
		return VolumeOnly, nil
	}
	m, err := d.load()
	if err != nil {
		return 0, err
	}
	etcd, err := d.hasUnknownEtcdFiles(m)
	if err != nil {
		return 0, err
	}
	unmarked := m.record.ID == 0 && m.marker.ID == 0
	removed := m.removed()
	usedSince := m.incarnation != 0 && (m.incarnation != m.record.Incarnation || m.boot > m.record.Boot)
	switch {
	case etcd && unmarked && !d.used():
		return EtcdOnly, nil
	case etcd && unmarked && d.HasWAL() && d.predatesData(m.record.Unused):
		return ImportedInPlace, nil
	case etcd && removed && !usedSince && !m.record.Imported.sameFile(d.Database()):
		return EtcdOnly, nil
	case etcd:
		return EtcdBeside, nil
	case m.movedIn():
		return MovedIn, nil
	case removed && usedSince:
		return RemovedEarlier, nil
	case removed:
		return Removed, nil
	case m.record.ID == 0 && m.marker.ID != 0 && !d.used():
		return FolderOnly, nil
	case m.record.ID != 0 && (m.marker.ID != m.record.ID || m.marker.Serial < m.record.Serial):
		return OtherFolder, nil
	}
	return Plain, nil
}

// ChangeDue reports whether the state is Removed, EtcdOnly or MovedIn. Unlike Examine, ChangeDue does not
// read an imported database.
func (d Dirs) ChangeDue() bool {
	if m, err := d.load(); err != nil || !m.movedIn() && (m.marker.ID != 0 || m.record.ID == 0 && d.used()) {
		return false
	}
	state, _ := d.Examine() // Plain after an error
	return state == Removed || state == EtcdOnly || state == MovedIn
}

// hasUnknownEtcdFiles reports whether the folder holds etcd's data, other than what was imported.
func (d Dirs) hasUnknownEtcdFiles(m marks) (bool, error) {
	found, err := d.hasDatabase()
	switch {
	case err != nil:
		return false, err
	case !found: // etcd can rebuild its database from its WAL
		return m.marker.ID == 0 && !d.used() && len(etcdSegments(d.etcdWALDir())) > 0, nil
	case m.marker.Imported == fingerprint{}:
		return true, nil
	}
	now, err := fingerprintOf(d.Database())
	return now.Hash != m.marker.Imported.Hash, err
}

// HasWAL is also true for an unreadable WAL, which recovery reports or repairs.
func (d Dirs) HasWAL() bool {
	found, err := wal.Exists(d.FS, d.WAL)
	return found || err != nil
}

// used reports whether a member has had data here. The snapshot directory outlives the loss of
// the WAL, and a move of the data by a rejoin.
func (d Dirs) used() bool {
	names, _ := d.FS.List(d.Data) // load has reported any error
	return d.HasWAL() || slices.Contains(names, replica.SnapshotDir)
}

// LockFile is the file that wal.Lock creates. Nothing ever writes to the file.
const LockFile = "LOCK"

// predatesData reports whether etcd's database is still as it was when the member's data was
// created, as after `holdfast import` into etcd's own data directory. The content decides, because
// chown, chmod, touch and cp change the file's times.
func (d Dirs) predatesData(unused fingerprint) bool {
	if unused == (fingerprint{}) {
		return d.untouchedSinceLock()
	}
	now, err := fingerprintOf(d.Database())
	switch {
	case err != nil:
		return d.untouchedSinceLock()
	case now.Hash == unused.Hash && now.Modified != unused.Modified:
		_, notRestore := d.ReadRestore() // etcdutl may have restored the same snapshot again
		return notRestore != nil
	}
	return now == unused
}

// untouchedSinceLock compares change times. It serves if etcd's user owns the database, or if a
// released version made the import.
func (d Dirs) untouchedSinceLock() bool {
	lock, err := os.Stat(filepath.Join(d.WAL, LockFile))
	if err != nil || !machine.UnchangedSince(d.Folder(), lock.ModTime()) {
		return false
	}
	_, err = os.Stat(d.Database())
	return os.IsPermission(err) || machine.UnchangedSince(d.Database(), lock.ModTime())
}
