package wal

import (
	"sort"

	"github.com/holdfast-db/holdfast/raft"
)

// Wanted are entries that a member lacks whose log is damaged.
type Wanted struct {
	First raft.Index `json:"first"`
	Last  raft.Index `json:"last"`
	// End, if not zero, is an entry that a log must hold for its copies to be the right
	// ones: the member knows neither their terms nor their checksums.
	End raft.EntryID `json:"end"`
}

// Intact returns those of the wanted entries that this log holds, from the first on, up to
// a size; at least one if there is any. It passes over what is damaged here as well.
func (l *Log) Intact(w Wanted, bytesMax int) ([]raft.Entry, error) {
	if l.closed {
		return nil, ErrClosed
	}
	return l.intact(w, bytesMax), nil
}

// Intact is Log.Intact for a log that can't be opened: two damaged logs may mend each other.
func (s *Salvage) Intact(w Wanted, bytesMax int) []raft.Entry { return s.log.intact(w, bytesMax) }

func (l *Log) intact(w Wanted, bytesMax int) (entries []raft.Entry) {
	if w.End != (raft.EntryID{}) && !(l.state.contains(w.End) && l.state.termKnown(w.End.Index)) {
		return nil
	}
	from, to := max(w.First, l.state.first()), min(w.Last, l.state.last.Index)
	for _, p := range l.state.spans {
		for from = max(from, p.first); from <= min(to, p.last) && bytesMax > 0; {
			got, next, bytes := l.readIntact(p, from, min(to, p.last), bytesMax)
			entries, from, bytesMax = append(entries, got...), next, bytesMax-bytes
		}
	}
	return entries
}

// identified reports whether the term that the log has for an index is more than a guess.
func (s *state) termKnown(i raft.Index) bool {
	for _, f := range s.faults {
		if f.First <= i && i <= f.Last && i != f.end.Index && !f.Known() {
			return false
		}
	}
	return true
}

// sound reads entries of one batch up to a size, at least one, and leaves out those that are
// damaged. next is the one to go on with.
func (l *Log) readIntact(s span, from, to raft.Index, bytesMax int) (entries []raft.Entry, next raft.Index, bytes int) {
	seg, err := l.segment(s.at.Seq)
	if err != nil {
		return nil, to + 1, 0
	}
	r := batchReader{seg: seg, at: s.at, head: l.readBuf}
	err = r.open(s.bytes)
	l.readBuf = r.head[:0]
	if err != nil {
		return nil, to + 1, 0
	}
	first := sort.Search(len(r.rows), func(i int) bool { return r.rows[i].id.Index >= from })
	last := first
	for last < len(r.rows) && r.rows[last].id.Index <= to && (last == first || bytes+int(r.rows[last].size) <= bytesMax) {
		bytes += int(r.rows[last].size)
		last++
	}
	if last == first {
		return nil, to + 1, 0
	}
	rows := r.rows[first:last]
	next = rows[len(rows)-1].id.Index + 1
	payload := make([]byte, bytes)
	readAll := r.read(payload, headerBytes+int64(rows[0].at)) == nil
	for _, row := range rows {
		at := row.at - rows[0].at
		if !readAll && r.read(payload[at:at+row.size], headerBytes+int64(row.at)) != nil {
			continue
		}
		row.at = at
		if e, ok := row.entry(payload); ok {
			entries = append(entries, e)
		}
	}
	return entries, next, bytes
}
