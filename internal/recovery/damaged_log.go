package recovery

import (
	"errors"
	"io"
	"path"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/replica"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/wal"
)

// damagedLog is the locked disk of a member that can't start. It gives peers the parts that
// are intact, so damaged members repair each other without a quorum.
type damagedLog struct {
	why    error // the error of replica.Open
	lock   io.Closer
	repair *repair      // nil: the disk lacks more than peers have copies of
	intact *wal.Salvage // nil: the WAL is unreadable
	dir    *snapshot.Dir
	// offered is the newest intact snapshot; zero if there is none, or the state is in doubt.
	offered raft.EntryID

	// cluster and history describe the data; they are zero if none is readable.
	cluster uint64
	history *History
	// standing is nil unless the data is intact, and at most older than the peers remember.
	standing *Standing
	// recovered and status are set together with standing.
	recovered *wal.Recovered
	status    *raft.Status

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
		return nil, l.blame(err)
	}
	if err := s.inspect(fs, l); err != nil {
		return nil, errors.Join(l.blame(err), l.close())
	}
	return l, nil
}

// inspect finds the disk's history and its intact snapshots.
func (s *starter) inspect(fs disk.FS, l *damagedLog) (err error) {
	if id, err := wal.Identify(fs, s.cfg.LogDir); err == nil {
		l.cluster = id.Cluster
	}
	if l.intact, err = wal.OpenSalvage(fs, s.cfg.LogDir); err != nil {
		if l.walFault = err.Error(); l.repairable() {
			return err
		}
		return nil
	}
	if l.intact.Corrupt != nil {
		l.walFault = l.intact.Corrupt.Error()
	}
	l.mayOpen = l.walFault == "" && (errors.Is(l.why, wal.ErrCorrupt) || errors.Is(l.why, wal.ErrAmnesiac))
	l.cluster = l.intact.Super.Cluster
	if l.dir, err = s.openSnapshots(replica.SnapshotDir, l.cluster); err != nil {
		return err
	}
	st := diskStatus(l.intact, l.dir)
	l.history = HistoryOf(&st)
	if reverted := errors.Is(l.why, replica.ErrForgotten); l.walFault == "" && (reverted || errors.Is(l.why, errPeersReverted)) {
		l.recovered, l.status = l.intact.Recovered(), &st
		l.standing = standingOf(l.recovered, l.status, reverted)
	}
	// A lost superblock may have recorded that the member's state was outvoted.
	if errors.Is(l.why, replica.ErrOutvoted) || errors.Is(l.why, wal.ErrAmnesiac) {
		return nil
	}
	return s.inspectSnapshots(fs, l)
}

func (s *starter) inspectSnapshots(fs disk.FS, l *damagedLog) (err error) {
	if l.walFault == "" && !l.mayOpen && replica.Repairable(l.why) {
		// No snapshot could be loaded. Valid checksums don't prove that the next attempt succeeds.
		checkup, err := replica.Check(fs, s.cfg.Dir, s.cfg.LogDir)
		if err != nil {
			return err
		}
		l.snapshots, l.mayOpen = checkup.Snapshots, checkup.Start == nil
	} else if l.snapshots, err = replica.CheckSnapshots(fs, s.cfg.Dir, l.cluster); err != nil {
		return err
	}
	for _, file := range l.snapshots {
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

// summary returns the History that peers receive.
func (l *damagedLog) summary() *History {
	h := *l.history
	if l.standing != nil {
		standing := *l.standing
		h.Standing = &standing
	}
	return &h
}

// repairable reports whether copies from peers can make the disk usable again.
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
