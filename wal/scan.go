package wal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/holdfast-db/holdfast/vfs"
)

// segmentImage is an in-memory copy of a segment file. Recovery keeps at most two images at a time, so it can
// recover a log that is larger than memory.
type segmentImage struct {
	name string
	seq  uint64
	data []byte
	// unreadable is the set of blocks whose read failed with an I/O error. They are zero in data.
	unreadable map[uint32]bool
	// size is the file's size in bytes. data omits a final partial block.
	size int64
}

// readChunkBytes is the size of each read of a segment. If a read fails, recovery retries it one block at a
// time.
const readChunkBytes = 256 << 10

// readImage reads at most bytesMax bytes of a segment into buf, or into a new buffer if buf is too small.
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

// readBlocks reads the bytes [at, at+size), one block at a time, and records the blocks that fail.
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

// salt returns the segment's salt, the random number that is XORed into the magic number of each of its
// batches. headerOK is true if the value came from the segment header. If that header is corrupt or another log's, the
// salt is derived from the magic number in a batch's header or trailer. That header or trailer must have
// a valid CRC and contain this segment's number, so that stale or random data is not mistaken for one.
func (im *segmentImage) salt(owner Identity) (salt uint64, headerOK bool, err error) {
	if im.blocks() == 0 {
		return 0, false, errBadHeader
	}
	h, err := decodeSegmentHeader(im.block(0))
	if err == nil && h.seq == im.seq && h.belongsTo(owner) {
		return h.salt, true, nil
	}
	if errors.Is(err, ErrVersion) {
		return 0, false, err // the header is intact, and this release might misread the batches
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

// truncated reports whether the file is shorter than the size in its segment header.
func (im *segmentImage) truncated() bool {
	if im.blocks() == 0 {
		return true // a segment is fully allocated before it gets its final name
	}
	h, err := decodeSegmentHeader(im.block(0))
	return err == nil && h.seq == im.seq && im.size < min(h.size, batchBytesMax)
}

// scannedBatch is a range of blocks found by [segmentImage.scan]: either a batch, or a run of blocks without any
// readable header or trailer.
type scannedBatch struct {
	from, to uint32 // the blocks [from, to)
	// h is the batch's header, or nil for headerless blocks.
	h *header
	// fromTrailer is set if the header is corrupt, and h was decoded from its copy in the trailer.
	fromTrailer bool
	// intact is set if the batch is complete and its payload passes all checks.
	intact bool
	// rows lists the metadata of the batch's entries. It is nil if that metadata is corrupt or the batch
	// has no rows.
	rows    []row
	payload []byte
	// problem describes the damage, if any.
	problem string
}

// scan divides the blocks [1, end) into ranges, and returns them in order. Each range is either a batch or a
// run of blocks with no readable batch header. The scan continues past damage; [replay.replayBatches] later
// decides whether the damage is a torn write or corruption.
func (im *segmentImage) scan(salt uint64, end uint32) []scannedBatch {
	end = min(end, im.blocks())
	batches := make([]scannedBatch, 0, min(end, 64))
	for at := uint32(1); at < end; {
		sb := im.nextBatch(salt, at, end)
		if sb.from > at {
			batches = append(batches, scannedBatch{from: at, to: sb.from, problem: im.describeHeaderless(at, sb.from)})
		}
		if sb.h == nil {
			break
		}
		batches = append(batches, sb)
		at = sb.to
	}
	return batches
}

// nextBatch returns the first batch in the blocks [at, end) that has a valid header or trailer. If there is
// none, it returns an empty range at end.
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

// checkBatch verifies the checksums of the entry metadata and data in the batch with header h.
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

// unreadableBlock returns the first block of sb whose read failed with an I/O error, if any. If sb has no batch
// header, only its first block is checked: batches are contiguous, so a lost batch would have started there.
func (im *segmentImage) unreadableBlock(sb scannedBatch) (block uint32, ok bool) {
	for block = sb.from; block == sb.from || sb.h != nil && block < sb.to; block++ {
		if im.unreadable[block] {
			return block, true
		}
	}
	return 0, false
}

const readFailed = "I/O error on read"

// describeHeaderless describes the contents of the blocks [from, to) for a damage report.
func (im *segmentImage) describeHeaderless(from, to uint32) string {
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
