package datadir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync"

	"github.com/cespare/xxhash/v2"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/offline/interchange"
)

// etcd's files are only read, and always from the operating system, because bbolt maps the database.

// Database returns the path of etcd's database.
func (d Dirs) Database() string { return d.in("snap/db") }

// hasDatabase is also true if etcd's user owns the folder and this process cannot look inside.
func (d Dirs) hasDatabase() bool {
	names, err := d.FS.List(d.in("snap"))
	return slices.Contains(names, "db") || errors.Is(err, fs.ErrPermission)
}

// fingerprint identifies a database by its content. Modified tells the same file from a second
// restore of the same snapshot; a copy of the data directory need not preserve it.
type fingerprint struct {
	Hash     uint64 `json:"xxhash"`
	Modified int64  `json:"modified"` // Unix nanoseconds
}

func fingerprintOf(name string) (fingerprint, error) {
	file, err := os.Open(name)
	if err != nil {
		return fingerprint{}, err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return fingerprint{}, err
	}
	hash := xxhash.New()
	_, err = io.Copy(hash, file)
	return fingerprint{hash.Sum64(), info.ModTime().UnixNano()}, err
}

func (f fingerprint) sameFile(name string) bool {
	if f == (fingerprint{}) {
		return false
	}
	now, err := fingerprintOf(name)
	return err == nil && now == f
}

var segmentName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[0-9a-f]{16}-[0-9a-f]{16}\.wal$`) })

// etcdSegments returns the paths of etcd's WAL segments in dir, oldest first.
func etcdSegments(dir string) (paths []string) {
	names, _ := disk.ReadOnly{}.List(dir) // the directory may be missing
	for _, name := range names {
		if segmentName().MatchString(name) {
			paths = append(paths, filepath.Join(dir, name))
		}
	}
	return paths
}

// Restore is the member that `snapshot restore` has described. As in etcd, this identity
// overrides the --initial flags. A seed stores the fields under their names.
type Restore struct {
	Member, Cluster uint64
	Initial         raft.Configuration
	// Raise is the --bump-revision that the database doesn't include yet.
	Raise uint64
}

// Unimportable says why etcd's files are not the untouched result of a restore.
type Unimportable string

func (u Unimportable) Error() string { return string(u) }

// The reasons. Each reads as a sentence about the data directory.
const (
	EtcdRuns    Unimportable = "etcd is running on this directory"
	EtcdRan     Unimportable = "etcd has run on this directory"
	EtcdCrashed Unimportable = "etcd has run on this directory, and its WAL has entries that its database lacks (to keep them, first start etcd again and stop it with SIGTERM)"
	NoDatabase  Unimportable = "etcd's WAL is present, but its database is missing"
	NoEtcdWAL   Unimportable = "etcd's database is present without its WAL (if etcdutl or etcd had --wal-dir, add that flag; if etcdutl failed or was interrupted, repeat the restore)"
	Unfinished  Unimportable = "etcd's files are not a complete restore (if etcdutl failed or was interrupted, repeat the restore)"
)

// ReadRestore returns the identity in etcd's files, an Unimportable, or an error of the disk.
// The database alone proves nothing, because etcd acknowledges writes before they reach it.
func (d Dirs) ReadRestore() (Restore, error) {
	applied, err := d.appliedIndex()
	if err != nil {
		return Restore{}, err
	}
	var found *etcdWAL
	for _, dir := range []string{d.Folder.WAL, d.defaultWAL()} { // etcd may have run with either
		segments := etcdSegments(dir)
		if len(segments) == 0 {
			continue
		}
		found = &etcdWAL{}
		if err := found.scanFile(segments[len(segments)-1]); err != nil {
			return Restore{}, err
		}
		if writes, _, _ := writesAfter(dir, applied); found.ran && len(writes) > 0 {
			return Restore{}, EtcdCrashed
		} else if found.ran {
			return Restore{}, EtcdRan
		}
	}
	if found == nil {
		return Restore{}, NoEtcdWAL
	}
	if !found.restored() || applied != found.last { // etcdutl writes the applied index last
		return Restore{}, Unfinished
	}
	return found.Restore, nil
}

func (d Dirs) appliedIndex() (uint64, error) {
	if _, err := os.Stat(d.Database()); errors.Is(err, fs.ErrNotExist) {
		return 0, NoDatabase
	}
	if err := checkStopped(d.Database()); err != nil {
		return 0, err
	}
	applied, err := interchange.AppliedIndex(d.Database())
	if errors.Is(err, interchange.ErrBadFile) {
		return 0, fmt.Errorf("%w: %w", Unfinished, err)
	}
	return applied, err
}

// EtcdRuns reports whether a process has the folder's database open.
func (d Dirs) EtcdRuns() bool { return errors.Is(checkStopped(d.Database()), EtcdRuns) }

// checkStopped returns EtcdRuns if a process holds the lock of a database.
func checkStopped(database string) error {
	lock, err := disk.ReadOnly{}.Lock(database)
	if errors.Is(err, disk.ErrLocked) {
		return EtcdRuns
	}
	if err != nil {
		return err
	}
	return lock.Close()
}

func (w *etcdWAL) scanFile(name string) error {
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()
	return w.scan(file)
}
