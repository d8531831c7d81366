package replica

import "github.com/holdfast-db/holdfast/wal"

// Recovery has two ways to prove that a WAL batch was synced: a later batch, which may be an empty one (a mark), or
// the durable position stored in the superblock. Updating that position costs two blocks and two syncs, as much as a
// single put and its mark. At one put per second, an update every second would therefore double the I/O.
const (
	// A superblock update is sparse if the WAL has grown by fewer than sparseBytes since the previous update.
	sparseBytes = 64 << 10
	// After sparseBurst sparse updates in quick succession, only one is allowed every sparseSeconds.
	sparseBurst   = 10
	sparseSeconds = 5
)

// superblockPacer limits the rate of sparse superblock updates, with a leaky bucket.
type superblockPacer struct {
	bytes uint64 // wal.Stats.Bytes at the last update
	debt  int    // bucket level: rises by sparseSeconds per sparse update, and drains by 1 per second
}

// allows reports whether to update the superblock now, with [wal.Log.Checkpoint]. It must be called once per second. On
// a full disk it always returns true, because Checkpoint also retries the preallocation of a segment.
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
