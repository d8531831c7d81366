package sim

import (
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/wal"
)

// skipSyncs syncs only terms and votes, in a run whose checks expect every batch to be synced.
func skipSyncs(_ *Node, c *replica.Config) { c.Sync = wal.Policy{Mode: wal.SyncNone} }

// discardCorruption is a recovery that takes the first bad CRC for the end of the WAL: it erases
// the segment from there on before the member starts.
func discardCorruption(n *Node, _ *replica.Config) {
	for _, b := range n.image().batches {
		if b.state == batchCorrupt {
			file := segmentFile(b.At.Seq)
			size, _ := n.fs.SizeOf(file) // a missing file has nothing to erase
			_ = n.fs.Zero(file, b.At.Offset(), size-b.At.Offset())
			n.disk.wal.cached++
			n.disk.wal.durable++
			return
		}
	}
}
