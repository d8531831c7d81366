// Package fork compares a member's WAL with a peer's log or with a snapshot, to find where their histories diverge.
//
// An index and a term identify an entry only within one history. Suppose that the WAL's volume is put back from a copy
// that ends at entry 10, while the volume with the snapshots stays:
//
//	abandoned history   … 10@2  11@3 … 40@3     a snapshot named 40@3 remains
//	the WAL             … 10@2  11@3 … 50@3     another election has repeated term 3
//
// The snapshot's name now matches an entry of the WAL, but the snapshot lacks the writes in the WAL's entries 11 to 40.
// Only the stamps ([raft.Stamp]) in the two entries 11@3 differ. Every reader that combines a snapshot with the WAL
// therefore calls [Log.Check] first.
package fork

import (
	"errors"
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/wal"
)

// ErrAbandoned means that a snapshot is intact, but belongs to another history than the WAL.
var ErrAbandoned = errors.New("it belongs to another history than the WAL, probably because the WAL was put back from an older copy")

// Log is the evidence in a member's WAL.
type Log struct {
	Recovered *wal.Recovered
	Faults    []wal.Fault
	// Entry returns the entry at an index from Recovered.First to Recovered.Last, or nil if the entry is unreadable.
	Entry func(raft.Index) *raft.Entry
}

// Of returns the evidence in a WAL that may be damaged.
func Of(log *wal.Salvage) *Log {
	entry := func(i raft.Index) *raft.Entry { return EntryAt(log, i) }
	return &Log{Recovered: log.Recovered(), Faults: log.Faults, Entry: entry}
}

// EntryAt returns the entry at index i, or nil if that entry is missing or damaged.
func EntryAt(log *wal.Salvage, i raft.Index) *raft.Entry {
	if entries := log.Intact(wal.Wanted{First: i, Last: i}, 1); len(entries) > 0 {
		return &entries[0]
	}
	return nil
}

// Find returns the first index at which the WAL provably differs from another log, or 0 if no difference can be proven.
// The other log is described by its stamps up to the index upTo. Find also compares the entries after a damaged range
// and after the commit index.
func (l *Log) Find(stamps raft.Stamps, upTo raft.Index) raft.Index {
	var forks []raft.Index
	for _, first := range l.Recovered.Terms {
		if first.Index <= upTo && l.differsAt(first.Index, stamps) {
			forks = append(forks, first.Index)
		}
	}
	for k, stamp := range stamps {
		// Every stamp except the first marks the start of a term in the other log.
		beginsTerm := k > 0 && stamps[k-1].Value != 0
		if stamp.Index <= upTo && l.differsAt(stamp.Index, stamps) || beginsTerm && l.damagedWithinTerm(stamp.Index) {
			forks = append(forks, stamp.Index)
		}
	}
	if len(forks) == 0 {
		return 0
	}
	return slices.Min(forks)
}

// differsAt reports whether the WAL's entry i has another stamp than the other log. Either entry may have no stamp.
func (l *Log) differsAt(i raft.Index, stamps raft.Stamps) bool {
	if i < l.Recovered.First || i > l.Recovered.Last {
		return false
	}
	e := l.Entry(i)
	return e != nil && (raft.Stamps{{Index: i - 1}}).With(e).Differ(stamps, i)
}

// damagedWithinTerm reports whether entry i lies in a damaged range across which the WAL's term is constant. The entry
// is then known not to begin a term, although it is unreadable.
func (l *Log) damagedWithinTerm(i raft.Index) bool {
	rec := l.Recovered
	return slices.ContainsFunc(l.Faults, func(f wal.Fault) bool {
		return rec.First <= f.First && f.First <= i && i <= f.Last && TermAt(rec, f.First-1) == TermAt(rec, f.Last)
	})
}

// Witnesses returns the evidence that another log must match before it may repair the WAL, or false if the stamps suffice.
// The other log is described as for [Log.Find]. stateless is true if no snapshot holds the stamps of the compacted entries.
//
// The WAL may have lost the only stamp that tells two leaders of a term apart. A later stamp that both logs have closes that
// gap. So does one identical entry, because the two leaders' entries differ too. The witnesses are an intact entry, which
// is as late as possible, and a damaged entry whose checksum has survived.
func (l *Log) Witnesses(stamps raft.Stamps, upTo raft.Index, stateless bool) (entries []raft.Entry, needed bool) {
	rec := l.Recovered
	var lost wal.Fault // the last range that may hide a stamp
	if stateless {
		lost.Last = rec.Prev.Index
	}
	for _, f := range l.Faults {
		if TermAt(rec, f.First-1) != TermAt(rec, f.Last) {
			lost = f
		}
	}
	common := func(s raft.Stamp) bool {
		return s.Value != 0 && lost.Last < s.Index && s.Index <= min(upTo, rec.Last) && l.Entry(s.Index) != nil && !l.differsAt(s.Index, stamps)
	}
	if lost.Last == 0 || slices.ContainsFunc(stamps, common) {
		return nil, false
	}
	if at := l.lastIntact(max(upTo, lost.Last+1)); at > lost.Last {
		if e := l.Entry(at); e != nil {
			entries = append(entries, *e)
		}
	}
	if n := len(lost.CRCs); n > 0 && n == len(lost.Terms) {
		entries = append(entries, raft.Entry{Index: lost.Last, Term: lost.Terms[n-1], CRC: lost.CRCs[n-1]})
	}
	return entries, true
}

