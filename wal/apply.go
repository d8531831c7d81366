package wal

import (
	"fmt"

	"github.com/holdfast-db/holdfast/raft"
)

// applyIntact replays a batch that is undamaged and directly follows the batches replayed so far. The
// superblock records a synced position and the log's last entry at that position. If the batch ends
// exactly there, applyIntact also checks that the replayed log ends with that entry.
func (r *replay) applyIntact(im *segmentImage, sb scannedBatch) error {
	if err := r.applyBatch(im, sb); err != nil {
		return err
	}
	r.intactBatches++
	if durable := r.super.durable; sb.h.end() == durable.At && r.state.last != durable.Last {
		return r.corruptError(fmt.Sprintf("%s at byte %d: the last entry is %v, but the superblock records %v",
			im.name, durable.At.Offset(), r.state.last, durable.Last))
	}
	return nil
}

// applyBatch updates the in-memory log, r.state, with a batch whose header is readable. It applies the
// batch's term, vote and commit index, then any truncation or snapshot installation, and then the
// entries.
func (r *replay) applyBatch(im *segmentImage, sb scannedBatch) error {
	h, rows := sb.h, sb.rows
	r.state.hard = mergeHard(r.state.hard, h.hard)
	r.commit = max(r.commit, h.hard.Commit)
	r.earlierChains = append(r.earlierChains, h.chain, h.nextChain())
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

// truncateAfter removes any entries after the given index.
func (r *replay) truncateAfter(to raft.Index) {
	if to < r.state.last.Index {
		r.noteRewrite(to + 1)
		r.state.truncate(to)
	}
}

// resetMeta decodes the snapshot metadata in a reset batch, which is the log's record of a snapshot
// installation. If the cluster configuration in the batch is corrupt, only the snapshot's last index and
// term are returned. Nothing is lost, because the snapshot file also contains the configuration.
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

// addEntries appends a batch's entries to the in-memory log, and records each corrupt entry in a
// [Fault]. rows is the batch's table of entry indexes, terms and CRCs. If that table is unreadable, rows
// is nil, and all of the batch's entries count as corrupt.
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

// addEntryFault records that one entry's data is corrupt. The entry's index, term and CRC are still
// known from row, because a batch stores them apart from the data. Consecutive corrupt entries of one
// batch share a [Fault].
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

// addBatchFault records all entries of a batch as corrupt, because the table that lists their indexes,
// terms and CRCs is unreadable. The batch's header still gives their indexes. Terms never decrease, so
// their terms are also known if the batch has only one entry, or if its last entry has the same term as
// the entry before the batch.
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
