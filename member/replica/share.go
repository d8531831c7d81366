package replica

import (
	"weak"

	"github.com/holdfast-db/holdfast/raft"
)

// soleEntries recognizes the recent large entries that are alone in their allocations. The MVCC history may refer only to
// those entries. Entries that arrived in one frame, or were read from one WAL batch, would keep each other in memory
// after a compaction. The values of an entry that isn't recognized are copied.
//
// An entry is identified by its address, because Raft may evict the entry and load the same index into another buffer. A
// weak pointer retains no entry, and is valid as long as the entry exists, so results don't depend on the garbage collector.
type soleEntries [256]weak.Pointer[byte]

func (s *soleEntries) slot(index raft.Index) *weak.Pointer[byte] { return &s[index%raft.Index(len(s))] }

// shares reports whether an entry's data should be passed on without a copy.
func (c *Config) shares(data []byte) bool { return len(data) >= c.HistoryChunkBytes && c.ShareBuffers }

// frameShareBytes is the least size of an entry to which a frame refers. The driver writes a smaller frame directly to the
// socket, which needs the frame in one piece.
const frameShareBytes = 16 << 10

// frameShares reports whether a frame should refer to its last entry's data. A leader otherwise copies each batch of writes
// once for each follower. A frame lives only until it is sent, so its limit is lower than the history's.
func (c *Config) frameShares(data []byte) bool {
	return c.shares(data) || len(data) >= frameShareBytes && c.ShareBuffers
}

// spareBytesMax is the unused capacity that a shared entry may have.
const spareBytesMax = 1 << 10

// noteSole records that an entry's data is alone in its allocation, unless much of the allocation is unused.
func (c *Core) noteSole(index raft.Index, data []byte) {
	if c.cfg.shares(data) && cap(data)-len(data) <= spareBytesMax {
		*c.sole.slot(index) = weak.Make(&data[0])
	}
}

// soleAmong returns the indexes of the entries that noteSole has recorded.
func (c *Core) soleAmong(entries []raft.Entry) (indexes []raft.Index) {
	for i := range entries {
		if e := &entries[i]; c.cfg.shares(e.Data) && c.sole.slot(e.Index).Value() == &e.Data[0] {
			indexes = append(indexes, e.Index)
		}
	}
	return indexes
}
