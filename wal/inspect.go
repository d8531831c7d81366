package wal

import (
	"errors"
	"fmt"
	"hash/crc32"
	"path"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/vfs"
)

// This file implements `holdfast wal ls`, `cat` and `verify`. Its functions take no lock and modify nothing.
// If the member is running, the newest batches may appear torn.

// FileRow describes one file of the log's directory.
type FileRow struct {
	Name  string
	Bytes int64
	// Role is "super", "segment" (part of the log), "unused" (named like a segment, but not part of the log),
	// "unknown" (possibly the newest segment, but reading its first batch fails; or a segment of another log),
	// "spare" or "other".
	Role string
	// Batches is the number of batches in a segment. First and Last are the indexes of its entries; First is
	// Last+1 if it has none.
	Batches     int
	First, Last raft.Index
	// Link is the position in an older segment that this segment continues from.
	Link Pos
}

// BatchRow describes one batch, or a range of blocks in which no batch can be read.
type BatchRow struct {
	At    Pos
	Bytes int64
	// Gap is true if no batch can be read here. Only At, Bytes and Problem are then set.
	Gap bool
	// Kind is the batch's kind. A segment's first batch always has KindOpen, and Carried then gives the
	// batch's effect on the log.
	Kind, Carried Kind
	Prev, Last    raft.EntryID
	HardState     raft.HardState
	Synced        Pos
	Chain         uint32
	// PayloadBytes and PayloadCRC are from the header or trailer. ComputedCRC is the checksum of
	// the payload as it was read.
	PayloadBytes            int64
	PayloadCRC, ComputedCRC uint32
	// Problem describes the damage. It is empty for an intact batch.
	Problem string
	Entries []EntryRow
}

// EntryRow describes one entry.
type EntryRow struct {
	ID    raft.EntryID
	Type  raft.EntryType
	Bytes int
	CRC   uint32
	// Damaged is true if the entry's data fails its CRC.
	Damaged bool
	// Offset is the position of the data, in bytes from the start of the batch.
	Offset int64
}

// SuperRow describes the superblock.
type SuperRow struct {
	Version uint64
	Identity
	Boot     uint64
	Start    uint64
	Durable  DurablePosition `json:"Floor"` // scripts read this key
	Snapshot raft.EntryID
	Active   raft.ConfigAt
	Peers    []HighWaterMark
}

// Report is the outcome of Verify.
type Report struct {
	Dir   string
	Super SuperRow
	// Segments and Batches count the log's segments and the intact batches that were replayed. First and Last
	// are the log's first and last entries.
	Segments, Batches int
	First, Last       raft.EntryID
	HardState         raft.HardState
	// Proven is the position up to which the log is known to have been synced.
	Proven Pos
	Torn   *Torn
	Damage []Damage
	// Faults lists the lost entries. It is empty if the log can be opened.
	Faults []Fault
	// Problem explains why the log can't be opened. It is empty if the log can be opened.
	Problem string
}

// OK reports whether the log can be opened, that is, whether all needed durable data is intact.
func (r Report) OK() bool { return r.Problem == "" }

// List describes the files in a log's directory, in order of name.
func List(fs vfs.FS, dir string) ([]FileRow, error) {
	fs = orOS(fs)
	s, err := readLayout(fs, dir)
	if err != nil && (s == nil || !errors.Is(err, ErrVersion)) { // after an I/O error, a segment would seem unused
		return nil, err
	}
	names, err := fs.List(dir)
	if err != nil {
		return nil, err
	}
	var rows []FileRow
	for _, name := range names {
		row, err := s.describeFile(name)
		if err != nil {
			return nil, err
		}
		rows = append(rows, row)
	}
	return rows, nil
}

func (s *layout) describeFile(name string) (FileRow, error) {
	row := FileRow{Name: name, Role: "other"}
	seq, isSegment := parseName(name, segmentSuffix)
	_, isSpare := parseName(name, spareSuffix)
	if name != superName && !isSegment && !isSpare {
		return row, nil // not one of the log's files; it may be a directory
	}
	f, err := s.fs.Open(path.Join(s.dir, name))
	if err != nil {
		return row, err
	}
	row.Bytes, err = f.Size()
	if err = errors.Join(err, f.Close()); err != nil {
		return row, err
	}
	i := slices.IndexFunc(s.segments, func(seg *segmentInfo) bool { return seg.seq == seq })
	switch {
	case name == superName:
		row.Role = "super"
	case isSpare:
		row.Role = "spare"
	case slices.Contains(s.maybeNewest, name), isSegment && slices.Contains(s.foreign, seq):
		row.Role = "unknown"
	case isSegment && i < 0:
		row.Role = "unused"
	case isSegment:
		row.Role, row.Link = "segment", s.segments[i].link
		err = s.catSegment(s.segments[i], func(b BatchRow) error { row.add(b); return nil })
	}
	return row, err
}

