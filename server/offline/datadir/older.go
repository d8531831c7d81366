package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/internal/machine"
	"github.com/holdfast-db/holdfast/wal"
)

// In the older layout, the folder has no data, and two notes tie the folder to the data beside it:
//
//	DIR/member/holdfast.json  the marker
//	DIR/member.json           the record, written once the marker is durable
//
// A record without a marker shows that the operator has removed the folder, to reset the member. The folder of
// `holdfast snapshot restore` also has a seed, from which a start in another data directory makes the data.

const recordName = "member.json"

// isOlderDir reports whether a directory of that name belongs to the older layout.
func isOlderDir(name string) bool {
	return slices.Contains([]string{replica.SnapshotDir, "snap.incoming", "set-aside", "before-recovery"}, name)
}

// isOlderNote reports whether a file of that name, other than the WAL's, belongs to the older layout.
func isOlderNote(name string) bool {
	notes := []string{recordName, "compaction.json", "forced.json", "home.json", "import-incomplete.json", "readmission.json",
		"recovery.json", "start-*.json", "superseded.json", "tokens.json", "wrong-state.json"}
	return slices.ContainsFunc(notes, func(pattern string) bool {
		matches, _ := path.Match(pattern, strings.TrimSuffix(name, ".tmp"))
		return matches
	})
}

// OlderNames returns the names in the data directory that belong to the older layout.
func (d Dirs) OlderNames() []string {
	names, _ := d.FS.List(d.Data) // Examine reports an unreadable directory
	return slices.DeleteFunc(names, func(name string) bool { return !wal.IsName(name) && !isOlderDir(name) && !isOlderNote(name) })
}

// isOlder reports whether the data directory has files to move. Beside the present layout, only data counts.
func (d Dirs) isOlder() bool {
	if d.Folder.Files == d.Data {
		return false
	}
	if d.ownsFolder() {
		return d.hasOlderData()
	}
	return len(d.OlderNames()) > 0
}

func (d Dirs) hasOlderData() bool { return d.HasWAL(d.Data) || HasSnapshots(d.FS, d.Data) }

// Record returns the path of the record.
func (d Dirs) Record() string { return path.Join(d.Data, recordName) }

// Seed returns the path of the seed's database. Like etcd's files, it is always on the operating system's disk.
func (d Dirs) Seed() string { return d.in("restored.db") }

// version identifies one version of a folder.
type version struct {
	ID     uint64 `json:"id,omitzero"`     // 0 if the note is missing
	Serial uint64 `json:"serial,omitzero"` // has increased at each start
	// Imported identifies the database that etcdutl has restored into the folder, if the data began with that database.
	Imported fingerprint `json:"imported,omitzero"`
}

type marker struct {
	version
	Seed *seed `json:"seed"`
}

type seed struct {
	Restore
	Hash uint64 `json:"xxhash"`
}

type record struct {
	version
	// Incarnation and Boot describe the WAL at the record's last update.
	Incarnation raft.Incarnation `json:"incarnation,omitzero"`
	Boot        uint64           `json:"boot,omitzero"`
	// WALDir is the absolute path of a separate WAL directory.
	WALDir string `json:"wal_dir,omitempty"`
	// Importing takes this record's place as soon as the WAL has its incarnation.
	Importing *record `json:"importing,omitempty"`
	// Unused identifies etcd's database after an import into etcd's data directory. All other fields are then zero.
	Unused fingerprint `json:"unused,omitzero"`
}

// olderNotes is the content of both notes. A missing part is zero.
type olderNotes struct {
	marker marker
	record record
	// removed is true if the folder was removed, and no release or command has used the data since.
	removed bool
}

