package recovery

import (
	"errors"
	"io"
	"path"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/internal/fork"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/wal"
)

// damagedLog is the locked WAL and snapshot directory of a member that can't start. It serves the intact
// entries and snapshots to peers, so that damaged members can repair each other without a quorum.
type damagedLog struct {
	why    error // why the member can't start; usually the error from replica.Open
	lock   io.Closer
	repair *repair      // nil unless data from peers can repair the disk
	intact *wal.Salvage // reads the undamaged parts of the WAL; nil if the WAL is unreadable
	dir    *snapshot.Dir
	// offered is the last entry of the newest intact snapshot, which peers may fetch from this member. It is zero if
	// there is no intact snapshot, or if this member's state may have diverged from the majority's.
	offered raft.EntryID

	// cluster and history describe the data on the disk. They are zero if the data is unreadable.
	cluster uint64
	history *History

	findings
}

func (s *starter) openDamaged(why error) (l *damagedLog, err error) {
	l = &damagedLog{why: why, history: &History{}}
	fs := l.watch(s.fs)
	defer fs.stop()
	if replica.Repairable(why) {
		l.repair, err = s.openRepair(fs, l)
		l.lock = l.repair
	} else {
		l.lock, err = wal.Lock(s.fs, s.cfg.LogDir)
	}
	if err != nil {
		return nil, l.wrapReadError(err)
	}
	if err := s.inspect(fs, l); err != nil {
		return nil, errors.Join(l.wrapReadError(err), l.close())
	}
	return l, nil
}

// inspect reads the disk, and records its history, its WAL damage and its intact snapshots in l.
func (s *starter) inspect(fs disk.FS, l *damagedLog) (err error) {
	if id, err := wal.Identify(fs, s.cfg.LogDir); err == nil {
		l.cluster = id.Cluster
	}
	if l.intact, err = wal.OpenSalvage(fs, s.cfg.LogDir); err != nil {
		l.walFault = err.Error()
		if l.repairable() {
			return err
		}
		return nil
	}
	if l.intact.Corrupt != nil {
		l.walFault = l.intact.Corrupt.Error()
	}
	l.mayOpen = l.walFault == "" && (errors.Is(l.why, wal.ErrCorrupt) || errors.Is(l.why, wal.ErrHardStateLost))
	l.cluster = l.intact.Super.Cluster
	if l.dir, err = s.openSnapshots(replica.SnapshotDir, l.cluster); err != nil {
		return err
	}
	st := diskStatus(l.intact, l.dir)
	l.history = HistoryOf(&st)
	// Offer peers no snapshot if this member's state has diverged from the majority's. Offer none either if the WAL's
	// superblock is lost (ErrHardStateLost), because the superblock is where a divergence would be recorded.
	if errors.Is(l.why, replica.ErrDiverged) || errors.Is(l.why, wal.ErrHardStateLost) {
		return nil
	}
	return s.inspectSnapshots(fs, l)
}

func (s *starter) inspectSnapshots(fs disk.FS, l *damagedLog) (err error) {
	if l.walFault == "" && !l.mayOpen && replica.Repairable(l.why) {
		// The WAL is intact, so replica.Open must have failed to load a snapshot. Valid checksums don't prove that a
		// snapshot can be loaded, so run replica.Check, which loads it.
		checkup, err := replica.Check(fs, s.cfg.Dir, s.cfg.LogDir)
		if err != nil {
			return err
		}
		l.snapshots, l.mayOpen = checkup.Snapshots, checkup.Start == nil
	} else if l.snapshots, err = replica.CheckSnapshots(fs, s.cfg.Dir, l.cluster); err != nil {
		return err
	}
	for i := range l.snapshots {
		file := &l.snapshots[i]
		if file.Err == nil {
			file.Err = fork.Of(l.intact).CheckFile(l.dir, file.Last)
		}
		if file.Err == nil {
			l.offered = file.Last
		}
	}
	l.mayOpen = l.mayOpen || l.offered.Index > 0 && l.intact.CoveredBy(l.offered)
	return nil
}

func (s *starter) openSnapshots(folder string, cluster uint64) (*snapshot.Dir, error) {
	return snapshot.OpenDir(snapshot.Options{FS: s.fs, Path: path.Join(s.cfg.Dir, folder), Cluster: cluster, Benches: s.cfg.SnapshotBenches})
}

// repairable reports whether entries or snapshots fetched from peers can make the disk usable again.
func (l *damagedLog) repairable() bool { return l.repair != nil }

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

// copiesBytesMax bounds the total size of the entries in one response to a peer.
const copiesBytesMax = 1 << 20

// NewestSnapshot implements [Intact]. It opens the newest intact snapshot for sending to a peer.
func (l *damagedLog) NewestSnapshot() (*snapshot.Sender, error) {
	if l.offered.Index == 0 {
		return nil, errors.New("this member has no usable snapshot")
	}
	return l.dir.OpenToSend(l.offered)
}

// Copies implements [Intact]. It returns those of the wanted entries that are undamaged, up to copiesBytesMax.
func (l *damagedLog) Copies(wanted wal.Wanted) ([]raft.Entry, error) {
	if l.intact == nil {
		return nil, errors.New("this member's WAL is unreadable")
	}
	return l.intact.Intact(wanted, copiesBytesMax), nil
}
