package wal

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/holdfast-db/holdfast/vfs"
)

// image is a segment's file in memory. Recovery holds two at a time at most, so a
// log larger than memory can be recovered.
type segmentImage struct {
	name string
	seq  uint64
	data []byte
	// unreadable lists the blocks that the disk failed to read.
	unreadable map[uint32]bool
	// size is the file's size in bytes; data is cut to whole blocks.
	size int64
}

// readChunkBytes is how much is read at once; a chunk that fails is read again
// block by block.
const readChunkBytes = 256 << 10

// readImage reads a segment, at most bytesMax of it, into buf, which grows as
// needed.
func readImage(f vfs.File, name string, seq uint64, bytesMax int64, buf []byte) (*segmentImage, error) {
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	size = min(size, bytesMax)
	n := int(size / blockBytes * blockBytes)
	if cap(buf) < n {
		buf = make([]byte, n)
	}
	im := &segmentImage{name: name, seq: seq, data: buf[:n], size: size}
	for at := 0; at < n; at += readChunkBytes {
		chunk := im.data[at:min(at+readChunkBytes, n)]
		if k, err := f.ReadAt(chunk, int64(at)); k < len(chunk) || err != nil && err != io.EOF {
			im.readBlocks(f, at, len(chunk))
		}
	}
	return im, nil
}

// readBlocks reads a range block by block and remembers those that fail.
func (im *segmentImage) readBlocks(f vfs.File, at, size int) {
	for end := at + size; at < end; at += blockBytes {
		b := im.data[at : at+blockBytes]
		if k, _ := f.ReadAt(b, int64(at)); k < blockBytes {
			clear(b)
			if im.unreadable == nil {
				im.unreadable = map[uint32]bool{}
			}
			im.unreadable[uint32(at/blockBytes)] = true
		}
	}
}

func (im *segmentImage) blocks() uint32 { return uint32(len(im.data) / blockBytes) }

func (im *segmentImage) block(i uint32) []byte {
	return im.data[int64(i)*blockBytes : int64(i+1)*blockBytes]
}

// salt reads the segment's salt from its header, or finds it in the batches: a
// batch that names this segment and its own place, and whose CRC is right
// under the salt that its magic implies, can't be there by chance.
func (im *segmentImage) salt(cluster, member uint64) (salt uint64, headerOK bool, err error) {
	if im.blocks() == 0 {
		return 0, false, errBadHeader
	}
	h, err := decodeSegmentHeader(im.block(0))
	if err == nil && h.seq == im.seq && h.cluster == cluster && h.member == member {
		return h.salt, true, nil
	}
	for i := uint32(1); i < im.blocks(); i++ {
		b := im.block(i)
		for _, at := range [2]int{0, blockBytes - headerBytes} {
			salt := binary.LittleEndian.Uint64(b[at:]) ^ batchMagic
			if h, ok := decodeHeader(b[at:], salt); ok && h.pos.Seq == im.seq && (at > 0 || h.pos.Block == i) {
				return salt, false, nil
			}
		}
	}
	if err == nil {
		err = errBadHeader
	}
	return 0, false, err
}

// short reports whether the file is shorter than its header says.
func (im *segmentImage) truncated() bool {
	if im.blocks() == 0 {
		return true // it got its name when it was complete
	}
	h, err := decodeSegmentHeader(im.block(0))
	return err == nil && h.seq == im.seq && im.size < min(h.size, batchBytesMax)
}

// item is a batch found in a segment, or a gap where none can be read.
type scannedBatch struct {
	from, to uint32 // blocks, to exclusive
	// h is nil for a gap.
	h *header
	// trailer tells that only the trailer could be read, not the header.
	fromTrailer bool
	// whole: the payload is as it was written.
	intact bool
	// rows is the identity table, nil if it can't be read or there is none.
	rows    []row
	payload []byte
	problem string
}

// scan lists what is found from block 1 to block end, in order, without
// judging: gaps and damaged batches stand between whole ones.
func (im *segmentImage) scan(salt uint64, end uint32) []scannedBatch {
	end = min(end, im.blocks())
	batches := make([]scannedBatch, 0, min(end, 64))
	for at := uint32(1); at < end; {
		sb := im.nextBatch(salt, at, end)
		if sb.from > at {
			batches = append(batches, scannedBatch{from: at, to: sb.from, problem: im.describeGap(at, sb.from)})
		}
		if sb.h == nil {
			break
		}
		batches = append(batches, sb)
		at = sb.to
	}
	return batches
}

// find returns the next batch at or after block at, by its header or else by
// its trailer; an item from end on if there is none.
func (im *segmentImage) nextBatch(salt uint64, at, end uint32) scannedBatch {
	for i := at; i < end; i++ {
		b := im.block(i)
		if h, ok := decodeHeader(b, salt); ok && h.pos == (Pos{im.seq, i}) {
			return im.checkBatch(h, false)
		}
		h, ok := decodeHeader(b[blockBytes-headerBytes:], salt)
		if ok && h.pos.Seq == im.seq && h.pos.Block >= at && h.end().Block == i+1 {
			return im.checkBatch(h, true)
		}
	}
	return scannedBatch{from: end, to: end}
}

// open checks a batch's payload.
func (im *segmentImage) checkBatch(h header, fromTrailer bool) scannedBatch {
	sb := scannedBatch{from: h.pos.Block, to: min(h.end().Block, im.blocks()), h: &h, fromTrailer: fromTrailer}
	start := h.pos.Offset() + headerBytes
	stop := min(start+int64(h.payloadBytes), int64(len(im.data)))
	sb.payload = im.data[start:stop:stop]
	complete := sb.to == h.end().Block
	rows, err := decodeTable(&h, sb.payload)
	switch {
	case err != nil:
		sb.problem = err.Error()
	case !complete:
		sb.problem, sb.rows = "the file ends inside the batch", rows
	case crc32.Checksum(sb.payload, castagnoli) != h.payloadCRC:
		sb.problem, sb.rows = "payload CRC mismatch", rows
	default:
		sb.intact, sb.rows = true, rows
	}
	if sb.intact && fromTrailer {
		sb.problem = "header is damaged; trailer and payload are intact"
	}
	return sb
}

var zeroBlock [blockBytes]byte

// refused returns a block of a batch that the disk failed to read. Of a gap, only the first block counts: the next batch
// would begin there.
func (im *segmentImage) unreadableBlock(sb scannedBatch) (block uint32, ok bool) {
	for block = sb.from; block == sb.from || sb.h != nil && block < sb.to; block++ {
		if im.unreadable[block] {
			return block, true
		}
	}
	return 0, false
}

const readFailed = "I/O error on read"

// describe says what a gap looks like.
func (im *segmentImage) describeGap(from, to uint32) string {
	zero := true
	for i := from; i < to; i++ {
		if im.unreadable[i] {
			return readFailed
		}
		zero = zero && bytes.Equal(im.block(i), zeroBlock[:])
	}
	if zero {
		return fmt.Sprintf("%d blocks of zeros", to-from)
	}
	return fmt.Sprintf("%d blocks without a batch", to-from)
}
