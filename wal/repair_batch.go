package wal

import (
	"cmp"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// This file writes and replays repair batches. A repair batch is appended to the log like any other batch. It
// holds intact copies, fetched from peers, that recovery substitutes for corrupt entries.

// repairBytesMax bounds the data of one repair batch, unless a single entry is larger.
const repairBytesMax = 4 << 20

// writeRepairs appends the given copies of corrupt entries to the log, in batches of consecutive
// entries. It then writes an empty batch that proves to recovery that the copies were synced.
func (l *Log) writeRepairs(entries []raft.Entry) error {
	for len(entries) > 0 {
		n, bytes := 1, len(entries[0].Data)
		for n < len(entries) && entries[n].Index == entries[n-1].Index+1 && bytes+len(entries[n].Data) <= repairBytesMax {
			bytes += len(entries[n].Data)
			n++
		}
		if err := l.writeRepair(entries[:n]); err != nil {
			return err
		}
		entries = entries[n:]
	}
	return l.Idle()
}

func (l *Log) writeRepair(entries []raft.Entry) error {
	first := entries[0]
	// The header has a field for the previous entry's term, which may be unknown. Use the first entry's term as
	// a placeholder. This is safe because recovery takes each repaired entry's index and term from the entry's
	// own metadata.
	b := &batch{kind: KindRepair, prev: raft.EntryID{Index: first.Index - 1, Term: first.Term}, hard: l.state.hard, entries: entries, mustSync: true}
	rows := l.enc.rowsOf(b)
	if n := batchBlocks(payloadBytes(rows)); l.block+n > l.current().blocks {
		mark := &batch{kind: KindMark, prev: l.state.last, hard: l.state.hard}
		if err := l.startSegment(mark, n); err != nil {
			return err
		}
	}
	h := header{kind: b.kind, synced: l.durable.At}
	return l.writeBatch(&h, b, rows)
}

// applyRepair replays a repair batch, which holds intact copies of entries that are corrupt earlier in the log.
// A batch that is not known to have been synced may exist only in the page cache, so it is ignored. Its entries
// then remain corrupt, and must be repaired again.
func (r *replay) applyRepair(sb scannedBatch) {
	if r.proven.Before(sb.h.end()) {
		return
	}
	for from := 0; from < len(sb.rows); {
		to := from
		i := slices.IndexFunc(r.state.faults, func(f Fault) bool { return f.First <= sb.rows[from].id.Index && sb.rows[from].id.Index <= f.Last })
		for i >= 0 && to < len(sb.rows) && sb.rows[to].id.Index <= r.state.faults[i].Last {
			if _, ok := sb.rows[to].entry(sb.payload); !ok {
				break
			}
			to++
		}
		if to == from {
			from++ // the entry needs no repair, or this copy is also corrupt
			continue
		}
		r.state.restoreEntries(i, sb, sb.rows[from:to])
		from = to
	}
}

// restoreEntries marks the consecutive entries in rows as repaired: it removes them from the corrupt
// range s.faults[i], and records that they are now stored in the batch sb.
func (s *state) restoreEntries(i int, sb scannedBatch, rows []row) {
	first, last := rows[0].id.Index, rows[len(rows)-1].id.Index
	if snap := s.snapshot.Last; first <= snap.Index+1 && snap.Index < min(last, s.prev.Index) {
		// The batch that recorded the snapshot's installation was corrupt, so replay started the log
		// after that batch's entries. Now that those entries are repaired, move the log's start back to
		// the snapshot.
		s.prev, rows, first = snap, rows[snap.Index+1-first:], snap.Index+1
	}
	s.faults = slices.Replace(s.faults, i, i+1, s.faults[i].without(first, last)...)
	s.relocate(span{first: first, last: last, at: sb.h.pos, bytes: sb.h.payloadBytes})
	s.setTerms(rows)
	for _, row := range rows {
		if row.typ != raft.EntryConfig {
			continue
		}
		e, _ := row.entry(sb.payload)
		// Skip a malformed configuration: Raft rejects it when the entry is applied.
		if config, err := raft.DecodeConfiguration(e.Data); err == nil {
			s.insertConfig(raft.ConfigAt{At: e.ID(), Config: config})
		}
	}
}

// without returns the zero, one or two parts of f that lie outside [first, last].
func (f Fault) without(first, last raft.Index) (parts []Fault) {
	if f.First < first {
		parts = append(parts, f.truncatedAt(first-1))
	}
	if last < f.Last {
		n := int(last + 1 - f.First)
		f.First, f.Terms, f.CRCs = last+1, f.Terms[min(n, len(f.Terms)):], f.CRCs[min(n, len(f.CRCs)):]
		parts = append(parts, f)
	}
	return parts
}

// relocate records that the entries of the given span are now stored in that span's batch. It removes their
// previous locations from s.spans.
func (s *state) relocate(to span) {
	spans := make([]span, 0, len(s.spans)+2)
	for _, p := range s.spans {
		if p.first < to.first {
			below := p
			below.last = min(p.last, to.first-1)
			spans = append(spans, below)
		}
	}
	spans = append(spans, to)
	for _, p := range s.spans {
		if p.last > to.last {
			p.first = max(p.first, to.last+1)
			spans = append(spans, p)
		}
	}
	s.spans = spans
}

// setTerms overwrites the recorded terms of the consecutive entries in rows. The previous terms may have been
// guesses if the entries were corrupt.
func (s *state) setTerms(rows []row) {
	first, last := rows[0].id.Index, rows[len(rows)-1].id.Index
	after, more := s.term(last + 1)
	var terms []raft.EntryID
	add := func(id raft.EntryID) {
		if n := len(terms); n == 0 || terms[n-1].Term != id.Term {
			terms = append(terms, id)
		}
	}
	for _, id := range s.terms {
		if id.Index < first {
			add(id)
		}
	}
	for _, row := range rows {
		add(row.id)
	}
	if more {
		add(raft.EntryID{Index: last + 1, Term: after})
	}
	for _, id := range s.terms {
		if id.Index > last+1 {
			add(id)
		}
	}
	s.terms = terms
}

func (s *state) insertConfig(c raft.ConfigAt) {
	i, found := slices.BinarySearchFunc(s.configs, c.At.Index, func(c raft.ConfigAt, at raft.Index) int { return cmp.Compare(c.At.Index, at) })
	if !found {
		s.configs = slices.Insert(s.configs, i, c)
	}
}
