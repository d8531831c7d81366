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

// Scrub reads one segment once through that is no longer written to. Nobody else reads
// it before the next start, or before a follower needs old entries, and by then another
// member's copy of the same entries may be bad as well.
//
// The steps share no memory with the Log and may run on another goroutine. When the
// last one is done, Log.Scrubbed says what the outcome means.
type Scrub struct {
	fs        vfs.FS
	seq, salt uint64
	name      string
	end       uint32 // the next segment goes on from this block

	file vfs.File
	buf  []byte
	next uint32 // the next block to read

	batch   header // the one that next lies in, or the last one before
	crc     uint32 // of its payload so far
	left    uint32 // payload bytes to come
	trailer [headerBytes]byte

	problem error
	at      uint32 // the block at which the damaged part begins
}

// Scrub begins to check the oldest segment above a number that is no longer written
// to; nil: there is none.
func (l *Log) Scrub(above uint64) *Scrub {
	for i := range l.segments[:max(len(l.segments), 1)-1] {
		if s := &l.segments[i]; s.seq > above {
			buf := l.scrubBuf
			l.scrubBuf = nil
			return &Scrub{fs: l.o.FS, seq: s.seq, salt: s.salt, name: path.Join(l.o.Dir, segmentName(s.seq)), end: s.end, buf: buf}
		}
	}
	return nil
}

// Segment is the number of the segment.
func (s *Scrub) Segment() uint64 { return s.seq }

// BytesRead is how much was read so far.
func (s *Scrub) BytesRead() int64 { return int64(s.next) * blockBytes }

// Step reads at most 256 KiB, and reports whether it was the last. After an error that says
// nothing about the disk the next step tries again.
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

// Close gives up the file. A Scrub that is done has done so itself.
func (s *Scrub) Close() {
	if s.file != nil {
		disk.Uncache(s.file) // what only scrubbing reads must not push out what others need
		s.file.Close()
		s.file = nil
	}
}

func (s *Scrub) read() (err error) {
	if s.file == nil {
		if s.file, err = s.fs.Open(s.name); err != nil {
			return err
		}
		disk.Uncache(s.file) // else the page cache vouches for the disk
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

// check takes the next block. The batches follow each other without a gap.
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

// begin takes a batch's first block.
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

// Scrubbed returns what a Scrub that is done has found, as a *CorruptError with one
// fault: the entries from the damaged place to the segment's end, which were not looked
// at. nil: the segment is sound, or the log has let it go meanwhile. The next Scrub
// takes over the buffer.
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

// CoverTo returns the last entry that a snapshot must hold for the log to do without the
// damaged file. The newest segment stays; there the damaged entries have to do.
func (l *Log) CoverTo(f Fault) raft.Index {
	seq, _ := parseName(f.File, segmentSuffix)
	if seq == l.current().seq {
		return f.Last
	}
	return l.lastNeededIndex(seq)
}

// heldTo returns the last entry that a segment is needed for: once the log starts above
// it, the segment goes. It is never above the log's end, which a conflict may have moved
// below the next segment's base: a snapshot would wait for entries that may not come.
func (l *Log) lastNeededIndex(seq uint64) raft.Index {
	for i := range l.segments {
		if s := &l.segments[i]; s.seq > seq && s.base != unknownBase {
			return min(s.base, l.state.last.Index)
		}
	}
	return l.state.last.Index
}
