package wal

import (
	"fmt"

	"github.com/holdfast-db/holdfast/raft"
)

// unprovenTail summarizes the net effect of the batches after replay.base. Recovery can read these batches,
// but after a process crash they may exist only in the page cache. Open therefore rewrites their effect as
// the first batch of a new segment, which links to base.
type unprovenTail struct {
	// chain and last are the chain checksum and the log's last entry at base.
	chain uint32
	last  raft.EntryID
	// reset is the snapshot of the newest reset batch after base, or nil.
	reset *raft.SnapshotMeta
	// from is the index of the first entry that must be rewritten.
	from raft.Index
}

// rewriteDivisor limits how much recovery copies. If entries fill at most 1/rewriteDivisor of the newest
// segment, recovery rewrites them all and drops the segment. This prevents a crash loop from filling the disk
// with nearly empty segments.
const rewriteDivisor = 4

// chooseBase sets the position that the new segment will link to. This is normally the proven position. If
// the newest segment, seg, is nearly empty, the new segment replaces seg and takes over its link.
func (r *replay) chooseBase(seg *segmentInfo, batches []scannedBatch) {
	r.base, r.baseChosen = r.proven, true
	if seg.missing || seg.open == nil || seg.seq <= r.super.start {
		return
	}
	var used uint32
	for i, sb := range batches {
		if sb.h == nil && i == len(batches)-1 {
			break // free space or a torn batch
		}
		if !sb.intact || sb.fromTrailer || sb.h.effect() == KindRepair {
			return // the segment must be kept: its damage or repairs can't be rewritten
		}
		if sb.h.entries() > 0 {
			used += sb.to - sb.from
		}
	}
	if used*rewriteDivisor <= r.segmentBlocks {
		r.base = seg.link
	}
}

// captureBase must be called with each batch's position before the batch is replayed. The first call at or
// after r.base records the log's state there in r.tail.
func (r *replay) captureBase(at Pos) {
	if r.tail != nil || !r.baseChosen || at.Before(r.base) {
		return
	}
	r.tail = &unprovenTail{chain: r.chain, last: r.state.last, from: r.state.last.Index + 1}
}

// noteRewrite records that the entries from index i onward have changed, if replay has passed r.base.
func (r *replay) noteRewrite(i raft.Index) {
	if r.tail != nil {
		r.tail.from = min(r.tail.from, i)
	}
}

// noteReset records that a snapshot has replaced the log, if replay has passed r.base.
func (r *replay) noteReset(meta raft.SnapshotMeta) {
	if r.tail != nil {
		r.tail.reset, r.tail.from = &meta, meta.Last.Index+1
	}
}

// buildOpenBatch returns a single batch with the same effect as all batches after r.base. The caller must add
// the entries, from b.prev.Index+1 to the end of the log.
func (r *replay) buildOpenBatch() *batch {
	b := &batch{kind: KindMark, hard: r.state.hard, mustSync: true}
	if s := &r.state; r.tail.reset == nil && s.prev.Index >= r.tail.from && s.prev == s.snapshot.Last {
		r.noteReset(s.snapshot) // the log at base lacks the entry that now precedes the log
	}
	// Corrupt entries covered by the snapshot were compacted away, and are not rewritten.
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
