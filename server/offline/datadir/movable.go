package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/holdfast-db/holdfast/internal/disk/durable"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/raft"
)

// Scripts restore a snapshot elsewhere, and then move only the member folder. `holdfast snapshot restore` therefore
// leaves a seed in the folder: the snapshot's database, and a description in the marker. Beside the record that matches
// the marker, the seed is redundant. Anywhere else, the start imports the seed.
//
// Each start rewrites the marker without the description, also in a released version, so a folder that has been in use
// is never imported. The database is not member/snap/db, which a released version would take for etcd's.

// seed describes the database in a movable folder.
type seed struct {
	Restore
	Hash uint64 `json:"xxhash"`
}

// ErrDamagedSeed means that a moved folder is not as the restore has written it.
var ErrDamagedSeed = errors.New("the restored folder is incomplete or damaged")

// Seed returns the path of a movable folder's database. Like etcd's files, it is always on the operating system's disk.
func (d Dirs) Seed() string { return filepath.Join(d.Folder(), "restored.db") }

// HasSeed is also true if the file can't be examined.
func (d Dirs) HasSeed() bool {
	_, err := os.Stat(d.Seed())
	return !errors.Is(err, fs.ErrNotExist)
}

// movedIn reports whether the folder has a seed from which the data was not made.
func (m marks) movedIn() bool { return m.seed != nil && m.marker != m.record.folder }

// MakeMovable moves the database from which the data was just made into the folder, unless the folder belongs to etcd.
// The caller holds the lock, and has called Mark.
func (d Dirs) MakeMovable(database string, r Restore) error {
	m, err := d.load()
	if err != nil || m.record.ID == 0 || d.FolderElsewhere() {
		return err
	}
	content, err := fingerprintOf(database)
	if err != nil {
		return err
	}
	file, err := os.OpenFile(database, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	if err := errors.Join(file.Sync(), file.Close(), durable.MkdirAll(d.Folder(), 0o700)); err != nil {
		return err
	}
	if err := durable.Rename(database, d.Seed()); err != nil {
		return err
	}
	return recovery.SaveNote(d.FS, d.Marker(), marker{About: about, folder: m.marker, Seed: &seed{r, content.Hash}})
}

// ReadSeed verifies the seed in state MovedIn, and returns the member that the seed describes.
func (d Dirs) ReadSeed() (Restore, error) {
	m, loadErr := d.load()
	content, readErr := fingerprintOf(d.Seed())
	if err := errors.Join(loadErr, readErr); err != nil {
		return Restore{}, err
	}
	if m.seed == nil || m.seed.Hash != content.Hash {
		return Restore{}, ErrDamagedSeed
	}
	if _, listed := m.seed.Initial.Find(raft.NodeID(m.seed.Member)); !listed {
		return Restore{}, ErrDamagedSeed
	}
	return m.seed.Restore, nil
}
