package wal

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"sort"

	"github.com/holdfast-db/holdfast/raft"
)

// readHeadBytes is the size of the first read from a batch. It is enough for the entry metadata of most
// batches, and for all of a small batch.
const readHeadBytes = 64 << 10

// Read returns the entries with indexes in [from, to]. It returns fewer entries if the log ends within that
// range, or if their data would exceed bytesMax. With a positive bytesMax, the first entry is returned
// regardless of its size. The caller owns the returned data.
//
// Read returns [ErrCompacted] if the range starts below the log's first index, and a *[CorruptError] if an
// entry is damaged. Neither error changes the log.
func (l *Log) Read(from, to raft.Index, bytesMax int) ([]raft.Entry, error) {
	if l.closed {
		return nil, ErrClosed
	}
	if from < l.state.first() {
		return nil, fmt.Errorf("%w: %d, the log starts at %d", ErrCompacted, from, l.state.first())
	}
	return l.read(from, min(to, l.state.last.Index), bytesMax)
}

func (l *Log) read(from, to raft.Index, bytesMax int) ([]raft.Entry, error) {
	var entries []raft.Entry
	spans := l.state.spans
	i := sort.Search(len(spans), func(i int) bool { return spans[i].last >= from })
	for ; i < len(spans) && from <= to && bytesMax > 0; i++ {
		got, err := l.readSpan(spans[i], from, min(to, spans[i].last), bytesMax, len(entries) == 0)
		if err != nil {
			return nil, l.readError(spans[i], err)
		}
		for _, e := range got {
			bytesMax -= len(e.Data)
		}
		entries = append(entries, got...)
		if from += raft.Index(len(got)); from <= min(to, spans[i].last) {
			break // bytesMax reached
		}
	}
	return entries, nil
}

// readAll returns the entries in [from, to], without a size limit.
func (l *Log) readAll(from, to raft.Index) ([]raft.Entry, error) {
	return l.read(from, to, int(^uint(0)>>1))
}

func (l *Log) readError(s span, err error) error {
	reason := err.Error()
	if errors.As(err, new(*fs.PathError)) {
		reason += "; " + checkDisk
	}
	return &CorruptError{Dir: l.o.Dir, Reason: reason, Faults: []Fault{{
		File: segmentName(s.at.Seq), Offset: s.at.Offset(), First: s.first, Last: s.last,
	}}}
}

func (l *Log) segment(seq uint64) (*segment, error) {
	i := sort.Search(len(l.segments), func(i int) bool { return l.segments[i].seq >= seq })
	if i == len(l.segments) || l.segments[i].seq != seq {
		return nil, fmt.Errorf("segment %d is not open", seq)
	}
	return &l.segments[i], nil
}

// batchReader reads parts of one batch.
type batchReader struct {
	seg  *segment
	at   Pos
	head []byte // the batch's first bytes; uses Log.readBuf
	h    header
	rows []row
}

// readSpan reads the entries [from, to] of one batch, up to bytesMax bytes of data. If atLeastOne is set, the
// first entry is returned regardless of its size.
func (l *Log) readSpan(s span, from, to raft.Index, bytesMax int, atLeastOne bool) ([]raft.Entry, error) {
	seg, err := l.segment(s.at.Seq)
	if err != nil {
		return nil, err
	}
	r := batchReader{seg: seg, at: s.at, head: l.readBuf}
	err = r.open(s.bytes)
	l.readBuf = r.head[:0]
	if err != nil {
		return nil, err
	}
	first := sort.Search(len(r.rows), func(i int) bool { return r.rows[i].id.Index >= from })
	last, size := first, 0
	for last < len(r.rows) && r.rows[last].id.Index <= to {
		size += int(r.rows[last].size)
		if size > bytesMax && (last > first || !atLeastOne) {
			break
		}
		last++
	}
	return r.entries(r.rows[first:last])
}

// open reads the batch's header and its table of entry metadata. If the header is corrupt, open uses the
// copy at the end of the batch.
func (r *batchReader) open(payloadBytes uint32) error {
	total := int64(batchBlocks(int(payloadBytes))) * blockBytes
	r.grow(int(min(total, readHeadBytes)))
	if err := r.readHead(); err != nil {
		return err
	}
	h, ok := decodeHeader(r.head, r.seg.salt)
	if !ok || h.pos != r.at {
		trailer := make([]byte, headerBytes)
		if err := r.read(trailer, total-headerBytes); err != nil {
			return err
		}
		if h, ok = decodeHeader(trailer, r.seg.salt); !ok || h.pos != r.at {
			return fmt.Errorf("batch at %v: header and trailer are damaged", r.at)
		}
	}
	if want := int(tableBytes(h.rows)) + headerBytes; want > len(r.head) {
		r.grow(want)
		if err := r.readHead(); err != nil {
			return err
		}
	}
	r.h = h
	rows, err := decodeTable(&h, r.head[headerBytes:])
	if err != nil {
		return fmt.Errorf("batch at %v: %w", r.at, err)
	}
	if h.effect() == KindReset {
		rows = rows[1:]
	}
	r.rows = rows
	return nil
}

// grow resizes r.head to size bytes, without preserving its contents.
func (r *batchReader) grow(size int) { r.head = slices.Grow(r.head[:0], size)[:size] }

// readHead fills r.head from the start of the batch. If the file ends first, readHead shortens r.head instead
// of failing, because the first entries of a truncated batch may be intact.
func (r *batchReader) readHead() error {
	n, err := r.seg.file.ReadAt(r.head, r.at.Offset())
	if err != nil && err != io.EOF {
		return fmt.Errorf("batch at %v: %w", r.at, err)
	}
	r.head = r.head[:n]
	return nil
}

// read fills b from byte offset off in the batch.
func (r *batchReader) read(b []byte, off int64) error {
	n, err := r.seg.file.ReadAt(b, r.at.Offset()+off)
	if n == len(b) {
		return nil
	}
	if err == nil || err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return fmt.Errorf("batch at %v: %w", r.at, err)
}

// entries reads and verifies the entries for consecutive rows. Their data is copied out of r.head, so that
// retaining an entry doesn't retain the whole read buffer.
func (r *batchReader) entries(rows []row) ([]raft.Entry, error) {
	if len(rows) == 0 {
		return nil, nil
	}
	last := rows[len(rows)-1]
	lo, hi := rows[0].at, last.at+last.size
	payload := make([]byte, hi-lo)
	if head := r.head[headerBytes:]; hi <= uint64(len(head)) {
		copy(payload, head[lo:hi])
	} else if err := r.read(payload, headerBytes+int64(lo)); err != nil {
		return nil, err
	}
	entries := make([]raft.Entry, len(rows))
	for i, row := range rows {
		row.at -= lo
		e, ok := row.entry(payload)
		if !ok {
			return nil, fmt.Errorf("batch at %v: entry %v: CRC mismatch", r.at, row.id)
		}
		entries[i] = e
	}
	return entries, nil
}

// readTail returns the entries of the newest batches whose payloads fit in bytesMax. It returns at least the
// last entry, unless the log is empty.
func (l *Log) readTail(bytesMax int) ([]raft.Entry, error) {
	last := l.state.last.Index
	if last < l.state.first() {
		return nil, nil
	}
	from, size := last, 0
	for _, span := range slices.Backward(l.state.spans) {
		if size += int(span.bytes); size > bytesMax {
			break
		}
		from = span.first
	}
	return l.readAll(from, last)
}