// add updates the segment's batch count and entry range with batch b.
func (r *FileRow) add(b BatchRow) {
	if b.Gap {
		return
	}
	if r.Batches == 0 {
		r.First, r.Last = b.Prev.Index+1, b.Prev.Index
	}
	r.Batches++
	if b.Kind != KindRepair {
		r.First, r.Last = min(r.First, b.Prev.Index+1), b.Last.Index
	}
}

// Cat calls f for each batch in the log, and for each range of blocks without a readable batch, oldest
// first. It stops at the first error that f returns.
func Cat(fs vfs.FS, dir string, f func(BatchRow) error) error {
	fs = orOS(fs)
	s, err := readLayout(fs, dir)
	if err != nil {
		return err
	}
	for _, seg := range s.segments {
		if err := s.catSegment(seg, f); err != nil {
			return err
		}
	}
	for _, name := range slices.Backward(s.maybeNewest) {
		seq, _ := parseName(name, segmentSuffix)
		if err := f(BatchRow{At: Pos{seq, 1}, Gap: true, Problem: readFailed}); err != nil {
			return err
		}
	}
	return nil
}

func (s *layout) catSegment(seg *segmentInfo, f func(BatchRow) error) error {
	if seg.missing {
		return f(BatchRow{At: Pos{seg.seq, 0}, Gap: true, Problem: "the file is missing"})
	}
	im, err := s.readSegment(seg.seq)
	if err != nil {
		return err
	}
	end := im.blocks()
	if seg.end > 0 {
		end = seg.end
	}
	batches := im.scan(seg.salt, end)
	for i, sb := range batches {
		if sb.h == nil && i == len(batches)-1 && seg.end == 0 && sb.problem != readFailed {
			break // free space at the end of the newest segment
		}
		if err := f(batchRow(im, sb)); err != nil {
			return err
		}
	}
	return nil
}

func batchRow(im *segmentImage, sb scannedBatch) BatchRow {
	row := BatchRow{At: Pos{im.seq, sb.from}, Bytes: int64(sb.to-sb.from) * blockBytes, Gap: sb.h == nil, Problem: sb.problem}
	if sb.h == nil {
		return row
	}
	h := sb.h
	row.Kind, row.Carried, row.Prev, row.Last = h.kind, h.carried, h.prev, h.last
	row.HardState, row.Synced, row.Chain = h.hard, h.synced, h.chain
	row.PayloadBytes, row.PayloadCRC, row.ComputedCRC = int64(h.payloadBytes), h.payloadCRC, h.payloadCRC
	if !sb.intact {
		row.ComputedCRC = crc32.Checksum(sb.payload, castagnoli)
	}
	for _, r := range sb.rows {
		if r.typ == rowConfig {
			continue
		}
		_, ok := r.entry(sb.payload)
		row.Entries = append(row.Entries, EntryRow{ID: r.id, Type: r.typ, Bytes: int(r.size), CRC: r.crc, Damaged: !ok, Offset: headerBytes + int64(r.at)})
	}
	return row
}

// Verify replays the whole log as [Open] would, but modifies nothing. It describes any damage in the report,
// and returns an error only if the log can't be read at all.
func Verify(fs vfs.FS, dir string) (Report, error) {
	fs = orOS(fs)
	_, _, rep, err := verify(fs, dir, false)
	return rep, err
}

func verify(fs vfs.FS, dir string, salvage bool) (r *replay, corrupt *CorruptError, rep Report, err error) {
	rep = Report{Dir: dir}
	if r, err = replayLog(fs, dir, SegmentBytesDefault); salvage && errors.Is(err, ErrHardStateLost) {
		r, err = replayWithoutSuper(fs, dir)
	}
	switch {
	case errors.As(err, &corrupt):
		rep.Problem, rep.Faults = corrupt.Error(), corrupt.Faults
	case err != nil:
		return nil, nil, rep, fmt.Errorf("wal: verify %s: %w", dir, err)
	}
	s := r.super
	rep.Super = SuperRow{
		Version: s.version, Identity: s.id, Boot: s.boot, Start: s.start, Durable: s.durable,
		Snapshot: s.snapshot.Last, Active: s.active, Peers: s.peers,
	}
	rep.Segments, rep.Batches = len(r.segments), r.intactBatches
	rep.First = raft.EntryID{Index: r.state.first()}
	rep.First.Term, _ = r.state.term(r.state.first())
	rep.Last, rep.HardState, rep.Proven = r.state.last, r.state.hard, r.proven
	rep.Torn, rep.Damage = r.torn, r.damage
	return r, corrupt, rep, nil
}
