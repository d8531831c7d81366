package recovery

import (
	"errors"
	"fmt"
	"io"
	"path"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/replica"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/wal"
)

// damagedLog is the log of a member that can't start, locked: nobody recovers a cluster from
// it meanwhile. Entries that are missing in it are fetched from other members, and those that
// it still has are given to members that lack them: with each committed entry intact on some
// disk, damaged members help each other, with no quorum.
type damagedLog struct {
	s    *starter
	mend *wal.Mend // nil: it lacks more than entries
	lock io.Closer // nil: mend holds it

	intact *wal.Salvage // nil: nothing can be read
	dir    *snapshot.Dir
	// offersSnapshots: the member's state is not in doubt.
	offersSnapshots bool
	from            map[string]int

	// cluster and history describe the data; they are zero if none is readable.
	cluster uint64
	history *History
}

func (s *starter) openDamaged(why error) (l *damagedLog, err error) {
	l = &damagedLog{s: s, from: map[string]int{}, history: &History{}}
	corrupt := (*wal.CorruptError)(nil)
	if errors.As(why, &corrupt) && corrupt.Mendable() {
		l.mend, err = wal.OpenMend(wal.Options{FS: s.fs, Dir: s.cfg.LogDir, SegmentBytes: s.cfg.SegmentBytes, Salt: s.cfg.Rand.Uint64})
	} else {
		l.lock, err = wal.Lock(s.fs, s.cfg.LogDir)
	}
	if err != nil {
		return nil, err
	}
	if id, err := wal.Identify(s.fs, s.cfg.LogDir); err == nil {
		l.cluster = id.Cluster
	}
	if l.intact, err = wal.OpenSalvage(s.fs, s.cfg.LogDir); err != nil && l.mend == nil {
		return l, nil
	}
	if err == nil {
		l.cluster, l.offersSnapshots = l.intact.Super.Cluster, l.mend != nil
		l.dir, err = snapshot.OpenDir(snapshot.Options{FS: s.fs, Path: path.Join(s.cfg.Dir, replica.SnapshotDir), Cluster: l.cluster, Benches: s.cfg.SnapshotBenches})
	}
	if err != nil {
		return nil, errors.Join(err, l.close())
	}
	st := diskStatus(l.intact, l.dir)
	l.history = HistoryOf(&st)
	return l, nil
}

// repairable reports whether copies from peers can make the disk usable again.
func (l *damagedLog) repairable() bool { return l.mend != nil }

// sources lists the peers of this disk's history. In any other history the same index and term
// name a different entry.
func (l *damagedLog) sources() (urls []string) {
	for i, r := range l.s.host.Survey(l.s.set.Others) {
		// A waiting member of an earlier release sends no cluster ID, but checks that of a request.
		known := r.Err == nil || errors.Is(r.Err, ErrHasData)
		if known && (r.Cluster == l.cluster || r.Cluster == 0) && Relate(l.history, r.History) == Same {
			urls = append(urls, l.s.set.Others[i])
		}
	}
	return urls
}

// close gives the files up. It may be called twice.
func (l *damagedLog) close() error {
	var errs []error
	if l.mend != nil {
		errs = append(errs, l.mend.Close())
	}
	if l.lock != nil {
		errs = append(errs, l.lock.Close())
	}
	if l.intact != nil {
		errs = append(errs, l.intact.Close())
	}
	l.mend, l.lock, l.intact = nil, nil, nil
	return errors.Join(errs...)
}

// copiesBytesMax bounds the entries of one answer to another member.
const copiesBytesMax = 1 << 20

// NewestSnapshot implements Intact.
func (l *damagedLog) NewestSnapshot() (*snapshot.Sender, error) {
	if !l.offersSnapshots {
		return nil, errors.New("this member's snapshots are of no use")
	}
	return l.dir.OpenNewestToSend()
}

// Copies implements Intact.
func (l *damagedLog) Copies(wanted wal.Wanted) ([]raft.Entry, error) {
	if l.intact == nil {
		return nil, errors.New("this member's log can't be read")
	}
	return l.intact.Intact(wanted, copiesBytesMax), nil
}

// fetch asks each of the others for what is missing, and mends the log if they have it.
// unmended says what each answered, if they don't.
func (l *damagedLog) fetch() (mended bool, unmended, err error) {
	if l.mend == nil {
		return false, nil, nil
	}
	var failures []error
	sources := l.sources()
	for _, fetch := range []func(string) error{l.fetchEntries, l.fetchSnapshot, l.fetchEntries} {
		for _, u := range sources {
			if len(l.mend.Missing()) == 0 {
				break
			}
			if err := fetch(u); err != nil {
				failures = append(failures, fmt.Errorf("%s: %w", u, err))
			}
		}
	}
	if left := l.mend.Missing(); len(left) > 0 {
		return false, errors.Join(append(failures, fmt.Errorf("no member that answers has entries %d to %d", left[0].First, left[0].Last))...), nil
	}
	err = l.mend.Finish()
	l.mend = nil // it has given the log up
	if err == nil {
		l.s.host.Warn("the log is whole again", "entries-from", l.from)
	}
	return err == nil, nil, err
}

// fetchSnapshot takes one member's newest snapshot for entries that nobody has any more.
func (l *damagedLog) fetchSnapshot(u string) error {
	meta, err := l.s.host.Snapshot(u, l.mend.Missing()[0], l.dir, l.mend.Covers)
	if err == nil {
		err = replica.MarkCopied(l.s.fs, l.s.cfg.Dir, meta.Last.Index)
	}
	if err == nil && l.mend.Cover(meta) {
		l.from[u+" (snapshot)"]++
	}
	return err
}

// fetchEntries takes from one member what it has.
func (l *damagedLog) fetchEntries(u string) error {
	for i := 0; i < len(l.mend.Missing()); {
		entries, err := l.s.host.Entries(u, l.mend.Missing()[i])
		if err != nil {
			return err
		}
		kept := l.mend.Put(entries)
		if l.from[u] += kept; kept == 0 {
			i++ // it doesn't have these; the next ones may be there
		}
	}
	return nil
}
