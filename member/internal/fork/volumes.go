package fork

import (
	"errors"
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/vfs"
	"github.com/holdfast-db/holdfast/wal"
)

// CompareVolumes returns an error if a readable snapshot proves that the WAL in logDir is the wrong one, or is outdated.
// separate is true if the WAL has a directory of its own. Otherwise no wrong volume can explain a foreign snapshot, and
// [Log.Check] only skips that file.
func CompareVolumes(fs vfs.FS, snapshotDir, logDir string, separate bool) error {
	dir, infos, _ := OpenSnapshots(fs, snapshotDir, 0) // an unreadable file proves nothing
	owner, err := wal.Identify(fs, logDir)
	if err != nil {
		return nil
	}
	config, synced := wal.LastKnown(fs, logDir)
	for _, info := range infos {
		file, err := dir.Open(info.Last)
		if err != nil {
			continue
		}
		cluster, theirs := file.Cluster(), file.Meta().Config.Config
		_ = file.Close() // only read
		if separate && (cluster != owner.Cluster || unrelated(theirs, config)) {
			return fmt.Errorf("snapshot %s in %s and the WAL in %s belong to different histories", info.Name(), snapshotDir, logDir)
		}
		// A crash can leave a peer's snapshot ahead of the WAL. But a sole voter takes its snapshots from synced entries.
		otherVoter := func(m raft.Member) bool { return m.Voter && uint64(m.ID) != owner.Member }
		if cluster == owner.Cluster && info.Last.Index > synced.Index && !slices.ContainsFunc(theirs.Members, otherVoter) && endsBefore(fs, logDir, info.Last.Index) {
			return fmt.Errorf("snapshot %s in %s has entries that the WAL in %s lacks", info.Name(), snapshotDir, logDir)
		}
	}
	return nil
}

// unrelated reports whether a snapshot's configuration and the WAL's have different lineages, and no forced start or
// uncommitted lineage can explain that.
func unrelated(theirs, own raft.Configuration) bool {
	sharesDisk := func(m raft.Member) bool {
		other, _ := theirs.Find(m.ID)
		return m.Incarnation != 0 && m.Incarnation == other.Incarnation
	}
	differ := theirs.Lineage.ID != 0 && own.Lineage.ID != 0 && theirs.Lineage.ID != own.Lineage.ID
	return differ && own.Lineage.Origin != raft.Forced && !slices.ContainsFunc(own.Members, sharesDisk)
}

// endsBefore reports whether the WAL is intact, and lacks the given index.
func endsBefore(fs vfs.FS, logDir string, index raft.Index) bool {
	log, err := wal.OpenSalvage(fs, logDir)
	if err != nil {
		return false
	}
	defer log.Close()
	return log.Corrupt == nil && log.Last.Index < index
}

// OpenSnapshots opens and lists a snapshot directory for reading. If cluster is 0, it accepts snapshots of any cluster.
func OpenSnapshots(fs vfs.FS, dir string, cluster uint64) (*snapshot.Dir, []snapshot.Info, error) {
	snapshots, err := snapshot.OpenDir(snapshot.Options{FS: noCleanupFS{fs}, Path: dir, Cluster: cluster, AnyCluster: cluster == 0})
	if errors.Is(err, vfs.ErrNotExist) {
		return nil, nil, nil
	}
	if err != nil {
		return nil, nil, err
	}
	infos, err := snapshots.List()
	return snapshots, infos, err
}

// noCleanupFS ignores the calls with which opening a snapshot directory would modify the disk.
type noCleanupFS struct{ vfs.FS }

func (noCleanupFS) MkdirAll(string) error { return nil }
func (noCleanupFS) Remove(string) error   { return nil }