// loadOlderNotes treats a damaged file as the least consequential one: damage never causes a reset.
func (d Dirs) loadOlderNotes() (n olderNotes, err error) {
	id, _ := wal.Identify(d.FS, d.Older.WAL) // recovery reports an unreadable WAL
	if _, err := recovery.LoadNote(d.FS, d.Record(), &n.record); errors.Is(err, recovery.ErrDamagedNote) {
		n.record = record{}
	} else if err != nil {
		return n, err
	}
	next := n.record.Importing
	unfinished := next != nil && next.Incarnation == id.Incarnation
	if unfinished {
		n.record = *next
	}
	switch found, err := recovery.LoadNote(d.FS, d.Marker(), &n.marker); {
	case errors.Is(err, recovery.ErrDamagedNote), found && n.marker.ID == 0, !found && unfinished && n.record.Imported.sameFile(d.Database()):
		n.marker = marker{version: n.record.version}
	case errors.Is(err, fs.ErrPermission) && n.record.ID == 0: // etcd's user owns the folder
	case err != nil:
		return n, err
	}
	if _, err := os.Stat(d.Seed()); errors.Is(err, fs.ErrNotExist) {
		n.marker.Seed = nil
	}
	usedSince := id.Incarnation != 0 && (id.Incarnation != n.record.Incarnation || wal.Boots(d.FS, d.Older.WAL) > n.record.Boot)
	n.removed = n.record.ID != 0 && n.marker.ID == 0 && !usedSince
	return n, nil
}

// seeded reports whether the folder has a seed from which the data was not made.
func (n olderNotes) seeded() bool {
	return n.marker.Seed != nil && n.marker.version != n.record.version
}

// ErrDamagedSeed means that a moved folder is not as the restore has written it.
var ErrDamagedSeed = errors.New("the restored folder is incomplete or damaged")

// ReadSeed verifies the seed in state Seeded, and returns the member that the seed describes.
func (d Dirs) ReadSeed() (Restore, error) {
	n, loadErr := d.loadOlderNotes()
	content, readErr := fingerprintOf(d.Seed())
	if err := errors.Join(loadErr, readErr); err != nil {
		return Restore{}, err
	}
	seed := n.marker.Seed
	if seed == nil || seed.Hash != content.Hash {
		return Restore{}, ErrDamagedSeed
	}
	if _, listed := seed.Initial.Find(raft.NodeID(seed.Member)); !listed {
		return Restore{}, ErrDamagedSeed
	}
	return seed.Restore, nil
}

// CancelPending keeps the next start from replacing the data that a command is about to write in the older layout.
func (d Dirs) CancelPending() error {
	state, err := d.Examine()
	if state != Removed && state != Seeded && state != OtherFolder {
		return err
	}
	if err := recovery.DropNote(d.FS, d.Record()); err != nil {
		return err
	}
	return recovery.DropNote(d.FS, d.Marker())
}

// MarkUnused records that the data in the older layout supersedes the database in etcd's folder. MarkUnused does
// nothing if there is no such database, or if the database is unreadable.
func (d Dirs) MarkUnused() error {
	n, err := d.loadOlderNotes()
	if err != nil || n.marker.ID != 0 {
		return err
	}
	unused, err := fingerprintOf(d.Database())
	if err != nil {
		return nil
	}
	return recovery.SaveNote(d.FS, d.Record(), record{Unused: unused})
}

// supersedesEtcd reports whether etcd's database is still as it was when the data was created. The content
// decides, because chown, chmod, touch and cp change the file's times.
func (d Dirs) supersedesEtcd(n olderNotes) bool {
	now, err := fingerprintOf(d.Database())
	switch known := n.record.Unused; {
	case n.marker.ID != 0 || n.record.ID != 0:
		return err == nil && now.Hash == n.marker.Imported.Hash
	case err != nil || known == fingerprint{}:
		return d.untouchedSinceLock()
	case now.Hash == known.Hash && now.Modified != known.Modified:
		_, notRestore := d.ReadRestore() // etcdutl may have restored the same snapshot again
		return notRestore != nil
	}
	return now == n.record.Unused
}

// untouchedSinceLock compares change times. It serves if etcd's user owns the database, or if the import has left no record.
func (d Dirs) untouchedSinceLock() bool {
	lock, err := os.Stat(path.Join(d.Older.WAL, LockFile))
	if err != nil {
		return false
	}
	if _, err := os.Stat(d.Database()); os.IsPermission(err) {
		return machine.UnchangedSince(d.Folder.Files, lock.ModTime())
	}
	return machine.UnchangedSince(d.Database(), lock.ModTime())
}
