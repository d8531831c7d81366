package wal

import "github.com/holdfast-db/holdfast/raft"

// gap is a range of the log that was durable but cannot be replayed. It starts at a byte offset in file and
// extends to the position end, which may be in a later segment. The next readable batch header determines
// which entries the gap contained (see [replay.resolveGap]).
type gap struct {
	file   string
	offset int64
	end    Pos
}

// applyCorrupt replays a batch that is damaged or does not follow from the batches before it. The caller
// has ruled out a torn write: either a later write proves that this batch was synced, or this batch's
// own header proves that the unreadable range before it was synced.
//
// applyCorrupt adds the batch to r.gap, the current range of unusable blocks. If the batch's header is
// readable, applyCorrupt also determines which entries were lost in that range, keeps the batch's intact
// entries, and records its other entries as corrupt.
func (r *replay) applyCorrupt(im *segmentImage, sb scannedBatch) error {
	if sb.problem == "" {
		sb.problem = "batch is not contiguous with the preceding log"
	}
	if !sb.intact || r.gap == nil && !r.truncatesBeforeStart(sb) {
		r.recordDamage(im, sb)
	}
	if r.gap == nil {
		r.gap = &gap{file: im.name, offset: int64(sb.from) * blockBytes}
	}
	r.gap.end = Pos{im.seq, sb.to}
	if sb.h == nil {
		r.chainKnown = false
		return nil
	}
	switch sb.h.effect() {
	case KindReset:
		r.gap = nil // a snapshot installation discards all earlier entries, including the lost ones
	case KindRepair:
		// A repair batch's header doesn't record the log's last entry, so a later header must show which
		// entries were lost.
	default:
		r.resolveGap(sb.h.prev)
	}
	return r.applyBatch(im, sb)
}

// truncatesBeforeStart reports whether an undamaged batch is the next batch, but follows an entry before the
// start of the replayed log. That is no damage: a leader has overwritten the first entries of the oldest segment, and a
// compaction has since removed the segment that held that entry.
func (r *replay) truncatesBeforeStart(sb scannedBatch) bool {
	return !sb.fromTrailer && r.chainKnown && sb.h.chain == r.chain && sb.h.prev.Index < r.state.prev.Index
}

// resolveGap determines which entries were lost in r.gap, a range of the log files that was durable but
// is unreadable, and then clears r.gap. prev is the log's last entry at the end of the gap, as recorded
// by the next readable batch header or by the superblock. The gap may have contained truncations as well
// as appends, so entries read before the gap may be obsolete.
//
// The numbered cases are the rows of the table in docs/reference/log-format.md, recovery step 5.
func (r *replay) resolveGap(prev raft.EntryID) {
	g := r.gap
	r.gap = nil
	if r.state.contains(prev) {
		// Case 1: the log contains prev, so all entries up to prev are correct (log matching,
		// Raft §5.3). Any entries after prev were truncated before the gap ended.
		r.truncateAfter(prev.Index)
		return
	}
	if prev.Index <= r.super.snapshot.Last.Index {
		// The snapshot covers all entries up to prev, so no needed entry is lost.
		r.noteRewrite(prev.Index + 1)
		r.state.startAfter(prev)
		return
	}
	r.fallBackToSnapshot()
	if r.state.last.Term == prev.Term {
		// Case 2: the last entry read so far has the same term as prev. A leader never overwrites its
		// own entries, so the entries read so far are correct, and only the entries after them are lost.
		r.addGapFault(g, prev.Index, prev)
		return
	}
	// Case 3: the last entry read so far has a different term than prev. The unreadable range may have
	// contained a new leader's overwrite of any uncommitted entry, so only the committed entries can be
	// trusted.
	committed := max(r.commit, r.super.snapshot.Last.Index, r.state.prev.Index)
	r.addGapFault(g, min(committed+1, prev.Index), prev)
}

// fallBackToSnapshot is called after an unreadable range of the log. It replaces the entries read so far with
// the superblock's snapshot if two conditions hold: the snapshot is past the commit index read so far, and the
// replayed log lacks the snapshot's last entry. In that case the unreadable batches may have overwritten the
// replayed entries, and the snapshot makes those entries unnecessary. The commit index doesn't matter if the
// replayed log starts after its snapshot.
func (r *replay) fallBackToSnapshot() {
	if snap := r.super.snapshot; (snap.Last.Index > r.commit || r.startsAfterSnapshot()) && !r.state.contains(snap.Last) {
		r.noteRewrite(snap.Last.Index + 1)
		r.state.reset(snap)
	}
}

// startsAfterSnapshot reports whether entries are missing between the log's newest snapshot and the entries read so
// far. The entries read then precede the installation of that snapshot, which has discarded them. Without the superblock
// (version 0, see replayWithoutSuper), the snapshot is unknown.
func (r *replay) startsAfterSnapshot() bool {
	return r.super.version > 0 && r.state.prev.Index > max(r.super.snapshot.Last.Index, r.state.snapshot.Last.Index)
}

// addGapFault records that the entries [first, last.Index] were lost in the unreadable range g, and ends the
// log at last.Index. If the replayed log stops short of that interval, the interval is extended back to meet
// it.
func (r *replay) addGapFault(g *gap, first raft.Index, last raft.EntryID) {
	first = min(first, r.state.last.Index+1)
	if n := len(r.state.faults); n > 0 {
		// A lost range with unknown terms relies on its last entry to identify the correct copies on a peer
		// (see Fault.end). If the truncation below would remove that entry from the previous range, absorb the
		// whole range into the new one.
		if f := r.state.faults[n-1]; !f.Known() && f.First < first && first <= f.Last {
			first = f.First
		}
	}
	if _, ok := r.state.term(first - 1); ok {
		r.truncateAfter(first - 1)
	}
	r.state.faults = append(r.state.faults, Fault{File: g.file, Offset: g.offset, First: first, Last: last.Index, end: last})
	r.state.skipTo(last)
}
