package replica

import (
	"errors"
	"slices"

	"github.com/holdfast-db/holdfast/member/internal/fork"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/vfs"
	"github.com/holdfast-db/holdfast/wal"
)

// Checkup describes the contents of a stopped member's directories, and whether the member could start.
type Checkup struct {
	Log wal.Report
	// Snapshots lists all snapshots, oldest first.
	Snapshots []CheckedSnapshot
	// Start is the error that [Open] would return for these directories, or nil if the member could start. Pass the
	// error to [MustRejoin] to learn whether the member could recover by rejoining its cluster.
	Start error
	// SnapshotAhead is true if Salvaged is from a snapshot that ends after the WAL, whereas a start would continue from
	// the WAL.
	SnapshotAhead bool

	// Salvaged describes the data that can be read.
	Salvaged
}

// CheckedSnapshot is the result of reading and verifying a snapshot file.
type CheckedSnapshot struct {
	snapshot.Info
	Err error // why the snapshot is unusable; nil if it is intact
}

// Check reads and verifies a member's directories without modifying them. It reports corruption in the
// [Checkup], and returns an error only if the WAL or the snapshot directory can't be read at all.
func Check(fs vfs.FS, dir, logDir string) (*Checkup, error) {
	fs = orOS(fs)
	log, err := wal.OpenSalvage(fs, logDir)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	found, unreadable := salvage(fs, dir, log)
	c := &Checkup{Log: log.Report, Salvaged: *found}
	if c.Snapshots, err = checkSnapshots(fs, dir, found.Cluster, fork.Of(log), found.snapshots); err != nil {
		return nil, err
	}
	c.Start = startError(log, c.Snapshots)
	if c.Start == nil {
		c.Start = unreadable
	}
	// If the WAL is corrupt, a start continues from the snapshot that covers the damage.
	c.SnapshotAhead = c.Start == nil && log.Corrupt == nil && c.Last.Index > log.Last.Index
	return c, nil
}

// Configuration returns the cluster's last known configuration.
func (s *Salvaged) Configuration() raft.Configuration { return s.config }

// Content returns the salvaged data as of the entry s.Last, in the form that [Restore] accepts. s.Begin and s.View
// must not be called afterwards.
func (s *Salvaged) Content() *state.Import { return s.state.Content() }

// View returns a read-only view of the salvaged data as of the entry s.Last, or nil if no data could be read.
func (s *Salvaged) View() *state.View {
	if s.state == nil {
		return nil
	}
	return s.state.View()
}

// CheckSnapshots verifies each snapshot in a member's data directory and returns the results. A snapshot that already
// has a result in the known list is not read again. A snapshot that a running member deletes during the check is
// omitted.
func CheckSnapshots(fs vfs.FS, dir string, cluster uint64, known ...CheckedSnapshot) ([]CheckedSnapshot, error) {
	return checkSnapshots(orOS(fs), dir, cluster, nil, known)
}

// checkSnapshots implements CheckSnapshots. Unless log is nil, it also rejects the snapshots of another history.
func checkSnapshots(fs vfs.FS, dir string, cluster uint64, log *fork.Log, known []CheckedSnapshot) ([]CheckedSnapshot, error) {
	snapshots, infos, err := openSnapshots(fs, dir, cluster)
	if err != nil {
		return nil, err
	}
	var list []CheckedSnapshot
	for _, info := range infos {
		if at := slices.IndexFunc(known, func(k CheckedSnapshot) bool { return k.Info == info }); at >= 0 {
			list = append(list, known[at])
		} else if err := verifySnapshot(snapshots, info.Last, log); !errors.Is(err, vfs.ErrNotExist) {
			list = append(list, CheckedSnapshot{Info: info, Err: err})
		}
	}
	return list, nil
}

func verifySnapshot(dir *snapshot.Dir, last raft.EntryID, log *fork.Log) error {
	file, err := dir.Open(last)
	if err != nil {
		return err
	}
	meta := file.Meta()
	if err := errors.Join(file.Verify(nil), file.Close()); err != nil || log == nil {
		return err
	}
	return log.Check(dir, meta)
}

// coversDamage reports whether the newest intact snapshot includes all corrupt entries of the WAL. If so, Open can
// repair the WAL without a peer (see coverDamage).
func coversDamage(log *wal.Salvage, snapshots []CheckedSnapshot) bool {
	for _, s := range slices.Backward(snapshots) {
		if s.Err == nil {
			return log.CoveredBy(s.Last)
		}
	}
	return false
}

// startError returns the error that Open would return for this WAL and these snapshots, or nil. It applies the same
// rules as Open, without modifying the disk.
func startError(log *wal.Salvage, snapshots []CheckedSnapshot) error {
	covered := false
	if log.Corrupt != nil {
		if covered = coversDamage(log, snapshots); !covered {
			return log.Corrupt
		}
	}
	rec := log.Recovered()
	if err := checkNotFenced(&Config{Member: raft.NodeID(rec.Member), Dir: log.Dir}, rec); err != nil {
		return err
	}
	if covered {
		return nil
	}
	infos := make([]snapshot.Info, len(snapshots))
	problems := map[raft.EntryID]error{}
	for i, s := range snapshots {
		infos[i], problems[s.Last] = s.Info, s.Err
	}
	var damaged []error
	for _, info := range usableSnapshots(rec, infos) {
		if problems[info.Last] == nil {
			return nil
		}
		damaged = append(damaged, problems[info.Last])
	}
	if rec.First > 1 {
		return noSnapshotError(rec, damaged)
	}
	return nil
}
