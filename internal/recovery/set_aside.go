package recovery

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/replica"
	"github.com/holdfast-db/holdfast/wal"
)

const (
	// setAsideDir is where old data lies within a data directory, each time in a
	// numbered one. Only an operator removes it.
	setAsideDir = "set-aside"
	// readmissionFile remembers what the cluster was asked for until the new log is there.
	// So it is the same request after a crash, and what was begun is finished.
	readmissionFile = "readmission.json"
)

// readmission is the content of readmissionFile.
type readmission struct {
	Readmission
	Cluster  uint64 `json:"cluster"`
	Asked    bool   `json:"asked"`    // the cluster may have begun to take this member in again
	Accepted bool   `json:"accepted"` // the cluster expects the new disk
	Aside    int    `json:"aside"`    // number of the directory for the old data
	// Peers are URLs of the cluster that the flags may not list (see superseded).
	Peers []string `json:"peers,omitempty"`
	// PeersReverted makes the next start check whether reverted peers leave no quorum (see awaitResume).
	PeersReverted bool `json:"peers_reverted,omitempty"`
	// Committed is the last entry that any peer has reported as committed (see hearCallers).
	Committed raft.EntryID `json:"committed,omitzero"`
}

// begin sets what is in the directories aside, and takes the identity with which the
// cluster expects this member. Nothing has been sent under it yet.
func (s *starter) begin(r readmission) error {
	s.result.HadData, s.result.Rejoined = false, true
	id, err := wal.Identify(s.fs, s.cfg.LogDir)
	if err != nil && !errors.Is(err, wal.ErrNew) {
		if err := s.avoidOverwrite(&r); err != nil {
			return err
		}
	}
	if err != nil || id.Incarnation != raft.Incarnation(r.Incarnation) { // else the new log is there already
		for _, dir := range s.dirs() {
			to := path.Join(dir, setAsideDir, strconv.Itoa(r.Aside))
			if err := s.untilRoom(func() error { return moveData(s.fs, dir, to) }); err != nil {
				return fmt.Errorf("set aside the old data in %s: %w", dir, err)
			}
		}
	}
	s.adopt(r.Cluster, r.Member)
	s.cfg.Incarnation = raft.Incarnation(r.Incarnation)
	s.host.Info("rejoining the cluster", "member-id", hex(r.Member), "cluster-id", hex(r.Cluster), "old-data", path.Join(s.cfg.Dir, setAsideDir))
	return nil
}

// avoidOverwrite chooses another directory if the old WAL is set aside already. The unreadable
// WAL is then the new WAL of an interrupted start, whose files have the same names.
func (s *starter) avoidOverwrite(r *readmission) error {
	moved, err := dataIn(s.fs, path.Join(s.cfg.LogDir, setAsideDir, strconv.Itoa(r.Aside)))
	if err != nil || !slices.Contains(moved, "super") {
		return err
	}
	left, err := dataIn(s.fs, s.cfg.LogDir)
	if err != nil || !slices.Contains(left, "super") {
		return err
	}
	if r.Aside, err = nextNumber(s.fs, setAsideDir, s.dirs()); err != nil {
		return err
	}
	return s.saveReadmission(*r)
}

// dirs lists the data directory and that of the log, if it is another.
func (s *starter) dirs() []string {
	return slices.Compact([]string{s.cfg.Dir, s.cfg.LogDir})
}

func (s *starter) readmissionPath() string { return path.Join(s.cfg.Dir, readmissionFile) }

func (s *starter) saveReadmission(r readmission) error { return SaveNote(s.fs, s.readmissionPath(), r) }

// nextNumber returns a number above all that are in use under the folder of any directory. An
// operator may have deleted some of the lower ones.
func nextNumber(fs disk.FS, folder string, dirs []string) (int, error) {
	last := 0
	for _, dir := range dirs {
		names, err := fs.List(path.Join(dir, folder))
		if err != nil && !errors.Is(err, disk.ErrNotExist) {
			return 0, err
		}
		for _, name := range names {
			if n, err := strconv.Atoi(name); err == nil {
				last = max(last, n)
			}
		}
	}
	return last + 1, nil
}

// dataIn lists what a member has in a directory. Other files may lie there, too: those of
// a file system's root, for example.
func dataIn(fs disk.FS, dir string) ([]string, error) {
	names, err := fs.List(dir)
	if errors.Is(err, disk.ErrNotExist) {
		return nil, nil
	}
	return slices.DeleteFunc(names, func(name string) bool { return name != replica.SnapshotDir && !wal.IsName(name) }), err
}

// moveData moves a member's data from one directory to another, the superblock last: until
// then there is no member.
func moveData(fs disk.FS, from, to string) error {
	names, err := dataIn(fs, from)
	if err != nil || len(names) == 0 {
		return err
	}
	if err := fs.MkdirAll(to); err != nil {
		return err
	}
	for _, name := range names {
		if name == replica.SnapshotDir {
			err = moveFiles(fs, path.Join(from, name), path.Join(to, name))
		} else {
			err = fs.Rename(path.Join(from, name), path.Join(to, name))
		}
		if err != nil {
			return err
		}
	}
	return errors.Join(fs.SyncDir(to), fs.SyncDir(from))
}

func moveFiles(fs disk.FS, from, to string) error {
	names, err := fs.List(from)
	if err == nil {
		err = fs.MkdirAll(to)
	}
	if err != nil {
		return err
	}
	for _, name := range names {
		if err := fs.Rename(path.Join(from, name), path.Join(to, name)); err != nil {
			return err
		}
	}
	return errors.Join(fs.SyncDir(to), fs.SyncDir(from))
}

func (s *starter) hasSetAside() bool {
	next, _ := nextNumber(s.fs, setAsideDir, s.dirs()) // only chooses between two errors
	return next > 1
}

// removeAll removes directories and the files in them.
func removeAll(fs disk.FS, dirs ...string) error {
	for _, dir := range dirs {
		names, err := fs.List(dir)
		if err != nil && !errors.Is(err, disk.ErrNotExist) {
			return err
		}
		for _, name := range names {
			if err := fs.Remove(path.Join(dir, name)); err != nil && !errors.Is(err, disk.ErrNotExist) {
				return err
			}
		}
		if err := fs.Remove(dir); err != nil && !errors.Is(err, disk.ErrNotExist) {
			return err
		}
	}
	return nil
}
