package wal

import (
	"sort"

	"github.com/holdfast-db/holdfast/raft"
)

// Wanted is a range of entries, [First, Last], that a member requests from a peer to repair its log.
type Wanted struct {
	First raft.Index `json:"first"`
	Last  raft.Index `json:"last"`
	// End, if not zero, is an entry at or after index Last that the peer's log must contain. The requester sets
	// End when it has lost the entries' terms and so can't verify the copies. By log matching (Raft §5.3), a
	// peer that has End has the right entries before it.
	End raft.EntryID `json:"end"`
}

// Intact returns the undamaged entries in the range w, in index order, so that a peer can repair its log
// with them. It skips corrupt entries, and stops at about bytesMax bytes of data. With a positive
// bytesMax, it returns the first undamaged entry regardless of its size.
func (l *Log) Intact(w Wanted, bytesMax int) ([]raft.Entry, error) {
	if l.closed {
		return nil, ErrClosed
	}
	return l.intact(w, bytesMax), nil
}

// Intact is like [Log.Intact], but works on a log that can't be opened, so that two corrupt logs can repair
// each other.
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

// termKnown reports whether the term recorded for index i is certain. If corruption has destroyed the
// terms of a range of entries, the terms recorded for that range are guesses (see [state.skipTo]).
func (s *state) termKnown(i raft.Index) bool {
	for _, f := range s.faults {
		if f.First <= i && i <= f.Last && i != f.end.Index && !f.Known() {
			return false
		}
	}
	return true
}

// readIntact reads the entries [from, to] of one batch, and omits the corrupt ones. It reads at most bytesMax
// bytes of data, but at least one entry. It also returns the index at which to continue and the number of
// bytes read.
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
