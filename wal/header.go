package wal

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/holdfast-db/holdfast/raft"
)

// Kind identifies a batch's effect on the log.
type Kind uint8

const (
	// KindAppend adds entries at the end.
	KindAppend Kind = iota + 1
	// KindTruncate removes a suffix of the log, and then appends the batch's entries. The batch's header
	// names the last entry to keep. Such a batch resolves a conflict with a new leader (Raft §5.3).
	KindTruncate
	// KindReset discards the whole log, which then continues from an installed snapshot.
	KindReset
	// KindRepair contains intact copies, fetched from peers, of entries that are corrupt earlier in the
	// log. It changes no other entries.
	KindRepair
	// KindMark has no entries. Its header records the hard state and the position up to which the log
	// was synced, which proves to recovery that the earlier batches were durable.
	KindMark
	// KindOpen is the first batch of a segment. Its header records the position in an older segment from
	// which the log continues. The header also has a second, "carried" kind, such as KindAppend, which
	// gives the batch's effect on the log.
	KindOpen
)

var kindNames = [...]string{
	KindAppend: "append", KindTruncate: "truncate", KindReset: "reset",
	KindRepair: "repair", KindMark: "mark", KindOpen: "open",
}

// String returns the kind's name.
func (k Kind) String() string {
	if int(k) < len(kindNames) && kindNames[k] != "" {
		return kindNames[k]
	}
	return fmt.Sprintf("kind(%d)", uint8(k))
}

