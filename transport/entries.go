package transport

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/holdfast-db/holdfast/raft"
)

// The entries of a message are contiguous after its Prev, so their indexes are not encoded: entry
// i, counted from 0, has index Prev.Index + 1 + i.
//
//	├─────────┼───── count times ───────────────────────────────┐
//	│ count   │ term   │ type │ length │ CRC    │ data          │
//	│ u32 ≥ 1 │ u64    │ u8   │ u32    │ u32    │ length B      │
//	└─────────┴────────┴──────┴────────┴────────┴───────────────┘
//
// CRC is the raft.EntryCRC that the leader computed when it created the entry. It covers the type,
// index, term and data, and the log stores the same value.
const entryHeaderBytes = 17

// EntriesMax bounds the entries of one message.
const EntriesMax = 1 << 16

// EntryBytesMax bounds the data of an entry, so that a message with that entry fits in a frame. A driver sets
// [raft.Config.EntryBytesMax] to at most this value.
const EntryBytesMax = 64<<20 - 512

// appendEntries appends the encoding of the entries, except for the last entry's data.
func appendEntries(dst []byte, prev raft.EntryID, entries []raft.Entry) []byte {
	if len(entries) > EntriesMax {
		panic(fmt.Sprintf("transport: %d entries in a message, at most %d fit", len(entries), EntriesMax))
	}
	le := binary.LittleEndian
	dst = le.AppendUint32(dst, uint32(len(entries)))
	for i := range entries {
		e := &entries[i]
		if e.Index != prev.Index+1+raft.Index(i) {
			panic(fmt.Sprintf("transport: non-contiguous entry %v at position %d after %v", e.ID(), i+1, prev))
		}
		dst = le.AppendUint64(dst, uint64(e.Term))
		dst = append(dst, byte(e.Type))
		dst = le.AppendUint32(dst, uint32(len(e.Data)))
		dst = le.AppendUint32(dst, e.CRC)
		if i < len(entries)-1 {
			dst = append(dst, e.Data...)
		}
	}
	return dst
}

func decodeEntries(c *cursor, prev raft.EntryID) []raft.Entry {
	count := int64(c.u32("entry count")) // int64, because the count could be negative as a 32-bit int
	// Also bound count by the number of entries that the remaining bytes could hold, so that a
	// false count cannot cause a large allocation.
	if count == 0 || count > EntriesMax || count > int64(len(c.rest)/entryHeaderBytes) {
		c.fail("invalid entry count %d with %d bytes remaining", count, len(c.rest))
	}
	if prev.Index > math.MaxUint64-raft.Index(EntriesMax) {
		c.fail("entry indexes overflow after %v", prev)
	}
	if c.err != nil {
		return nil
	}
	entries := make([]raft.Entry, count)
	for i := range entries {
		e := &entries[i]
		e.Index = prev.Index + 1 + raft.Index(i)
		decodeEntry(c, e)
	}
	if c.err != nil {
		return nil
	}
	return entries
}

func decodeEntry(c *cursor, e *raft.Entry) {
	e.Term = raft.Term(c.u64("entry term"))
	e.Type = raft.EntryType(c.u8("entry type"))
	length := c.u32("entry length")
	e.CRC = c.u32("entry CRC")
	if uint64(length) > uint64(len(c.rest)) {
		c.fail("entry %v has length %d, but only %d bytes follow", e.ID(), length, len(c.rest))
	}
	e.Data = c.bytes(int(length), "entry data")
	switch {
	case c.err != nil:
	case e.Type > raft.EntryConfig:
		c.fail("entry %v has unknown type %d", e.ID(), e.Type)
	case raft.EntryCRC(*e) != e.CRC:
		c.fail("entry %v has CRC %08x, computed %08x", e.ID(), e.CRC, raft.EntryCRC(*e))
	}
}
