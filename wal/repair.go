package wal

import (
	"errors"
	"fmt"
	"io"
	"sort"

	"github.com/holdfast-db/holdfast/raft"
)

// Repair repairs a log that [Open] rejects because some entries are corrupt (docs/reference/log-format.md, recovery
// step 9). The caller fetches the entries that [Repair.Missing] lists from other members, passes them to
// [Repair.Put], and calls [Repair.Finish]. The caller must call [Repair.Close] whether or not the repair
// succeeds.
//
// One peer's copy is enough, and no quorum is needed. An index and a term identify an entry across the
// cluster, and two logs that contain the same entry agree on all earlier entries (log matching, Raft §5.3).
type Repair struct {
	o       Options
	lock    io.Closer
	r       *replay
	fetched map[raft.Index]raft.Entry
	oldLast raft.Index // the log's last index before the repair
}

// OpenRepair locks a log for repair with data from peers. The log may have corrupt entries, or may be
// intact but have lost the snapshot file that it depends on. If peers can't repair the log, OpenRepair
// returns the same error as [Open].
func OpenRepair(o Options) (*Repair, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	lock, err := Lock(o.FS, o.Dir)
	if err != nil {
		return nil, err
	}
	r, err := replayLog(o.FS, o.Dir, o.SegmentBytes)
	corrupt := (*CorruptError)(nil)
	if err != nil && !(errors.As(err, &corrupt) && corrupt.Repairable()) {
		return nil, errors.Join(err, lock.Close())
	}
	return &Repair{o: o, lock: lock, r: r, fetched: map[raft.Index]raft.Entry{}, oldLast: r.state.last.Index}, nil
}

// Repairable reports whether the log can be repaired from peers: only entries are lost, and their indexes are
// known.
func (e *CorruptError) Repairable() bool { return e.Reason == "" && len(e.Faults) > 0 }

// Missing returns the ranges of entries that still have to be fetched.
func (m *Repair) Missing() (list []Wanted) {
	for _, f := range m.r.state.faults {
		w := Wanted{First: f.First, Last: f.Last, End: f.end}
		for w.First <= w.Last && m.isFetched(w.First) {
			w.First++
		}
		for w.First < w.Last && m.isFetched(w.Last) {
			w.Last--
		}
		if w.First <= w.Last {
			list = append(list, w)
		}
	}
	return list
}

func (m *Repair) isFetched(i raft.Index) bool { _, ok := m.fetched[i]; return ok }

// Put accepts entries that a peer returned for the ranges from [Repair.Missing]. It keeps the entries that
// match missing ones, and returns their number.
func (m *Repair) Put(entries []raft.Entry) (kept int) {
	for _, e := range entries {
		if !m.isFetched(e.Index) && m.isMissing(e) {
			m.fetched[e.Index] = e
			kept++
		}
	}
	return kept
}

// isMissing reports whether e is a valid copy of a lost entry. e must match the lost entry's term and CRC,
// where those survive. If the term is lost too, e.Term must lie between the known terms that bound the lost
// range.
func (m *Repair) isMissing(e raft.Entry) bool {
	faults := m.r.state.faults
	n := sort.Search(len(faults), func(i int) bool { return faults[i].Last >= e.Index })
	if n == len(faults) || e.Index < faults[n].First || raft.EntryCRC(e) != e.CRC {
		return false
	}
	f, k := faults[n], int(e.Index-faults[n].First)
	if f.Known() {
		return f.Terms[k] == e.Term && (k >= len(f.CRCs) || f.CRCs[k] == e.CRC)
	}
	before, _ := m.r.state.term(f.First - 1)
	return before <= e.Term && e.Term <= f.end.Term && (e.Index < f.end.Index || e.Term == f.end.Term)
}

