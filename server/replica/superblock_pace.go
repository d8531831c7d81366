package replica

import "github.com/holdfast-db/holdfast/wal"

// The superblock's durable position is a second proof that the WAL's newest batches were synced; the first is the mark
// or batch that follows them. Updating the position takes two blocks and two syncs, as does a lone put with its mark.
// An update in every second would therefore double the cost of one put per second.
const (
	// A sparse update covers fewer than sparseBytes of new WAL.
	sparseBytes = 64 << 10
	// After sparseBurst sparse updates in quick succession, only one is allowed every sparseSeconds.
	sparseBurst   = 10
	sparseSeconds = 5
)

// superblockPacer limits the rate of sparse superblock updates, with a leaky bucket.
type superblockPacer struct {
	bytes uint64 // wal.Stats.Bytes at the last update
	debt  int    // in seconds
}

// allows must be called once per second. It reports whether to call [wal.Log.Checkpoint], which also retries the
// preallocation of a segment on a full disk.
func (p *superblockPacer) allows(stats wal.Stats) bool {
	p.debt = max(p.debt-1, 0)
	if grown := stats.Bytes - p.bytes; grown > 0 && grown < sparseBytes && !stats.Full {
		if p.debt >= sparseBurst*sparseSeconds {
			return false
		}
		p.debt += sparseSeconds
	}
	p.bytes = stats.Bytes
	return true
}
