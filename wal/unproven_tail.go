package wal

import (
	"fmt"

	"github.com/holdfast-db/holdfast/raft"
)

// net is the effect of the batches behind base, as one batch.
type unprovenTail struct {
	// chain and last describe the log at base.
	chain uint32
	last  raft.EntryID
	// reset is the newest reset, from the lowest index that was rewritten.
	reset *raft.SnapshotMeta
	from  raft.Index
}

// foldPart bounds how much of the newest segment is written again at a start
// rather than linked to: one part in so many. So a process that
// restarts in a circle doesn't fill the disk with nearly empty segments.
const rewriteDivisor = 4

// chooseBase decides where the next segment links to: the last proven position,
// or, if the newest segment holds little, the position that it links to itself.
func (r *replay) chooseBase(seg *segmentInfo, batches []scannedBatch) {
	r.base, r.baseChosen = r.proven, true
	if seg.missing || seg.open == nil || seg.seq <= r.super.start {
		return
	}
	var used uint32
	for i, sb := range batches {
		if sb.h == nil && i == len(batches)-1 {
			break // free room, or a torn batch
		}
		if !sb.intact || sb.fromTrailer || sb.h.effect() == KindRepair {
			return // what it holds is needed in its place
		}
		if sb.h.entries() > 0 {
			used += sb.to - sb.from
		}
	}
	if used*rewriteDivisor <= r.segmentBlocks {
		r.base = seg.link
	}
}

// crossBase remembers the log as it stands at base, just before the first
// batch behind it. base lies in the newest segment, or just before it.
func (r *replay) captureBase(at Pos) {
	if r.tail != nil || !r.baseChosen || at.Before(r.base) {
		return
	}
	r.tail = &unprovenTail{chain: r.chain, last: r.state.last, from: r.state.last.Index + 1}
}

func (r *replay) noteRewrite(i raft.Index) {
	if r.tail != nil {
		r.tail.from = min(r.tail.from, i)
	}
}

func (r *replay) noteReset(meta raft.SnapshotMeta) {
	if r.tail != nil {
		r.tail.reset, r.tail.from = &meta, meta.Last.Index+1
	}
}

// openBatch is the effect of all that stands behind base, as one batch without
// its entries: they are those from the one after its prev.
func (r *replay) buildOpenBatch() *batch {
	b := &batch{kind: KindMark, hard: r.state.hard, mustSync: true}
	if s := &r.state; r.tail.reset == nil && s.prev.Index >= r.tail.from && s.prev == s.snapshot.Last {
		r.noteReset(s.snapshot) // base doesn't hold the entry that the log now begins behind
	}
	// A damaged part that a snapshot covers is not there to be repeated.
	from := max(r.tail.from, r.state.first())
	switch {
	case r.tail.reset != nil:
		b.kind, b.config = KindReset, &r.tail.reset.Config
	case from <= r.tail.last.Index:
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
