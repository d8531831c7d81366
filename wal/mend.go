package wal

import (
	"errors"
	"fmt"
	"io"
	"sort"

	"github.com/holdfast-db/holdfast/raft"
)

// Mend is a log that Open refuses because entries in it are damaged, while they are fetched
// from other members (docs/log-format.md, recovery step 9). Close it after use.
//
// Which copies are right is no matter of trust or of counting: an index and a term name one
// entry in the whole cluster, and two logs that hold the same entry hold the same ones before
// it (Raft §5.3).
type Mend struct {
	o       Options
	lock    io.Closer
	r       *replay
	fetched map[raft.Index]raft.Entry
	oldLast raft.Index // the log's last index before the repair
}

// OpenMend opens a log that is damaged or has lost its snapshot. If other members can't repair
// the log, the error is the one of Open.
func OpenMend(o Options) (*Mend, error) {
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
	if err != nil && !(errors.As(err, &corrupt) && corrupt.Mendable()) {
		return nil, errors.Join(err, lock.Close())
	}
	return &Mend{o: o, lock: lock, r: r, fetched: map[raft.Index]raft.Entry{}, oldLast: r.state.last.Index}, nil
}

// Mendable reports whether nothing but entries is missing, of which other members have copies.
func (e *CorruptError) Mendable() bool { return e.Reason == "" && len(e.Faults) > 0 }

// Missing lists the entries that are still to be fetched.
func (m *Mend) Missing() (list []Wanted) {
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

func (m *Mend) isFetched(i raft.Index) bool { _, ok := m.fetched[i]; return ok }

// Put takes entries that another member's log holds, asked for by Missing. It keeps those
// that are the missing ones, and returns how many.
func (m *Mend) Put(entries []raft.Entry) (kept int) {
	for _, e := range entries {
		if !m.isFetched(e.Index) && m.isMissing(e) {
			m.fetched[e.Index] = e
			kept++
		}
	}
	return kept
}

// isMissing reports whether an entry is one that this log has lost.
func (m *Mend) isMissing(e raft.Entry) bool {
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

// Finish writes the fetched entries into the log, once none is missing. The next Open
// finds a whole log. A crash meanwhile leaves it as it was.
func (m *Mend) Finish() error {
	if left := m.Missing(); len(left) > 0 {
		return fmt.Errorf("wal: entries %d to %d are still missing", left[0].First, left[0].Last)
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

// adoptConfigs books the configurations among the fetched entries: the superblock names the
// newest.
func (m *Mend) adoptConfigs() error {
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

// repairs lists the fetched entries that take the place of damaged ones.
func (m *Mend) repairs(faults []Fault) (entries []raft.Entry) {
	for _, f := range faults {
		for i := f.First; i <= f.Last; i++ {
			entries = append(entries, m.fetched[i])
		}
	}
	return entries
}

// read returns a function that reads the log's entries, the fetched ones among them.
func (m *Mend) entryReader(l *Log) func(from, to raft.Index) ([]raft.Entry, error) {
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

// Close gives up the log, unless Finish did.
func (m *Mend) Close() error {
	if m.lock == nil {
		return nil
	}
	lock := m.lock
	m.lock = nil
	return lock.Close()
}

// Covers reports whether a snapshot that ends at an entry would help. The log lacks entries
// before that one, and holds it, or ends before it. (If it holds another entry there, only
// the leader can tell what to do.)
func (m *Mend) Covers(last raft.EntryID) bool {
	s := &m.r.state
	return len(s.faults) > 0 && s.faults[0].First <= last.Index && last.Index > max(s.snapshot.Last.Index, s.prev.Index) &&
		(last.Index > s.last.Index && last.Term >= s.last.Term || m.contains(last))
}

// holds reports whether the log is known to have held an entry.
func (m *Mend) contains(id raft.EntryID) bool {
	if e, ok := m.fetched[id.Index]; ok {
		return e.ID() == id
	}
	return m.r.state.contains(id) && m.r.state.termKnown(id.Index)
}

// Cover makes the log depend on a newer snapshot, which must be durable: what is damaged up
// to its end needn't be fetched. It changes nothing, and returns false, if that doesn't help.
// Finish makes it durable.
func (m *Mend) Cover(meta raft.SnapshotMeta) bool {
	if !m.Covers(meta.Last) {
		return false
	}
	s := &m.r.state
	if meta.Last.Index > s.last.Index { // all of the log is behind it, as for a leader's snapshot (Raft §7)
		s.reset(meta)
		m.r.noteReset(meta)
		return true
	}
	s.compactToSnapshot(meta)
	return true
}
