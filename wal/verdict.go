package wal

import (
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// verdict decides what the faults that are left mean. Those that a snapshot
// covers cost nothing: the log then starts behind it.
func (r *replay) verdict() error {
	s := &r.state
	if newer := r.super.snapshot; newer.Last.Index > s.snapshot.Last.Index && s.holds(newer.Last) {
		s.snapshot = newer // compacted after the reset that was read
	}
	snap := s.snapshot.Last
	if n := len(s.faults); n > 0 && s.faults[n-1].Last <= snap.Index && s.coveredBySnapshot() {
		for _, f := range s.faults {
			r.damage = append(r.damage, Damage{File: f.File, Offset: f.Offset,
				What: fmt.Sprintf("entries %d to %d are damaged; the snapshot at %v covers them", f.First, f.Last, snap)})
		}
		s.cover(s.snapshot)
	}
	if len(s.faults) > 0 || r.short != "" {
		return r.corrupt(r.short)
	}
	if s.prev.Index > snap.Index && r.super.version > 0 { // else nobody knows on which it depends (recoverWithoutSuper)
		return r.corrupt(fmt.Sprintf("the log starts after %v, but the snapshot it depends on ends at %v", s.prev, snap))
	}
	if s.last.Index < snap.Index {
		return r.corrupt(fmt.Sprintf("the log ends at %v, before the snapshot it depends on at %v", s.last, snap))
	}
	if s.hard.Commit > s.last.Index {
		return r.corrupt(fmt.Sprintf("entries up to %d were committed, but the log ends at %v", s.hard.Commit, s.last))
	}
	s.hard.Commit = max(s.hard.Commit, s.prev.Index, snap.Index)
	return nil
}

// coveredBySnapshot reports whether the snapshot's last entry is the log's. If the log can't
// tell any more, it is: the log depended on the snapshot.
func (s *state) coveredBySnapshot() bool {
	last := s.snapshot.Last
	return s.prev.Index < last.Index && last.Index <= s.last.Index && (s.holds(last) || !s.identified(last.Index))
}

// cover makes the log begin behind a snapshot whose last entry it held.
func (s *state) cover(meta raft.SnapshotMeta) {
	last := meta.Last
	var left []Fault
	for _, f := range s.faults {
		if f.First > last.Index {
			left = append(left, f)
		} else {
			left = append(left, f.without(f.First, last.Index)...)
		}
	}
	s.setTerms([]row{{id: last}}) // a guess before, if it was damaged
	s.snapshot, s.faults = meta, left
	s.compact(last.Index + 1)
}

func (r *replay) corrupt(reason string) error {
	if reason != "" && (r.ioErrors || len(r.hidden) > 0) { // an empty reason means Mendable
		reason += "; " + checkDisk
	}
	return &CorruptError{Dir: r.dir, Reason: reason, Faults: slices.Clone(r.state.faults), Damage: slices.Clone(r.damage)}
}

// foldPart bounds how much of the newest segment is written again at a start
// rather than linked to: one part in so many. So a process that
// restarts in a circle doesn't fill the disk with nearly empty segments.
const foldPart = 4

// chooseBase decides where the next segment links to: the last proven position,
// or, if the newest segment holds little, the position that it links to itself.
func (r *replay) chooseBase(p *part, items []item) {
	r.base, r.newest = r.proven, true
	if p.missing || p.open == nil || p.seq <= r.super.start {
		return
	}
	var used uint32
	for i, it := range items {
		if it.h == nil && i == len(items)-1 {
			break // free room, or a torn batch
		}
		if !it.whole || it.trailer || it.h.effect() == KindRepair {
			return // what it holds is needed in its place
		}
		if it.h.entries() > 0 {
			used += it.to - it.from
		}
	}
	if used*foldPart <= r.segmentBlocks {
		r.base = p.link
	}
}

// crossBase remembers the log as it stands at base, just before the first
// batch behind it. base lies in the newest segment, or just before it.
func (r *replay) crossBase(at Pos) {
	if r.net != nil || !r.newest || at.Before(r.base) {
		return
	}
	r.net = &net{chain: r.chain, last: r.state.last, from: r.state.last.Index + 1}
}

func (r *replay) noteFrom(i raft.Index) {
	if r.net != nil {
		r.net.from = min(r.net.from, i)
	}
}

func (r *replay) noteReset(meta raft.SnapshotMeta) {
	if r.net != nil {
		r.net.reset, r.net.from = &meta, meta.Last.Index+1
	}
}

// openBatch is the effect of all that stands behind base, as one batch without
// its entries: they are those from the one after its prev.
func (r *replay) openBatch() *batch {
	b := &batch{kind: KindMark, hard: r.state.hard, mustSync: true}
	if s := &r.state; r.net.reset == nil && s.prev.Index >= r.net.from && s.prev == s.snapshot.Last {
		r.noteReset(s.snapshot) // base doesn't hold the entry that the log now begins behind
	}
	// A damaged part that a snapshot covers is not there to be repeated.
	from := max(r.net.from, r.state.first())
	switch {
	case r.net.reset != nil:
		b.kind, b.config = KindReset, &r.net.reset.Config
	case from <= r.net.last.Index:
		b.kind = KindTruncate
	case from <= r.state.last.Index:
		b.kind = KindAppend
	}
	t, ok := r.state.term(from - 1)
	if !ok {
		panic(fmt.Sprintf("wal: no term for entry %d before the new segment, log (%v, %v]", from-1, r.state.prev, r.state.last))
	}
	b.prev = raft.EntryID{Index: from - 1, Term: t}
	return b
}