// Finish durably writes the fetched entries to the log and closes it, so that the next [Open] succeeds. It
// returns an error if entries are still missing. If the process crashes during Finish, the repair can be
// repeated.
func (m *Repair) Finish() error {
	if left := m.Missing(); len(left) > 0 {
		return fmt.Errorf("wal: entries %d to %d are still missing", left[0].First, left[0].Last)
	}
	if err := verifyStorable(m.r.state.snapshot); err != nil { // the snapshot may come from Cover or Install
		return err
	}
	if err := m.adoptConfigs(); err != nil {
		return err
	}
	l := newLog(m.o, m.r)
	l.lock, m.lock = m.lock, nil
	err := l.openFiles(m.r)
	if err == nil {
		err = l.startAfterRecovery(m.r, m.entryReader(l))
	}
	if err == nil {
		err = l.writeRepairs(m.repairs(l.state.faults))
	}
	if err != nil {
		return errors.Join(err, l.release())
	}
	return l.Close()
}

// adoptConfigs adds the fetched configuration entries to the log's state, so that the superblock records the
// newest configuration.
func (m *Repair) adoptConfigs() error {
	for _, e := range m.repairs(m.r.state.faults) {
		if e.Type != raft.EntryConfig {
			continue
		}
		config, err := raft.DecodeConfiguration(e.Data)
		if err != nil {
			return fmt.Errorf("wal: fetched configuration entry %v: %w", e.ID(), err)
		}
		m.r.state.insertConfig(raft.ConfigAt{At: e.ID(), Config: config})
	}
	return nil
}

// repairs returns the fetched copies of the entries in the given corrupt ranges.
func (m *Repair) repairs(faults []Fault) (entries []raft.Entry) {
	for _, f := range faults {
		for i := f.First; i <= f.Last; i++ {
			entries = append(entries, m.fetched[i])
		}
	}
	return entries
}

// entryReader returns a function that reads the entries in [from, to]. The function prefers fetched entries,
// and reads the others from l.
func (m *Repair) entryReader(l *Log) func(from, to raft.Index) ([]raft.Entry, error) {
	return func(from, to raft.Index) (all []raft.Entry, err error) {
		for from <= to {
			if e, ok := m.fetched[from]; ok {
				all, from = append(all, e), from+1
				continue
			}
			end := from
			for end < to && !m.isFetched(end+1) {
				end++
			}
			entries, err := l.readAll(from, end)
			if err != nil {
				return nil, err
			}
			all, from = append(all, entries...), end+1
		}
		return all, nil
	}
}

// Close releases the log's lock, unless Finish has already released it.
func (m *Repair) Close() error {
	if m.lock == nil {
		return nil
	}
	lock := m.lock
	m.lock = nil
	return lock.Close()
}

// Covers reports whether a snapshot that ends at the given entry would make some corrupt entries unnecessary,
// so that they need not be repaired. The snapshot must be newer than the log's start and include at least one
// corrupt entry, and its last entry must be in the log or after the log's end. For a snapshot that conflicts
// with the log, see [Repair.Install].
func (m *Repair) Covers(last raft.EntryID) bool {
	s := &m.r.state
	return len(s.faults) > 0 && s.faults[0].First <= last.Index && last.Index > max(s.snapshot.Last.Index, s.prev.Index) &&
		(last.Index > s.last.Index && last.Term >= s.last.Term || m.contains(last))
}

// contains reports whether the given entry is known to be part of the log, either as a copy fetched from a peer
// or as a local entry. A corrupt entry whose term is lost does not count.
func (m *Repair) contains(id raft.EntryID) bool {
	if e, ok := m.fetched[id.Index]; ok {
		return e.ID() == id
	}
	return m.r.state.contains(id) && m.r.state.termKnown(id.Index)
}

// Cover compacts the log up to a newer snapshot, which must be durable, so that corrupt log entries which
// the snapshot covers need not be fetched. It returns false and changes nothing unless [Repair.Covers] is true.
// [Repair.Finish] makes the change durable.
func (m *Repair) Cover(meta raft.SnapshotMeta) bool {
	if !m.Covers(meta.Last) {
		return false
	}
	s := &m.r.state
	if meta.Last.Index > s.last.Index { // the snapshot replaces the whole log (Raft §7)
		s.reset(meta)
		m.r.noteReset(meta)
		return true
	}
	s.compactToSnapshot(meta)
	return true
}
