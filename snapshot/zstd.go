package snapshot

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/klauspost/compress/zstd"
)

// A failed attempt to compress a block costs about as much CPU time as writing the block. Compressed or encrypted values
// tend to fill many consecutive blocks, so up to samplesMax blocks after such an attempt are judged by a sample.
const (
	samplesMax  = 15
	sampleBytes = 8 << 10
)

// compressor encodes the blocks of one snapshot as zstd frames.
type compressor struct {
	encoder *zstd.Encoder
	samples int // number of blocks that may still be judged by a sample
}

// appendFrame appends the frame of the next block to out.
func (c *compressor) appendFrame(out, block []byte) []byte {
	start, full := len(out), len(block) == BlockBytes
	if full && c.samples > 0 {
		c.samples--
		if out = c.encoder.EncodeAll(block[BlockBytes-sampleBytes:], out); len(out)-start >= sampleBytes {
			return appendRawFrame(out[:start], block)
		}
	}
	out, c.samples = c.encoder.EncodeAll(block, out[:start]), 0
	if len(out)-start >= BlockBytes {
		c.samples = samplesMax
	}
	return out
}

// appendRawFrame appends a frame that contains data, which must not be empty, without compression (RFC 8878 §3.1.1):
//
//	magic u32 | descriptor u8 | content size u32 | (size<<3 + last flag) u24 | up to 64 KiB of data | …
func appendRawFrame(out, data []byte) []byte {
	const magic, singleSegmentWithSize32 = 0xFD2FB528, 0xA0
	out = append(binary.LittleEndian.AppendUint32(out, magic), singleSegmentWithSize32)
	out = binary.LittleEndian.AppendUint32(out, uint32(len(data)))
	last := 0
	for part := range slices.Chunk(data, 64<<10) {
		last = len(out)
		size := len(part) << 3
		out = append(append(out, byte(size), byte(size>>8), byte(size>>16)), part...)
	}
	out[last] |= 1
	return out
}

// newEncoder returns a deterministic compressor: it uses one goroutine and keeps no state between frames.
// zstd's checksum is disabled, because each block has its own hash. Frames are independent, so a window of
// one block is enough; the default window would cost 8 MiB per Writer.
func newEncoder() *zstd.Encoder {
	e, err := zstd.NewWriter(nil,
		zstd.WithEncoderLevel(zstd.SpeedFastest),
		zstd.WithEncoderConcurrency(1),
		zstd.WithWindowSize(BlockBytes),
		zstd.WithLowerEncoderMem(true),
		zstd.WithEncoderCRC(false),
		zstd.WithSingleSegment(true))
	if err != nil {
		panic(fmt.Sprintf("snapshot: zstd encoder options: %v", err))
	}
	return e
}

// newDecoder returns a decompressor that is safe against decompression bombs. It rejects a frame that
// declares more than blockBytesMax bytes before it allocates memory, and it never produces more output than
// fits in the caller's buffer.
func newDecoder() *zstd.Decoder {
	d, err := zstd.NewReader(nil,
		zstd.WithDecoderConcurrency(1),
		zstd.WithDecoderMaxMemory(blockBytesMax),
		zstd.WithDecoderMaxWindow(blockBytesMax),
		zstd.WithDecodeAllCapLimit(true),
		zstd.WithDecoderLowmem(true))
	if err != nil {
		panic(fmt.Sprintf("snapshot: zstd decoder options: %v", err))
	}
	return d
}
