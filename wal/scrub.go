package wal

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"path"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/vfs"
)

// Scrub verifies the checksums of one closed segment, to detect latent corruption early. Without scrubbing, the
// segment would not be read until the next restart or until a follower needs old entries, and by then the other
// members' copies might be corrupt too.
//
// A Scrub shares no memory with the Log, so [Scrub.Step] may run on another goroutine. After the last step,
// pass the Scrub to [Log.Scrubbed] for the result.
type Scrub struct {
	fs        vfs.FS
	seq, salt uint64
	name      string
	end       uint32 // the first block past the log's data in this segment

	file vfs.File
	buf  []byte
	next uint32 // the next block to read

	batch   header // the header of the most recently started batch
	crc     uint32 // the CRC of that batch's payload so far
	left    uint32 // that batch's remaining payload bytes
	trailer [headerBytes]byte

	problem error
	at      uint32 // the block at which the damaged part begins
}

// Scrub returns a [Scrub] for the oldest closed segment with seq > above, or nil if there is none. All segments
// but the newest are closed.
func (l *Log) Scrub(above uint64) *Scrub {
	for i := range l.segments[:max(len(l.segments), 1)-1] {
		if s := &l.segments[i]; s.seq > above {
			return l.newScrub(s, s.end)
		}
	}
	return nil
}

// ScrubFrom is like [Log.Scrub], but selects among the segments that a [Log.Compact] to the given first index would
// keep. Those include the newest segment, as far as it has been written.
func (l *Log) ScrubFrom(first raft.Index, above uint64) *Scrub {
	from := len(l.segments) - 1
	for from > 0 && !l.startsAt(from, first) {
		from--
	}
	for i := from; i < len(l.segments); i++ {
		switch s := &l.segments[i]; {
		case s.seq <= above:
		case s == l.current():
			return l.newScrub(s, l.block)
		default:
			return l.newScrub(s, s.end)
		}
	}
	return nil
}

func (l *Log) newScrub(s *segment, end uint32) *Scrub {
	buf := l.scrubBuf
	l.scrubBuf = nil
	return &Scrub{fs: l.o.FS, seq: s.seq, salt: s.salt, name: path.Join(l.o.Dir, segmentName(s.seq)), end: end, buf: buf}
}

// Segment returns the number of the segment being verified.
func (s *Scrub) Segment() uint64 { return s.seq }

// BytesRead returns the number of bytes verified so far.
func (s *Scrub) BytesRead() int64 { return int64(s.next) * blockBytes }

// Step verifies at most 256 KiB, and reports whether the scrub is done. After an error that doesn't indicate
// a disk fault, such as too many open files, the next step retries the read.
func (s *Scrub) Step() (done bool) {
	if s.problem == nil && s.next < s.end {
		if err := s.read(); !disk.Passing(err) {
			s.problem = err
		}
	}
	if s.problem == nil && s.next < s.end {
		return false
	}
	s.Close()
	return true
}

// Close closes the segment file. It is needed only to abandon a Scrub before Step has returned true.
func (s *Scrub) Close() {
	if s.file != nil {
		disk.Uncache(s.file) // don't let scrubbed pages displace useful ones in the page cache
		s.file.Close()
		s.file = nil
	}
}

func (s *Scrub) read() (err error) {
	if s.file == nil {
		if s.file, err = s.fs.Open(s.name); err != nil {
			return err
		}
		disk.Uncache(s.file) // evict cached pages, so that the reads reach the disk
		if most := min(readChunkBytes, int(s.end)*blockBytes); len(s.buf) < most {
			s.buf = make([]byte, most)
		}
	}
	chunk := s.buf[:min(int64(len(s.buf)), int64(s.end-s.next)*blockBytes)]
	if n, err := s.file.ReadAt(chunk, int64(s.next)*blockBytes); n < len(chunk) {
		s.at = s.next
		if err == nil {
			err = errors.New("the file is truncated")
		}
		return err
	}
	for ; len(chunk) > 0; chunk = chunk[blockBytes:] {
		if err := s.checkBlock(chunk[:blockBytes]); err != nil {
			return err
		}
		s.next++
	}
	return nil
}

