package snapshot

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

// The library's encoder is the oracle: a frame that was judged by a sample has the same bytes, unless the sample misled.
func TestSampledBlocks(t *testing.T) {
	random := make([]byte, BlockBytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(random)
	text := bytes.Repeat([]byte("a value "), BlockBytes/8)
	c, oracle := compressor{encoder: newEncoder()}, newEncoder()
	for i, block := range [][]byte{random, random, random, text, random, random[:100], random, random} {
		if got, want := c.appendFrame([]byte("head"), block), oracle.EncodeAll(block, []byte("head")); !bytes.Equal(got, want) {
			t.Errorf("block %d: the frame has %d bytes, and differs from the library's frame of %d bytes", i, len(got), len(want))
		}
	}

	misleading, uncompressed := bytes.Repeat(random[:BlockBytes/4], 4), 0
	for range 3 * samplesMax {
		if len(c.appendFrame(nil, misleading)) > BlockBytes {
			uncompressed++
		}
	}
	if uncompressed == 0 || uncompressed > samplesMax {
		t.Errorf("%d blocks with a misleading sample stayed uncompressed, want 1 to %d", uncompressed, samplesMax)
	}
}