const (
	headerBytes = 128
	// batchMagic starts every batch header. It is XORed with the segment's salt, a random number that
	// changes when the file is reused, so that old batches in a reused file are never mistaken for part
	// of the log.
	batchMagic = 0x48464241_54434831 // "HFBATCH1"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// header is the first 128 bytes of a batch. A copy, the trailer, occupies the batch's last 128 bytes, so one
// bad sector can't destroy both.
//
//	 0        8     12   13   14     16        24      28      32     36     40
//	 ┌────────┬─────┬────┬────┬──────┬─────────┬───────┬───────┬──────┬──────┐
//	 │ magic  │ CRC │kind│car-│ zero │ segment │ own   │payload│ rows │chain │
//	 │ ^ salt │     │    │ried│      │ seq     │ block │ bytes │      │      │
//	 ├────────┴┬────┴────┴┬───┴──────┴┬────────┴┬──────┴───────┴──────┴──────┘
//	40 first   48 last    56 last     64 prev   72 prev
//	 │ index   │ index    │ term      │ index   │ term    │
//	 ├─────────┼──────────┼───────────┼─────────┼─────────┼─────────┬────────┐
//	80 term    88 vote    96 commit   104 synced: seq   112 block   116      120
//	 │         │          │           │         │         │ payload │ spare 8│
//	 │         │          │           │         │         │ CRC     │ (zero) │
//	 └─────────┴──────────┴───────────┴─────────┴─────────┴─────────┴────────┘
//
// Integers are little-endian, and the CRC is the CRC-32C of the other 124 bytes. The batch contains the entries
// (prev, last]. The synced field is the position up to which the log was synced when the batch was written. In
// a segment's first batch, synced is also the link: the position that the segment continues from.
//
// Invariants, which decodeHeader checks:
//  1. first = prev index + 1, and last = prev index + number of entries.
//  2. commit ≤ last, except in a repair batch.
//  3. synced is not after the batch's own position. In a segment's first batch, it is in an older segment.
//  4. The block number of the batch's end fits in 32 bits.
type header struct {
	kind, carried Kind
	pos           Pos
	payloadBytes  uint32
	rows          uint32
	chain         uint32
	last, prev    raft.EntryID
	hard          raft.HardState
	synced        Pos
	payloadCRC    uint32
	// crc is the checksum of the header itself, set by encode and decodeHeader.
	crc uint32
}

// effect returns the kind that describes how the batch changes the log. That is h.kind, except that a
// segment's first batch always has KindOpen, and stores its effect in h.carried.
func (h *header) effect() Kind {
	if h.kind == KindOpen {
		return h.carried
	}
	return h.kind
}

func (h *header) first() raft.Index { return h.prev.Index + 1 }

// entries returns the number of log entries in the batch. A batch that records a snapshot installation
// has one row that is not a log entry: the snapshot's configuration.
func (h *header) entries() int {
	if h.effect() == KindReset {
		return int(h.rows) - 1
	}
	return int(h.rows)
}

func batchBlocks(payloadBytes int) uint32 {
	return blocksFor(2*headerBytes + int64(payloadBytes))
}

func (h *header) blocks() uint32 { return batchBlocks(int(h.payloadBytes)) }

// end returns the position just after the batch.
func (h *header) end() Pos { return Pos{h.pos.Seq, h.pos.Block + h.blocks()} }

// nextChain returns the chain checksum for the next batch. It combines this header's chain checksum and CRC,
// and so depends on all earlier headers. Recovery uses it to reject a batch that was written after different
// predecessors.
func (h *header) nextChain() uint32 {
	var b [8]byte
	binary.LittleEndian.PutUint32(b[0:], h.chain)
	binary.LittleEndian.PutUint32(b[4:], h.crc)
	sum := ^uint32(0)
	for _, x := range b { // computed by hand, because crc32.Checksum would move b to the heap
		sum = castagnoli[byte(sum)^x] ^ sum>>8
	}
	return ^sum
}

// encode fills b[:headerBytes] and sets h.crc.
func (h *header) encode(b []byte, salt uint64) {
	le := binary.LittleEndian
	b = b[:headerBytes]
	clear(b)
	le.PutUint64(b[0:], batchMagic^salt)
	b[12], b[13] = byte(h.kind), byte(h.carried)
	le.PutUint64(b[16:], h.pos.Seq)
	le.PutUint32(b[24:], h.pos.Block)
	le.PutUint32(b[28:], h.payloadBytes)
	le.PutUint32(b[32:], h.rows)
	le.PutUint32(b[36:], h.chain)
	le.PutUint64(b[40:], uint64(h.first()))
	le.PutUint64(b[48:], uint64(h.last.Index))
	le.PutUint64(b[56:], uint64(h.last.Term))
	le.PutUint64(b[64:], uint64(h.prev.Index))
	le.PutUint64(b[72:], uint64(h.prev.Term))
	le.PutUint64(b[80:], uint64(h.hard.Term))
	le.PutUint64(b[88:], uint64(h.hard.Vote))
	le.PutUint64(b[96:], uint64(h.hard.Commit))
	le.PutUint64(b[104:], h.synced.Seq)
	le.PutUint32(b[112:], h.synced.Block)
	le.PutUint32(b[116:], h.payloadCRC)
	h.crc = headerCRC(b)
	le.PutUint32(b[8:], h.crc)
}

func headerCRC(b []byte) uint32 {
	c := crc32.Checksum(b[0:8], castagnoli)
	return crc32.Update(c, castagnoli, b[12:headerBytes])
}

// decodeHeader decodes a batch's header, or the copy of the header at the batch's end. It returns false
// unless b starts with a valid header that was written with salt, the segment's random number.
func decodeHeader(b []byte, salt uint64) (header, bool) {
	le := binary.LittleEndian
	if len(b) < headerBytes || le.Uint64(b) != batchMagic^salt || le.Uint32(b[8:]) != headerCRC(b) {
		return header{}, false
	}
	h := header{
		kind: Kind(b[12]), carried: Kind(b[13]),
		pos:          Pos{le.Uint64(b[16:]), le.Uint32(b[24:])},
		payloadBytes: le.Uint32(b[28:]),
		rows:         le.Uint32(b[32:]),
		chain:        le.Uint32(b[36:]),
		last:         raft.EntryID{Index: raft.Index(le.Uint64(b[48:])), Term: raft.Term(le.Uint64(b[56:]))},
		prev:         raft.EntryID{Index: raft.Index(le.Uint64(b[64:])), Term: raft.Term(le.Uint64(b[72:]))},
		hard: raft.HardState{
			Term: raft.Term(le.Uint64(b[80:])), Vote: raft.NodeID(le.Uint64(b[88:])), Commit: raft.Index(le.Uint64(b[96:])),
		},
		synced:     Pos{le.Uint64(b[104:]), le.Uint32(b[112:])},
		payloadCRC: le.Uint32(b[116:]),
		crc:        le.Uint32(b[8:]),
	}
	return h, raft.Index(le.Uint64(b[40:])) == h.first() && h.valid()
}

// valid reports whether the header's fields are consistent with each other. An inconsistent header with a
// correct CRC can come only from a bug or from tampering.
func (h *header) valid() bool {
	switch effect := h.effect(); {
	case h.pos.Seq == 0 || h.pos.Block == 0:
		return false
	case effect < KindAppend || effect > KindMark || h.kind == KindOpen && effect == KindRepair:
		return false
	case h.kind != KindOpen && h.carried != 0:
		return false
	case (h.kind == KindOpen) != (h.pos.Block == 1):
		return false
	case effect == KindReset && h.rows == 0 || effect == KindMark && h.rows != 0:
		return false
	case h.payloadBytes > batchBytesMax || uint64(h.payloadBytes) < tableBytes(h.rows):
		return false
	case h.end().Block <= h.pos.Block:
		return false
	case h.prev.Index+raft.Index(h.entries()) != h.last.Index || h.last.Index < h.prev.Index:
		return false
	case effect != KindRepair && h.hard.Commit > h.last.Index:
		return false
	case h.kind == KindOpen:
		return h.synced.Seq < h.pos.Seq
	}
	return !h.pos.Before(h.synced)
}