// checkBlock verifies b, the segment's next block. In a closed segment, each batch must directly follow the
// previous one.
func (s *Scrub) checkBlock(b []byte) error {
	if s.next == 0 {
		if h, err := decodeSegmentHeader(b); err != nil || h.seq != s.seq || h.salt != s.salt {
			return errBadHeader
		}
		s.batch.pos = Pos{s.seq, 1}
		return nil
	}
	payload := b
	if s.next == 1 || s.next == s.batch.end().Block {
		if err := s.startBatch(b); err != nil {
			return err
		}
		payload = b[headerBytes:]
	}
	payload = payload[:min(uint32(len(payload)), s.left)]
	s.crc = crc32.Update(s.crc, castagnoli, payload)
	s.left -= uint32(len(payload))
	if s.next+1 < s.batch.end().Block {
		return nil
	}
	switch {
	case s.crc != s.batch.payloadCRC:
		return errors.New("payload CRC mismatch")
	case !bytes.Equal(b[blockBytes-headerBytes:], s.trailer[:]):
		return errors.New("the trailer is damaged")
	}
	return nil
}

// startBatch verifies the header in b, the first block of a batch, and resets the per-batch state.
func (s *Scrub) startBatch(b []byte) error {
	s.at = s.next
	h, ok := decodeHeader(b, s.salt)
	if !ok || h.pos != (Pos{s.seq, s.next}) || h.end().Block > s.end || s.next > 1 && h.chain != s.batch.nextChain() {
		return errors.New("no batch at the expected position")
	}
	s.batch, s.crc, s.left = h, 0, h.payloadBytes
	copy(s.trailer[:], b)
	return nil
}

// Scrubbed returns the result of a completed Scrub, and reclaims its buffer. The result is nil if the
// segment is intact or is no longer part of the log. Otherwise it is a *[CorruptError] that lists all
// entries from the damage to the end of the segment, because verification stops at the first damage.
func (l *Log) Scrubbed(s *Scrub) error {
	l.scrubBuf, s.buf = s.buf, nil
	if _, err := l.segment(s.seq); err != nil || s.problem == nil {
		return nil
	}
	at := Pos{s.seq, s.at}
	f := Fault{File: segmentName(s.seq), Offset: at.Offset(), Last: l.lastNeededIndex(s.seq)}
	f.First = f.Last + 1
	for _, p := range l.state.spans {
		if p.at.Seq == s.seq && !p.at.Before(at) {
			f.First = p.first
			break
		}
	}
	return &CorruptError{Dir: l.o.Dir, Reason: fmt.Sprint(s.problem), Faults: []Fault{f}}
}

// CoverTo returns the index that a snapshot must reach so that the log no longer needs the segment with
// the corrupt entries f. The newest segment can't be dropped, so if the corruption is in that segment,
// CoverTo returns the last corrupt index.
func (l *Log) CoverTo(f Fault) raft.Index {
	seq, _ := parseName(f.File, segmentSuffix)
	if seq == l.current().seq {
		return f.Last
	}
	return max(l.lastNeededIndex(seq), 1) // even a segment before the first entry is dropped only by a compaction
}

// lastNeededIndex returns the index through which the log must be compacted before segment seq can be recycled.
// The result is capped at the log's last index, because the log may have been truncated since the next segment
// started. Without the cap, a snapshot could wait for entries that never arrive.
func (l *Log) lastNeededIndex(seq uint64) raft.Index {
	for i := range l.segments {
		if s := &l.segments[i]; s.seq > seq && s.base != unknownBase {
			return min(s.base, l.state.last.Index)
		}
	}
	return l.state.last.Index
}
