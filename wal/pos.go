package wal

import "fmt"

const (
	// blockBytes is the size of a block. Every batch starts and ends at a block boundary.
	blockBytes = 4096
	// SegmentBytesDefault is the default for Options.SegmentBytes.
	SegmentBytesDefault = 16 << 20
	// SegmentBytesMin is the smallest segment size: a header block and three batches of one block each.
	SegmentBytesMin = 16 << 10
	// batchBytesMax limits the size of a batch, so that recovery can reject an implausible length.
	batchBytesMax = 1 << 30
)

// Pos is a position in the log: a segment number and a block within that segment. The end position of a batch
// is exclusive. The zero Pos precedes all other positions.
type Pos struct {
	Seq   uint64
	Block uint32
}

// Before reports whether p precedes q in the log.
func (p Pos) Before(q Pos) bool {
	return p.Seq < q.Seq || p.Seq == q.Seq && p.Block < q.Block
}

// Offset returns the position's byte offset in its segment file.
func (p Pos) Offset() int64 { return int64(p.Block) * blockBytes }

// String formats the position as segment:offset.
func (p Pos) String() string { return fmt.Sprintf("%d:%d", p.Seq, p.Offset()) }

func later(a, b Pos) Pos {
	if a.Before(b) {
		return b
	}
	return a
}

// blocksFor returns the number of blocks needed for the given number of bytes.
func blocksFor(bytes int64) uint32 { return uint32((bytes + blockBytes - 1) / blockBytes) }
