package wal

import (
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// replay rebuilds the log's in-memory state by reading the batches of each segment in order. It classifies
// each unusable batch as torn or corrupt (see [replay.replayBatches]), and modifies no file. It implements
// recovery steps 3 to 7 of docs/reference/log-format.md.
type replay struct {
	*layout
	state state
	// proven is the position up to which the log is known to have been synced. Three places on disk
	// record a synced position: the superblock, each segment's link to its predecessor, and the batch
	// headers in the newest segment. proven is the latest of these positions.
	proven Pos
	// chain is the running checksum of the batch headers so far. The next header must contain this value (see
	// [header.nextChain]). chainKnown is false if the preceding batch's header was unreadable.
	chain      uint32
	chainKnown bool
	// earlierChains has the chain values before and after each applied batch (see [replay.skipsUnread]).
	earlierChains []uint32
	// gap is the corrupt range just before the next batch, or nil. It is cleared once replay has determined
	// which entries the range held.
	gap *gap
	// Open starts a new segment, and rewrites there the batches that may not be durable (see
	// [unprovenTail]). base is the position at which those batches begin, and is valid once baseChosen
	// is set. tail accumulates their effect; it is nil until replay reaches base. These three fields
	// don't affect whether a batch counts as torn or corrupt.
	base       Pos
	baseChosen bool
	tail       *unprovenTail
	// commit is the highest commit index in the batch headers read so far. Unlike state.hard.Commit, it
	// excludes the superblock's commit index, which may have been recorded after those batches.
	commit        raft.Index
	segmentBlocks uint32
	intactBatches int
	runTask       func(task func()) (wait func()) // Options.Run
	// truncatedReason, if not empty, is an error message saying that the end of the newest segment is
	// missing or unreadable. The lost batches may have contained a vote, so peers cannot repair the log.
	truncatedReason string
	// ioErrors is set if reading any block of the log's segments failed with an I/O error.
	ioErrors bool
}

// run replays all segments. It returns a *[CorruptError] if durable data that the log needs is lost.
func (r *replay) run() error {
	s := r.super
	r.state.snapshot = s.snapshot
	r.state.startAfter(s.snapshot.Last)
	r.state.hard = s.durable.Hard
	r.proven = s.durable.At
	if err := r.replaySegments(); err != nil {
		return err
	}
	r.baseChosen = true // the log may have no segments
	// Make sure that r.tail is set. If no batch needs to be rewritten in the new segment, r.tail is
	// empty and starts at the end of the log.
	r.captureBase(Pos{^uint64(0), 0})
	// If the log ends in an unreadable range, no later batch header can show which entries were lost.
	// The superblock also records a last entry, but that entry can be used only if nothing is known to
	// have been synced after the superblock's position.
	if g := r.gap; g != nil {
		if s.durable.At.Before(r.proven) {
			return r.corruptError(fmt.Sprintf("%s at byte %d was durable but is unreadable, and neither the superblock nor a later batch identifies its contents", g.file, g.offset))
		}
		faultsBefore := len(r.state.faults)
		r.resolveGap(s.durable.Last)
		if len(r.state.faults) > faultsBefore {
			r.truncatedReason = fmt.Sprintf("%s is unreadable from byte %d to its end; its contents after the superblock's durable position are unknown", g.file, g.offset)
		}
	}
	if len(r.maybeNewest) > 0 && r.truncatedReason == "" {
		r.truncatedReason = fmt.Sprintf("%s may be the newest segment, but reading its first batch fails with an I/O error; its contents are unknown", r.maybeNewest[0])
	}
	return r.checkComplete()
}

// replaySegment replays the batches of one segment. It first advances r.proven, the position up to which
// the log is known to have been synced, because that position decides whether a damaged batch is corrupt
// or merely torn.
func (r *replay) replaySegment(seg *segmentInfo, loaded *loadedSegment, oldest, newest bool) error {
	im, batches := loaded.im, loaded.batches
	r.ioErrors = r.ioErrors || len(im.unreadable) > 0
	if newest {
		if !seg.missing && im.truncated() {
			r.truncatedReason = fmt.Sprintf("%s is truncated at byte %d; the missing contents are unknown", im.name, im.size)
		}
		r.proven = later(r.proven, maxSynced(batches))
		if !seg.missing {
			r.checkNextBlock(im, batches)
		}
		r.chooseBase(seg, batches)
	}
	if seg.end > 0 {
		r.proven = later(r.proven, Pos{seg.seq, seg.end})
	} else if !newest {
		for _, sb := range batches {
			if sb.intact {
				seg.intactEnd = sb.to
			}
		}
	}
	if oldest {
		r.startAt(batches)
	}
	return r.replayBatches(im, seg, batches)
}

// checkNextBlock examines the block after the newest segment's last known batch. If reading the block failed
// with an I/O error, it may hide an acknowledged batch, so checkNextBlock sets r.truncatedReason to fail
// recovery.
func (r *replay) checkNextBlock(im *segmentImage, batches []scannedBatch) {
	next := uint32(1)
	if r.proven.Seq == im.seq {
		next = max(next, r.proven.Block)
	}
	for _, sb := range batches {
		if sb.h != nil {
			next = max(next, sb.to)
		}
	}
	if im.unreadable[next] {
		r.truncatedReason = fmt.Sprintf("%s at byte %d can't be read", im.name, int64(next)*blockBytes)
	}
}

// startAt takes the log's starting point from the oldest segment's first batch, if that batch's header
// is readable. The header gives the entry before the log's first entry, and the checksum over all
// earlier headers.
func (r *replay) startAt(batches []scannedBatch) {
	if len(batches) > 0 && batches[0].h != nil {
		h := batches[0].h
		r.state.startAfter(h.prev)
		r.chain, r.chainKnown = h.chain, true
	}
}

// replayBatches replays one segment's batches in order, and stops at a torn tail.
//
// A torn write and corruption look the same on disk: a checksum fails, or a batch is missing. The difference
// is whether the batch's sync ever completed. If it did, the batch may have been acknowledged, and discarding
// it could lose committed entries. Recovery therefore treats an unusable batch as corrupt if a later write
// proves that the batch was synced, and as torn otherwise.
//
// The proof is a synced position in a later batch's header, the next segment's link, or the superblock's
// durable position. r.proven is the latest of these, so a batch is proven durable if it starts before
// r.proven. An intact later batch is not in itself proof, because unsynced writes can reach the disk in any
// order.
//
//	intact  continues  proven   I/O    outcome
//	        the log    durable  error
//	yes     yes        any      any    valid: apply the batch
//	no      any        yes      any    corrupt: record the lost entries and continue
//	yes     no         yes (*)  any    follows corruption: record the lost entries, apply the batch
//	no      any        no       no     torn: discard the batch and all later batches
//	yes     no         no       no     torn: discard the batch and all later batches
//	no      any        no       yes    corrupt: the batch may have been acknowledged, so Open fails
//	yes     no         no       yes    corrupt: as in the previous row
//
// (*) Also if the batch's own header shows that it follows a durable gap (see [replay.provesGapDurable]).
//
// Open also fails if a segment may continue another history (see [replay.breaksChain]).
//
// Corruption of the newest batch is mistaken for a torn write until a later write proves that batch durable.
// [Log.Idle] limits this window by writing an empty batch as proof.
func (r *replay) replayBatches(im *segmentImage, seg *segmentInfo, batches []scannedBatch) error {
	at := uint32(1)
	for i, sb := range batches {
		here := Pos{seg.seq, sb.from}
		r.captureBase(here)
		if i == 0 && sb.intact && r.skipsUnread(sb.h) {
			r.chain = sb.h.chain
		}
		if sb.intact && r.continuesLog(sb.h) {
			if sb.fromTrailer {
				r.recordDamage(im, sb)
			}
			if err := r.applyIntact(im, sb); err != nil {
				return err
			}
			at = sb.to
			continue
		}
		if i == 0 && sb.intact && r.breaksChain(seg) {
			return r.corruptError(im.name + " does not continue the previous segment, probably because a copy was written over " +
				"this directory (to use that copy, put it in an empty directory)")
		}
		if !here.Before(r.proven) && !r.provesGapDurable(sb) {
			return r.stopAtTornTail(im, sb, countIntact(batches[i:]))
		}
		if err := r.applyCorrupt(im, sb); err != nil {
			return err
		}
		at = sb.to
	}
	end := seg.end
	if r.proven.Seq == seg.seq {
		end = max(end, r.proven.Block)
	}
	if at < end {
		// The file ends before a position that was synced, so the missing blocks are corrupt.
		r.captureBase(Pos{seg.seq, at})
		if seg.end == 0 {
			r.truncatedReason = fmt.Sprintf("%s is truncated before byte %d, which was durable; the missing contents are unknown", im.name, int64(end)*blockBytes)
		}
		return r.applyCorrupt(im, scannedBatch{from: at, to: end, problem: "the file is truncated before a durable position"})
	}
	return nil
}

// continuesLog reports whether the batch with header h directly follows the batches replayed so far. There are
// three conditions: no unreadable range lies in between, h has the right checksum over the earlier headers, and
// the log contains h.prev. The last condition does not apply to batches that install a snapshot or repair
// entries.
func (r *replay) continuesLog(h *header) bool {
	if r.gap != nil || r.chainKnown && h.chain != r.chain {
		return false
	}
	return h.effect() == KindReset || h.effect() == KindRepair || r.state.contains(h.prev)
}

// skipsUnread reports whether a segment's first batch, with header h, was written by a recovery that couldn't read the
// preceding batches. Such a header has the chain value from before those batches, or 0 if nothing was readable. The
// batches may be readable now, because an I/O error can pass. Another history has such a value only if its own
// recovery skipped batches in this way.
func (r *replay) skipsUnread(h *header) bool {
	return r.gap == nil && r.chainKnown && h.chain != r.chain && (h.chain == 0 || slices.Contains(r.earlierChains, h.chain))
}

// breaksChain reports whether a segment may be left over from another history of this disk. No crash breaks the chain,
// because the previous segment was synced up to the link. If a gap hides the chain value, only the superblock can show
// that the two segments belong together: a copy's superblock ends before the link of a leftover segment.
func (r *replay) breaksChain(seg *segmentInfo) bool {
	if r.gap != nil {
		return r.super.version > 0 && r.super.durable.At.Before(seg.link)
	}
	return r.chainKnown && seg.open != nil && seg.open.chain != r.chain
}

// provesGapDurable reports whether sb is an intact batch that follows a durable but unreadable range. Such
// a batch is the log's true next batch even if nothing proves that sb itself was synced. Recovery must keep
// sb: it may have been acknowledged, and its header identifies the entry before it.
func (r *replay) provesGapDurable(sb scannedBatch) bool {
	if !sb.intact {
		return false
	}
	if r.gap != nil {
		return !sb.h.synced.Before(r.gap.end) // the range directly before sb had been synced when sb was written
	}
	// No gap is pending, but a matching chain checksum still shows that sb is the next batch. If the log seems
	// to lack sb.h.prev, that entry was lost in an earlier gap, and its recorded term is only a guess.
	return r.chainKnown && sb.h.chain == r.chain
}

// stopAtTornTail ends the log before sb, an unusable batch that is not known to have been synced and is
// therefore treated as a torn write. The batches argument counts the intact batches that this discards. If
// reading sb failed with an I/O error, stopAtTornTail returns a *[CorruptError] instead.
func (r *replay) stopAtTornTail(im *segmentImage, sb scannedBatch, batches int) error {
	if block, unreadable := im.unreadableBlock(sb); unreadable {
		// A crash does not cause read errors, so this is a disk fault. The block may contain an acknowledged
		// batch, and can't be discarded.
		r.recordDamage(im, sb)
		return r.corruptError(fmt.Sprintf("%s at byte %d can't be read", im.name, int64(block)*blockBytes))
	}
	// Report a torn write only if some batch header survives. Without a header, the rest of the segment is
	// indistinguishable from free space.
	if sb.h != nil || batches > 0 {
		r.torn = &Torn{File: im.name, Offset: int64(sb.from) * blockBytes, Batches: batches}
	}
	return nil
}

// recordDamage adds sb's blocks and problem to the damage that is reported to the operator.
func (r *replay) recordDamage(im *segmentImage, sb scannedBatch) {
	r.damage = append(r.damage, Damage{
		File: im.name, Offset: int64(sb.from) * blockBytes, Bytes: int64(sb.to-sb.from) * blockBytes, What: sb.problem,
	})
}
