package recovery

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/wal"
)

// Raft founds a cluster only with the vote of every founder (raft.Config.Lineages). This file has the two cases in which
// the list of founders is outdated: the cluster has grown since, or a founder will never start.

// callersTimeout is the longest pause between two dials of a running peer.
const callersTimeout = time.Second

// listenForCluster keeps a sole founder from creating a cluster if a member with data dials it. Such a founder is the first
// member of a grown cluster, and has lost its disk. The result then wraps errBootstrapped.
func (s *starter) listenForCluster() error {
	stop, err := s.host.Listen(Waiting{Response: Response{Err: ErrNoQuorum}})
	if err != nil {
		return err
	}
	defer stop()
	expectsUs := func(h transport.Hello) bool { return h.To == s.cfg.Member && h.Durable.Index > 0 }
	for began := s.host.Now(); s.host.Now()-began < callersTimeout; {
		if err := s.host.Sleep(joinPause); err != nil {
			return err
		}
		callers := s.host.Callers()
		if i := slices.IndexFunc(callers, expectsUs); i >= 0 {
			s.addOthers(strings.Split(callers[i].URLs, ","))
			break
		}
	}
	if len(s.set.Others) == 0 {
		return nil
	}
	// The next start must find the cluster even if no peer runs then.
	if err := s.saveReadmission(readmission{Peers: s.set.Others}); err != nil {
		return err
	}
	return fmt.Errorf("member %v %w", s.cfg.Member, errBootstrapped)
}

// DropUnfounded deletes the WAL of a founder that has never received an entry, if that WAL was created for another
// cluster than the given one. The next start then follows the new list of founders. DropUnfounded reports whether it has
// deleted the WAL.
func DropUnfounded(fs disk.FS, dir, logDir string, cluster uint64) (dropped bool, err error) {
	founders, last := wal.LastKnown(fs, logDir)
	if last.Index > 0 || len(founders.Members) < 2 || founders.Lineage != (raft.Lineage{}) {
		return false, nil
	}
	lock, err := wal.Lock(fs, logDir)
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	if !holdsNothing(fs, dir, logDir, cluster) {
		return false, nil
	}
	if err := unbindFolderRecord(fs, dir); err != nil {
		return false, err
	}
	// The move survives a crash as a whole, unlike a deletion of several files.
	moved, err := replacement{}.begin(fs, slices.Compact([]string{dir, logDir}))
	if err != nil {
		return false, err
	}
	for _, old := range moved {
		err = errors.Join(err, removeAll(fs, path.Join(old, replica.SnapshotDir), old))
		_ = fs.Remove(path.Dir(old)) // fails if the folder holds earlier data
	}
	return true, err
}

// holdsNothing reports whether a member has no snapshot, and an intact WAL without entries, of another cluster than the given one.
func holdsNothing(fs disk.FS, dir, logDir string, cluster uint64) bool {
	snapshots, err := fs.List(path.Join(dir, replica.SnapshotDir))
	if len(snapshots) > 0 || err != nil && !errors.Is(err, disk.ErrNotExist) {
		return false
	}
	log, err := wal.OpenSalvage(fs, logDir)
	if err != nil {
		return false // Start reports the error
	}
	defer log.Close()
	found := log.Recovered()
	return log.Corrupt == nil && found.Last == 0 && found.Cluster != cluster
}
