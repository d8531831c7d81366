package datadir

import (
	"errors"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/server/offline/interchange"
)

// Backlog describes the writes in etcd's WAL that follow the last entry that etcd's database records.
// etcd acknowledges a write before the write reaches the database.
type Backlog struct {
	// Missing counts the writes that this member may have acknowledged. After a crash, those are all writes, because etcd
	// doesn't sync the commit index.
	Missing int
	// Uncertain counts the other writes. Only another member can have acknowledged them.
	Uncertain int
	// Running is true if etcd has the database open. The WAL isn't read then.
	Running bool
	// Unread is the reason why the counts may be too low, or nil.
	Unread error
}

// ErrNoWAL is the Unread of a file that can't be compared with any WAL.
var ErrNoWAL = errors.New("etcd's WAL was not found")

var errDamagedWAL = errors.New("a record is torn or damaged")

// ReadBacklog compares a database at FOLDER/snap/db with the WAL in FOLDER/wal and in walDir, because etcd may have run
// with either. Any other file has no WAL. A database that this user can't read has no backlog: the import reports it.
func ReadBacklog(database, walDir string) (b Backlog) {
	folder := etcdFolderOf(database)
	if folder == "" {
		return Backlog{Unread: ErrNoWAL}
	}
	applied, err := interchange.AppliedIndex(database)
	switch {
	case err == nil:
	case errors.Is(checkStopped(database), EtcdRuns):
		return Backlog{Running: true}
	case errors.Is(err, interchange.ErrBadFile): // possibly a compressed database
		return Backlog{Unread: ErrNoWAL}
	default:
		return b
	}
	version, _ := interchange.ClusterVersion(database) // no version is the strictest case
	found := false
	for _, dir := range slices.Compact([]string{filepath.Join(folder, "wal"), walDir}) {
		writes, commit, err := writesAfter(dir, applied)
		missing, _ := slices.BinarySearch(writes, commit+1)
		if !closedCleanly(dir) {
			missing = len(writes)
		} else if version != "" && version < "3.5" {
			// These versions record an index only with a change, so the database may reflect later
			// entries, such as a failed comparison. A clean stop applies all committed entries.
			missing = 0
		}
		b.Missing, b.Uncertain = max(b.Missing, missing), max(b.Uncertain, len(writes)-missing)
		b.Unread = errors.Join(b.Unread, err)
		found = found || len(etcdSegments(dir)) > 0
	}
	if !found && b.Unread == nil {
		b.Unread = ErrNoWAL
	}
	return b
}

// Lossy reports whether the database of a stopped etcd may lack writes that its member has acknowledged.
func (b Backlog) Lossy() bool { return b.Missing > 0 || b.Unread != nil }

// etcdFolderOf returns FOLDER if a path is FOLDER/snap/db or a link to such a file, and otherwise "".
func etcdFolderOf(database string) string {
	absolute, _ := filepath.Abs(database)
	target, _ := filepath.EvalSymlinks(absolute)
	for _, name := range []string{absolute, target} {
		if dir := filepath.Dir(name); filepath.Base(name) == "db" && filepath.Base(dir) == "snap" {
			return filepath.Dir(dir)
		}
	}
	return ""
}

// writesAfter returns the ascending indexes of the writes that follow an entry in a WAL, and the WAL's commit index.
// After an error, the results cover the readable part.
func writesAfter(dir string, applied uint64) (writes []uint64, commit uint64, err error) {
	if _, err := (disk.ReadOnly{}).List(dir); err != nil && !errors.Is(err, disk.ErrNotExist) {
		return nil, 0, err
	}
	var w etcdWAL
	for _, name := range segmentsAfter(dir, applied) {
		err = errors.Join(err, w.scanFile(name))
	}
	if err == nil && w.damaged {
		err = errDamagedWAL
	}
	return slices.DeleteFunc(w.writes, func(index uint64) bool { return index <= applied }), w.commit, err
}

// segmentsAfter returns the segments of a WAL that may hold entries after an index.
func segmentsAfter(dir string, index uint64) []string {
	segments, first := etcdSegments(dir), 0
	for i, name := range segments {
		// The name ends with the index that followed the log's last entry when etcd began the segment.
		if next, _ := strconv.ParseUint(filepath.Base(name)[17:33], 16, 64); next <= index+1 {
			first = i
		}
	}
	return segments[first:]
}

// closedCleanly reports whether a WAL lacks the spare segment that etcd allocates at its start and removes at its stop.
func closedCleanly(dir string) bool {
	names, _ := disk.ReadOnly{}.List(dir)
	return !slices.Contains(names, "0.tmp") && !slices.Contains(names, "1.tmp")
}
