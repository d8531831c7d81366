package wal

import (
	"fmt"

	"github.com/holdfast-db/holdfast/raft"
)

// apply carries a whole batch over to the state.
func (r *replay) applyIntact(im *segmentImage, sb scannedBatch) error {
	if err := r.applyBatch(im, sb); err != nil {
		return err
	}
	r.intactBatches++
	if floor := r.super.floor; sb.h.end() == floor.At && r.state.last != floor.Last {
		return r.corruptError(fmt.Sprintf("%s at byte %d: the last entry is %v, but the superblock records %v",
			im.name, floor.At.Offset(), r.state.last, floor.Last))
	}
	return nil
}

// adopt brings the state to a batch's start and adds what the batch tells.
func (r *replay) applyBatch(im *segmentImage, sb scannedBatch) error {
	h, rows := sb.h, sb.rows
	r.state.hard = mergeHard(r.state.hard, h.hard)
	r.commit = max(r.commit, h.hard.Commit)
	r.chain, r.chainKnown = h.nextChain(), true
	switch h.effect() {
	case KindRepair:
		r.applyRepair(sb)
		return nil
	case KindReset:
		meta, err := resetMeta(h, sb)
		if err != nil {
			return r.corruptError(fmt.Sprintf("%s at byte %d: reset: %v", im.name, h.pos.Offset(), err))
		}
		r.state.reset(meta)
		r.noteReset(meta)
		if rows != nil {
			rows = rows[1:]
		}
	default:
		r.truncateAfter(h.prev.Index)
	}
	return r.addEntries(im, sb, rows)
}

// dropAbove truncates the log, if it is longer.
func (r *replay) truncateAfter(to raft.Index) {
	if to < r.state.last.Index {
		r.noteRewrite(to + 1)
		r.state.truncate(to)
	}
}

// resetMeta rebuilds the snapshot's description from a reset batch. Without a
// readable table only the position is known; the snapshot file has the rest.
func resetMeta(h *header, sb scannedBatch) (raft.SnapshotMeta, error) {
	meta := raft.SnapshotMeta{Last: h.prev}
	if len(sb.rows) == 0 {
		return meta, nil
	}
	e, ok := sb.rows[0].entry(sb.payload)
	if !ok {
		return meta, nil
	}
	config, err := raft.DecodeConfiguration(e.Data)
	meta.Config = raft.ConfigAt{At: e.ID(), Config: config}
	return meta, err
}

// addEntries books a batch's entries, the damaged ones as faults.
func (r *replay) addEntries(im *segmentImage, sb scannedBatch, rows []row) error {
	h := sb.h
	if h.entries() == 0 {
		return nil
	}
	if rows == nil {
		r.addBatchFault(im, sb)
		return nil
	}
	r.state.spans = append(r.state.spans, span{first: h.first(), last: h.last.Index, at: h.pos, bytes: h.payloadBytes})
	for _, row := range rows {
		if err := r.state.push(row.id); err != nil {
			return r.corruptError(fmt.Sprintf("%s at byte %d: %v", im.name, h.pos.Offset(), err))
		}
		e, ok := row.entry(sb.payload)
		if !ok {
			r.addEntryFault(im, sb, row)
			continue
		}
		if e.Type != raft.EntryConfig {
			continue
		}
		config, err := raft.DecodeConfiguration(e.Data)
		if err != nil {
			return r.corruptError(fmt.Sprintf("%s at byte %d: entry %v: %v", im.name, h.pos.Offset(), e.ID(), err))
		}
		r.state.configs = append(r.state.configs, raft.ConfigAt{At: e.ID(), Config: config})
	}
	return nil
}

// fault books one damaged entry of known identity.
func (r *replay) addEntryFault(im *segmentImage, sb scannedBatch, row row) {
	faults := r.state.faults
	if n := len(faults); n > 0 {
		f := &faults[n-1]
		if f.Offset == sb.h.pos.Offset() && f.File == im.name && f.Last+1 == row.id.Index && f.Known() {
			f.Last = row.id.Index
			f.Terms, f.CRCs = append(f.Terms, row.id.Term), append(f.CRCs, row.crc)
			return
		}
	}
	r.state.faults = append(faults, Fault{
		File: im.name, Offset: sb.h.pos.Offset(), First: row.id.Index, Last: row.id.Index,
		Terms: []raft.Term{row.id.Term}, CRCs: []uint32{row.crc},
	})
}

// faultRange books all entries of a batch whose table is lost. Terms never
// fall, so if the last entry's is that of the one before the first, all are
// known.
func (r *replay) addBatchFault(im *segmentImage, sb scannedBatch) {
	h := sb.h
	f := Fault{File: im.name, Offset: h.pos.Offset(), First: h.first(), Last: h.last.Index}
	if h.prev.Term == h.last.Term || h.entries() == 1 {
		for range h.entries() {
			f.Terms = append(f.Terms, h.last.Term)
		}
	} else {
		f.end = h.last
	}
	r.state.faults = append(r.state.faults, f)
	r.state.skipTo(h.last)
}
