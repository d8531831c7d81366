package wal

import (
	"fmt"

	"github.com/holdfast-db/holdfast/raft"
)

// unprovenTail summarizes the net effect of the log's newest batches, those after the position
// replay.base. Recovery can read these batches, but after a process crash they may exist only in the
// page cache. Open therefore rewrites their effect as the first batch of a new segment, which continues
// the log from replay.base.
type unprovenTail struct {
	// chain is the checksum over all batch headers before replay.base, and last is the log's last entry
	// at that position.
	chain uint32
	last  raft.EntryID
	// reset is the newest snapshot that these batches install, or nil.
	reset *raft.SnapshotMeta
	// from is the index of the first entry that must be rewritten.
	from raft.Index
}

// rewriteDivisor limits how much recovery copies. If entries fill at most 1/rewriteDivisor of the newest
// segment, recovery rewrites them all and drops the segment. This prevents a crash loop from filling the disk
// with nearly empty segments.
const rewriteDivisor = 4

// chooseBase sets r.base. Open's new segment will continue the log from that position, and rewrite the batches
// after it. Normally r.base is the position up to which the log is known to have been synced. If the newest
// segment, seg, is nearly empty and has no damage or repairs, r.base is seg.link instead, so that the new
// segment replaces seg.
func (r *replay) chooseBase(seg *segmentInfo, batches []scannedBatch) {
	r.base, r.baseChosen = r.proven, true
	if seg.missing || seg.open == nil || seg.seq <= r.super.start {
		return
	}
	if r.proven.Seq < seg.seq {
		r.base = seg.link // the superblock's position may be in a segment that seg has replaced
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

// captureBase records the log's state in r.tail when replay first reaches r.base, the position after
// which batches must be rewritten in a new segment. It must be called with each batch's position before
// the batch is replayed.
func (r *replay) captureBase(at Pos) {
	if r.tail != nil || !r.baseChosen || at.Before(r.base) {
		return
	}
	r.tail = &unprovenTail{chain: r.chain, last: r.state.last, from: r.state.last.Index + 1}
}

// noteRewrite records that the entries from index i onward have changed, so that Open rewrites them in
// the new segment. It has no effect before replay reaches r.base, because the earlier batches are kept
// as they are.
func (r *replay) noteRewrite(i raft.Index) {
	if r.tail != nil {
		r.tail.from = min(r.tail.from, i)
	}
}

// noteReset records that a snapshot has replaced the log, so that Open repeats the installation in the
// new segment. It has no effect before replay reaches r.base, because the earlier batches are kept as
// they are.
func (r *replay) noteReset(meta raft.SnapshotMeta) {
	if r.tail != nil {
		r.tail.reset, r.tail.from = &meta, meta.Last.Index+1
	}
}

// buildOpenBatch returns the first batch for the segment that Open creates. That batch has the same
// effect as all batches after r.base, which may not be durable. The caller must add the entries, from
// b.prev.Index+1 to the end of the log.
func (r *replay) buildOpenBatch() *batch {
	b := &batch{kind: KindMark, hard: r.state.hard, mustSync: true}
	if s := &r.state; s.prev.Index >= r.tail.from && s.prev == s.snapshot.Last {
		// The batches before r.base lack the snapshot's last entry, so install the snapshot. It replaces any older
		// snapshot that the later batches install, whose configuration may be outdated.
		r.noteReset(s.snapshot)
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
