package wal

import (
	"fmt"

	"github.com/holdfast-db/holdfast/raft"
)

// replay reads the walk's batches in order and judges what can't be read
// (docs/log-format.md, recovery steps 3 to 6 and 8).
type replay struct {
	*layout
	state state
	// proven is the highest position known to have been durable.
	proven Pos
	// chain is what the next batch must carry, if chained.
	chain      uint32
	chainKnown bool
	// gap is a proven place that can't be read and isn't judged yet.
	gap *gap
	// base is where the next segment will link to; net gathers the effect of
	// what is valid behind it.
	base       Pos
	baseChosen bool
	tail       *unprovenTail
	// commit is the highest commit index in a header read so far; the floor's
	// may be of a later time.
	commit        raft.Index
	segmentBlocks uint32
	intactBatches int
	runTask       func(task func()) (wait func()) // Options.Run
	// short tells that the newest segment has lost its end. Nothing proves what
	// came behind the floor in it, votes too.
	truncatedReason string
	// ioErrors: the disk failed to read a block of the walk.
	ioErrors bool
}

// run reads everything. It changes no file. The error is a *CorruptError where
// durable data is missing.
func (r *replay) run() error {
	s := r.super
	r.state.snapshot = s.snapshot
	r.state.startAfter(s.snapshot.Last)
	r.state.hard = s.floor.Hard
	r.proven = s.floor.At
	if err := r.replaySegments(); err != nil {
		return err
	}
	r.baseChosen = true // also where there is no segment at all
	r.captureBase(Pos{^uint64(0), 0})
	if g := r.gap; g != nil {
		if s.floor.At.Before(r.proven) {
			return r.corruptError(fmt.Sprintf("%s at byte %d was durable but is unreadable, and neither the superblock nor a later batch identifies its contents", g.file, g.offset))
		}
		faultsBefore := len(r.state.faults)
		r.resolveGap(s.floor.Last)
		if len(r.state.faults) > faultsBefore {
			r.truncatedReason = fmt.Sprintf("%s is unreadable from byte %d to its end; its contents after the superblock's durable position are unknown", g.file, g.offset)
		}
	}
	if len(r.maybeNewest) > 0 && r.truncatedReason == "" {
		r.truncatedReason = fmt.Sprintf("%s may be the newest segment, but reading its first batch fails with an I/O error; its contents are unknown", r.maybeNewest[0])
	}
	return r.checkComplete()
}

// part applies one segment.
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
	}
	if oldest {
		r.startAt(batches)
	}
	return r.replayBatches(im, seg, batches)
}

// checkEnd requires that the disk reads the block at which the newest segment's next batch would begin.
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

// startAt begins the log where the oldest segment begins.
func (r *replay) startAt(batches []scannedBatch) {
	if len(batches) > 0 && batches[0].h != nil {
		h := batches[0].h
		r.state.startAfter(h.prev)
		r.chain, r.chainKnown = h.chain, true
	}
}

// items applies a segment's batches. It stops at a torn tail.
func (r *replay) replayBatches(im *segmentImage, seg *segmentInfo, batches []scannedBatch) error {
	at := uint32(1)
	for i, sb := range batches {
		here := Pos{seg.seq, sb.from}
		r.captureBase(here)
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
		// The file ends before a position that was durable.
		r.captureBase(Pos{seg.seq, at})
		if seg.end == 0 {
			r.truncatedReason = fmt.Sprintf("%s is truncated before byte %d, which was durable; the missing contents are unknown", im.name, int64(end)*blockBytes)
		}
		return r.applyCorrupt(im, scannedBatch{from: at, to: end, problem: "the file is truncated before a durable position"})
	}
	return nil
}

// fits reports whether a batch follows what was read before it.
func (r *replay) continuesLog(h *header) bool {
	if r.gap != nil || r.chainKnown && h.chain != r.chain {
		return false
	}
	return h.effect() == KindReset || h.effect() == KindRepair || r.state.contains(h.prev)
}

// vouches reports whether a whole batch, itself proven by nothing, is the one
// that proves the gap before it: it was begun when all of the gap was synced, so
// it is the log's next batch, and only it still tells what the gap led to.
func (r *replay) provesGapDurable(sb scannedBatch) bool {
	return r.gap != nil && sb.intact && !sb.h.synced.Before(r.gap.end)
}

// tornAt ends the log before a batch that nothing proves to have been durable.
func (r *replay) stopAtTornTail(im *segmentImage, sb scannedBatch, batches int) error {
	if block, unreadable := im.unreadableBlock(sb); unreadable {
		// Not torn: the disk refuses to read it, and it may have been acknowledged.
		r.recordDamage(im, sb)
		return r.corruptError(fmt.Sprintf("%s at byte %d can't be read", im.name, int64(block)*blockBytes))
	}
	if sb.h != nil || batches > 0 {
		r.torn = &Torn{File: im.name, Offset: int64(sb.from) * blockBytes, Batches: batches}
	}
	return nil
}

func (r *replay) recordDamage(im *segmentImage, sb scannedBatch) {
	r.damage = append(r.damage, Damage{
		File: im.name, Offset: int64(sb.from) * blockBytes, Bytes: int64(sb.to-sb.from) * blockBytes, What: sb.problem,
	})
}