// lastIntact returns the highest index up to upTo that is neither in a damaged range nor beyond the WAL's end.
func (l *Log) lastIntact(upTo raft.Index) raft.Index {
	at := min(upTo, l.Recovered.Last)
	for _, f := range slices.Backward(l.Faults) {
		if f.First <= at && at <= f.Last {
			at = f.First - 1
		}
	}
	return at
}

// Check returns an error that wraps [ErrAbandoned] if the snapshot that meta describes provably belongs to another
// history than the WAL. dir is the member's snapshot directory.
func (l *Log) Check(dir *snapshot.Dir, meta raft.SnapshotMeta) error {
	if l.contradicts(meta) || l.otherLineage(meta) || l.BaseHasOtherLineage(meta) || l.baseContradicts(dir, meta) {
		return fmt.Errorf("snapshot %s is not used: %w", snapshot.FileName(meta.Last), ErrAbandoned)
	}
	return nil
}

// CheckFile is [Log.Check] for a file in dir. An unreadable file proves nothing, so CheckFile returns nil for that file.
func (l *Log) CheckFile(dir *snapshot.Dir, last raft.EntryID) error {
	meta, ok := ReadMeta(dir, last)
	if !ok {
		return nil
	}
	return l.Check(dir, meta)
}

// contradicts reports whether the WAL's entries prove that the snapshot belongs to another history.
//
// A difference alone is no proof: the WAL may end with uncommitted entries that a leader's snapshot was about to
// replace. But one history never has two committed entries at an index, or two leaders in a term.
func (l *Log) contradicts(meta raft.SnapshotMeta) bool {
	rec := l.Recovered
	at := l.Find(meta.Stamps, meta.Last.Index)
	if at == 0 {
		return false
	}
	sameTerm := func(first raft.EntryID) bool { return first.Index > at && first.Term == meta.Last.Term }
	return at <= rec.HardState.Commit || TermAt(rec, at) == meta.Last.Term || slices.ContainsFunc(rec.Terms, sameTerm)
}

// otherLineage reports whether the snapshot's name matches an entry of the WAL, although the WAL has another lineage ID
// at that entry. The stamps can't show that difference if the WAL no longer holds the first entry of a term.
func (l *Log) otherLineage(meta raft.SnapshotMeta) bool {
	rec, at := l.Recovered, meta.Last.Index
	matchesLater := at > rec.Snapshot.Last.Index && TermAt(rec, at) == meta.Last.Term && len(l.Faults) == 0
	if meta.Last != rec.Snapshot.Last && !matchesLater {
		return false
	}
	own := rec.Snapshot.Config
	for _, c := range rec.Configs {
		if own.At.Index < c.At.Index && c.At.Index <= at {
			own = c
		}
	}
	ours, theirs := own.Config.Lineage.ID, meta.Config.Config.Lineage.ID
	return ours != 0 && theirs != 0 && ours != theirs
}

// BaseHasOtherLineage reports whether a snapshot's lineage ID contradicts that of the snapshot that the WAL names. The WAL
// records its snapshot's lineage, so this evidence needs neither that file nor a matching name.
//
// Within one history, only a forced start changes the ID. Two IDs are therefore consistent only if the later snapshot's
// lineage was forced after the end of the earlier snapshot.
func (l *Log) BaseHasOtherLineage(meta raft.SnapshotMeta) bool {
	earlier, later := l.Recovered.Snapshot, meta
	if earlier.Last.Index > later.Last.Index {
		earlier, later = later, earlier
	}
	from, to := earlier.Config.Config.Lineage, later.Config.Config.Lineage
	forcedSince := to.Origin == raft.Forced && to.Index > earlier.Last.Index
	return from.ID != 0 && to.ID != 0 && from.ID != to.ID && !forcedSince
}

// baseContradicts compares a snapshot with the snapshot that the WAL names, which has the stamps of the compacted entries.
func (l *Log) baseContradicts(dir *snapshot.Dir, meta raft.SnapshotMeta) bool {
	last := l.Recovered.Snapshot.Last
	if last.Index == 0 || last == meta.Last {
		return false
	}
	base, ok := ReadMeta(dir, last)
	return ok && base.Stamps.Differ(meta.Stamps, min(last.Index, meta.Last.Index)) && !l.contradicts(base)
}

// ReadMeta returns the metadata of a snapshot file, and whether the file is readable.
func ReadMeta(dir *snapshot.Dir, last raft.EntryID) (raft.SnapshotMeta, bool) {
	file, err := dir.Open(last)
	if err != nil {
		return raft.SnapshotMeta{}, false
	}
	defer file.Close()
	return file.Meta(), true
}

// TermAt returns the term of an entry, or 0 for an index outside the WAL.
func TermAt(rec *wal.Recovered, i raft.Index) raft.Term {
	if i < rec.Prev.Index || i > rec.Last {
		return 0
	}
	for _, first := range slices.Backward(rec.Terms) {
		if first.Index <= i {
			return first.Term
		}
	}
	return rec.Prev.Term
}
