package wal

import (
	"cmp"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// Repair batches: how fetched entries are written behind the log's end, and how a start puts
// them in the places of damaged ones.

// repairBytesMax bounds the data of one repair batch, unless a single entry is larger.
const repairBytesMax = 4 << 20

// writeRepairs writes entries in repair batches, each a run without a gap, and the mark that
// proves them.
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
	// The term before the first may be unknown; only the table counts in a repair.
	b := &batch{kind: KindRepair, prev: raft.EntryID{Index: first.Index - 1, Term: first.Term}, hard: l.state.hard, entries: entries, mustSync: true}
	rows := l.enc.rowsOf(b)
	if n := batchBlocks(payloadBytes(rows)); l.block+n > l.current().blocks {
		mark := &batch{kind: KindMark, prev: l.state.last, hard: l.state.hard}
		if err := l.startSegment(mark, n); err != nil {
			return err
		}
	}
	h := header{kind: b.kind, synced: l.floor.At}
	return l.writeBatch(&h, b, rows)
}

// putBack reads a repair batch: its entries take the place of damaged ones. One that nothing
// proves to have been synced may lie in the page cache only; it is written again.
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
			from++ // not damaged, or damaged in the repair as well
			continue
		}
		r.state.restoreEntries(i, sb, sb.rows[from:to])
		from = to
	}
}

// putBack takes neighbouring entries out of fault i: they are read from a repair batch.
func (s *state) restoreEntries(i int, sb scannedBatch, rows []row) {
	first, last := rows[0].id.Index, rows[len(rows)-1].id.Index
	if snap := s.snapshot.Last; first <= snap.Index+1 && snap.Index < min(last, s.prev.Index) {
		// A reset was damaged, and the log was taken to start behind its entries.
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
		if config, err := raft.DecodeConfiguration(e.Data); err == nil { // else raft refuses it when it is applied
			s.insertConfig(raft.ConfigAt{At: e.ID(), Config: config})
		}
	}
}

// without is what a fault's range leaves around a part of it.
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

// relocate makes a range of entries be read from another batch.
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

// setTerms replaces what the log says of the terms of neighbouring entries: of damaged ones
// they may have been guesses.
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
