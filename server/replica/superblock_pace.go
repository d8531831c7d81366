package replica

import "github.com/holdfast-db/holdfast/wal"

// Recovery has two ways to prove that a WAL batch was synced: a later batch, which may be an empty one (a mark), or
// the durable position stored in the superblock. Updating that position costs two blocks and two syncs, as much as a
// single put and its mark. At one put per second, an update every second would therefore double the I/O.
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
