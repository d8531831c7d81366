package recovery

import (
	"errors"
	"io"
	"path"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/replica"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/wal"
)

// damagedLog is the locked disk of a member that can't start. It gives peers the parts that
// are intact, so damaged members repair each other without a quorum.
type damagedLog struct {
	lock   io.Closer
	repair *repair      // nil: the disk lacks more than peers have copies of
	intact *wal.Salvage // nil: the WAL is unreadable
	dir    *snapshot.Dir
	// offered is the newest intact snapshot; zero if there is none, or the state is in doubt.
	offered raft.EntryID

	// cluster and history describe the data; they are zero if none is readable.
	cluster uint64
	history *History
}

func (s *starter) openDamaged(why error) (l *damagedLog, err error) {
	l = &damagedLog{history: &History{}}
	if replica.Repairable(why) {
		l.repair, err = s.openRepair(l)
		l.lock = l.repair
	} else {
		l.lock, err = wal.Lock(s.fs, s.cfg.LogDir)
	}
	if err != nil {
		return nil, err
	}
	if err := s.inspect(l, why); err != nil {
		return nil, errors.Join(err, l.close())
	}
	return l, nil
}

// inspect finds the disk's history and its intact snapshots.
func (s *starter) inspect(l *damagedLog, why error) (err error) {
	if id, err := wal.Identify(s.fs, s.cfg.LogDir); err == nil {
		l.cluster = id.Cluster
	}
	if l.intact, err = wal.OpenSalvage(s.fs, s.cfg.LogDir); err != nil {
		if l.repairable() {
			return err
		}
		return nil
	}
	l.cluster = l.intact.Super.Cluster
	if l.dir, err = s.openSnapshots(replica.SnapshotDir, l.cluster); err != nil {
		return err
	}
	st := diskStatus(l.intact, l.dir)
	l.history = HistoryOf(&st)
	// A lost superblock may have recorded that the member's state was outvoted.
	if errors.Is(why, replica.ErrOutvoted) || errors.Is(why, wal.ErrAmnesiac) {
		return nil
	}
	snapshots, err := replica.CheckSnapshots(s.fs, s.cfg.Dir, l.cluster)
	if l.repairable() {
		l.repair.takeStock(snapshots, why)
	}
	for _, file := range snapshots {
		if file.Err == nil {
			l.offered = file.Last
		}
	}
	return err
}

func (s *starter) openSnapshots(folder string, cluster uint64) (*snapshot.Dir, error) {
	return snapshot.OpenDir(snapshot.Options{FS: s.fs, Path: path.Join(s.cfg.Dir, folder), Cluster: cluster, Benches: s.cfg.SnapshotBenches})
}

// repairable reports whether copies from peers can make the disk usable again.
func (l *damagedLog) repairable() bool { return l.repair != nil }

// readsAgain reports whether the WAL failed to open, but the inspection then found it intact.
func (l *damagedLog) readsAgain(why error) bool {
	refused := errors.Is(why, wal.ErrCorrupt) || errors.Is(why, wal.ErrAmnesiac)
	return refused && !l.repairable() && l.intact != nil && l.intact.Corrupt == nil
}

// close releases the files. It may be called twice.
func (l *damagedLog) close() (err error) {
	if l.lock != nil {
		err = l.lock.Close()
	}
	if l.intact != nil {
		err = errors.Join(err, l.intact.Close())
	}
	l.lock, l.repair, l.intact = nil, nil, nil
	return err
}

// copiesBytesMax bounds the entries of one response to a peer.
const copiesBytesMax = 1 << 20

// NewestSnapshot implements Intact.
func (l *damagedLog) NewestSnapshot() (*snapshot.Sender, error) {
	if l.offered.Index == 0 {
		return nil, errors.New("this member has no usable snapshot")
	}
	return l.dir.OpenToSend(l.offered)
}

// Copies implements Intact.
func (l *damagedLog) Copies(wanted wal.Wanted) ([]raft.Entry, error) {
	if l.intact == nil {
		return nil, errors.New("this member's WAL is unreadable")
	}
	return l.intact.Intact(wanted, copiesBytesMax), nil
}
