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
	// Committed counts the writes at or below the WAL's commit index.
	Committed int
	// Uncertain counts the other writes. etcd doesn't sync the commit index, so they may have been acknowledged too.
	Uncertain int
	// Running is true if etcd has the database open. The WAL isn't read then.
	Running bool
	// Unread is the reason why the counts may be too low, or nil.
	Unread error
}

var errDamagedWAL = errors.New("a record is torn or damaged")

// ReadBacklog compares a database at FOLDER/snap/db with the WAL in FOLDER/wal and in walDir, because etcd may have run
// with either. Any other file has no backlog. Neither has an unreadable database, which the import itself reports.
func ReadBacklog(database, walDir string) (b Backlog) {
	folder := etcdFolderOf(database)
	if folder == "" {
		return b
	}
	applied, err := interchange.AppliedIndex(database)
	if err != nil {
		return Backlog{Running: errors.Is(checkStopped(database), EtcdRuns)}
	}
	version, _ := interchange.ClusterVersion(database) // no version is the strictest case
	for _, dir := range slices.Compact([]string{filepath.Join(folder, "wal"), walDir}) {
		writes, commit, err := writesAfter(dir, applied)
		if version != "" && version < "3.5" && closedCleanly(dir) {
			// These versions record an index only with a change, so the database may reflect later
			// entries, such as a failed comparison. A clean stop applies all committed entries.
			commit = 0
		}
		committed, _ := slices.BinarySearch(writes, commit+1)
		b.Committed, b.Uncertain = max(b.Committed, committed), max(b.Uncertain, len(writes)-committed)
		b.Unread = errors.Join(b.Unread, err)
	}
	return b
}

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
