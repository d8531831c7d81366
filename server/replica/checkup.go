package replica

import (
	"errors"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/state"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/vfs"
	"github.com/holdfast-db/holdfast/wal"
)

// Checkup is what a stopped member's directories hold, and what a start makes of that.
type Checkup struct {
	Log wal.Report
	// Snapshots are all that are there, oldest first.
	Snapshots []CheckedSnapshot
	// Start is why Open would fail; nil if it wouldn't. Forgetful tells whether the
	// cluster can help.
	Start error

	// Salvaged is how far the data goes.
	Salvaged
}

// CheckedSnapshot is a snapshot that was read as a whole.
type CheckedSnapshot struct {
	snapshot.Info
	Err error // why it can't be used
}

// Check reads all of a member's directories and changes nothing. The error is about a log
// of which nothing can be read.
func Check(fs vfs.FS, dir, logDir string) (*Checkup, error) {
	fs = orOS(fs)
	log, err := wal.OpenSalvage(fs, logDir)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	found, unreadable := salvage(fs, dir, log)
	c := &Checkup{Log: log.Report, Salvaged: *found}
	if c.Snapshots, err = CheckSnapshots(fs, dir, found.Cluster, found.snapshots...); err != nil {
		return nil, err
	}
	c.Start = startError(log, c.Snapshots)
	if c.Start == nil {
		c.Start = unreadable
	}
	return c, nil
}

// Configuration lists the members that the cluster had.
func (s *Salvaged) Configuration() raft.Configuration { return s.config }

// Content returns the data at Last, for Restore. Begin and View must not be called afterwards.
func (s *Salvaged) Content() *state.Import { return s.state.Content() }

// View returns the data at Last; nil if none can be read.
func (s *Salvaged) View() *state.View {
	if s.state == nil {
		return nil
	}
	return s.state.View()
}

// CheckSnapshots reads a member's snapshots, except for those that are known already. One that
// a running member removes meanwhile is left out.
func CheckSnapshots(fs vfs.FS, dir string, cluster uint64, known ...CheckedSnapshot) ([]CheckedSnapshot, error) {
	fs = orOS(fs)
	snapshots, infos, err := openSnapshots(fs, dir, cluster)
	if err != nil {
		return nil, err
	}
	var list []CheckedSnapshot
	for _, info := range infos {
		if at := slices.IndexFunc(known, func(k CheckedSnapshot) bool { return k.Info == info }); at >= 0 {
			list = append(list, known[at])
		} else if err := verifySnapshot(snapshots, info.Last); !errors.Is(err, vfs.ErrNotExist) {
			list = append(list, CheckedSnapshot{Info: info, Err: err})
		}
	}
	return list, nil
}

func verifySnapshot(dir *snapshot.Dir, last raft.EntryID) error {
	file, err := dir.Open(last)
	if err != nil {
		return err
	}
	return errors.Join(file.Verify(nil), file.Close())
}

// coversDamage reports whether coverDamage would succeed.
func coversDamage(log *wal.Salvage, snapshots []CheckedSnapshot) bool {
	for _, s := range slices.Backward(snapshots) {
		if s.Err == nil {
			return log.CoveredBy(s.Last)
		}
	}
	return false
}

// startError returns why Open would fail. It decides by the same rules.
func startError(log *wal.Salvage, snapshots []CheckedSnapshot) error {
	covered := false
	if log.Corrupt != nil {
		if covered = coversDamage(log, snapshots); !covered {
			return log.Corrupt
		}
	}
	rec := log.Recovered()
	if err := checkRemembered(&Config{Member: raft.NodeID(rec.Member), Dir: log.Dir}, rec); err != nil {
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
	for _, info := range reachable(rec, infos) {
		if problems[info.Last] == nil {
			return nil
		}
		damaged = append(damaged, problems[info.Last])
	}
	if rec.First > 1 {
		return unreached(rec, damaged)
	}
	return nil
}
