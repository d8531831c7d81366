package snapshot

import (
	"fmt"

	"github.com/klauspost/compress/zstd"
)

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
