package transport

import (
	"encoding/binary"
	"fmt"
	"math/bits"

	"github.com/holdfast-db/holdfast/raft"
)

// A message is encoded as a 36-byte envelope, followed by its non-zero fields in the order of their
// presence bits. All integers are little-endian.
//
//	 0      1      2        4       12      20            28       36
//	 ├──────┼──────┼────────┼───────┼───────┼─────────────┼────────┼─────────┐
//	 │ type │ flag │ fields │ from  │ to    │ incarnation │ term   │ fields… │
//	 │ u8   │ u8   │ u16    │ u64   │ u64   │ u64         │ u64    │         │
//	 └──────┴──────┴────────┴───────┴───────┴─────────────┴────────┴─────────┘
//
//	bit  field          bytes
//	 0   Transfer       none: the bit is the value
//	 1   Reject         none
//	 2   LogEnd         term u64, index u64
//	 3   Prev           term u64, index u64
//	 4   Commit         u64
//	 5   Match          u64
//	 6   RejectedPrev   term u64, index u64
//	 7   Hint           term u64, index u64
//	 8   Round          u64
//	 9   Read           node u64, incarnation u64, boot u64, seq u64
//	10   Snapshot       length u32, raft's own encoding
//	11   Entries        see entries.go
//	12   Epoch           boot u64, nonce u64, term u64, last u64
//	13   Fence          nonce u64; mark: id u64, incarnation u64, boot u64, nonce u64, term u64, match u64
//	14   Lineage        u64; sent only in a cluster that has a lineage, as is Stamp
//	15   Stamp          u64
//
// The flag byte is 1 if the message is Unsynced, and otherwise 0.
//
// A presence bit is set exactly if its field is non-zero, so the encoding is canonical. The codec
// deliberately does not know which fields each message type uses (see the table at
// raft.MessageNone). If it did, it could silently drop a field that raft later starts to use.
const envelopeBytes = 36

const flagUnsynced = 1

type fields uint16

const (
	hasTransfer fields = 1 << iota
	hasReject
	hasLogEnd
	hasPrev
	hasCommit
	hasMatch
	hasRejectedPrev
	hasHint
	hasRound
	hasRead
	hasSnapshot
	hasEntries
	hasEpoch
	hasFence
	hasLineage
	hasStamp
)

// SnapshotMetaBytesMax bounds the encoded size of the snapshot metadata in a message.
const SnapshotMetaBytesMax = 64 << 10

// AppendMessage appends the encoding of m. It panics on a message that raft never creates: one with
// an unknown type, with entries that are not contiguous after Prev, or with more than EntriesMax
// entries.
func AppendMessage(dst []byte, m *raft.Message) []byte {
	f := fieldsOf(m)
	return appendTail(append(appendHead(dst, f, m), lastData(m)...), f, m)
}

// lastData returns the data of m's last entry, or nil if m has no entries.
func lastData(m *raft.Message) []byte {
	if len(m.Entries) == 0 {
		return nil
	}
	return m.Entries[len(m.Entries)-1].Data
}

// appendHead appends the part of m's encoding that precedes lastData.
func appendHead(dst []byte, f fields, m *raft.Message) []byte {
	if !knownType(m.Type) {
		panic(fmt.Sprintf("transport: message of unknown type %d", m.Type))
	}
	le := binary.LittleEndian
	flag := byte(0)
	if m.Unsynced {
		flag = flagUnsynced
	}
	dst = append(dst, byte(m.Type), flag)
	dst = le.AppendUint16(dst, uint16(f))
	dst = le.AppendUint64(dst, uint64(m.From))
	dst = le.AppendUint64(dst, uint64(m.To))
	dst = le.AppendUint64(dst, uint64(m.Incarnation))
	dst = le.AppendUint64(dst, uint64(m.Term))
	return appendFields(dst, f, m)
}

// AppendMessageFrame appends a complete KindRaft frame that contains m. It encodes m directly into
// dst, without an intermediate copy.
func AppendMessageFrame(dst []byte, m *raft.Message) []byte {
	dst, start := beginFrame(dst, KindRaft)
	return endFrame(AppendMessage(dst, m), start)
}

// MessageFrameParts returns the frame of [AppendMessageFrame] in parts, of which some may be empty. The parts include the
// data of m's last entry without a copy.
func MessageFrameParts(m *raft.Message) (first []byte, rest [][]byte) {
	f, data := fieldsOf(m), lastData(m)
	first, start := beginFrame(make([]byte, 0, MessageBytesHint(m)-len(data)), KindRaft)
	rest = [][]byte{data, appendTail(nil, f, m)}
	return endFrame(appendHead(first, f, m), start, rest...), rest
}

// MessageBytesHint estimates the size of m's frame, for preallocating a buffer.
func MessageBytesHint(m *raft.Message) int {
	f := fieldsOf(m)
	size := FrameHeaderBytes + envelopeBytes + 16*bits.OnesCount16(uint16(f))
	size += 16*bits.OnesCount16(uint16(f&(hasRead|hasEpoch))) + 40*bits.OnesCount16(uint16(f&hasFence)) // extra for fields over 16 bytes
	for i := range m.Entries {
		size += entryHeaderBytes + len(m.Entries[i].Data)
	}
	if m.Snapshot != nil {
		size += 256 * (1 + len(m.Snapshot.Config.Config.Members))
	}
	return size
}

func knownType(t raft.MessageType) bool {
	return t > raft.MessageNone && t <= raft.Disown
}

func fieldsOf(m *raft.Message) fields {
	var f fields
	set := func(bit fields, present bool) {
		if present {
			f |= bit
		}
	}
	set(hasTransfer, m.Transfer)
	set(hasReject, m.Reject)
	set(hasLogEnd, m.LogEnd != raft.EntryID{})
	set(hasPrev, m.Prev != raft.EntryID{})
	set(hasCommit, m.Commit != 0)
	set(hasMatch, m.Match != 0)
	set(hasRejectedPrev, m.RejectedPrev != raft.EntryID{})
	set(hasHint, m.Hint != raft.EntryID{})
	set(hasRound, m.Round != 0)
	set(hasRead, m.Read != raft.ReadID{})
	set(hasSnapshot, m.Snapshot != nil)
	set(hasEntries, len(m.Entries) != 0)
	set(hasEpoch, m.Epoch != raft.Epoch{})
	set(hasFence, m.Fence != nil)
	set(hasLineage, m.Lineage != 0)
	set(hasStamp, m.Stamp != 0)
	return f
}

// appendFields appends the fields that precede lastData.
func appendFields(dst []byte, f fields, m *raft.Message) []byte {
	le := binary.LittleEndian
	if f&hasLogEnd != 0 {
		dst = appendEntryID(dst, m.LogEnd)
	}
	if f&hasPrev != 0 {
		dst = appendEntryID(dst, m.Prev)
	}
	if f&hasCommit != 0 {
		dst = le.AppendUint64(dst, uint64(m.Commit))
	}
	if f&hasMatch != 0 {
		dst = le.AppendUint64(dst, uint64(m.Match))
	}
	if f&hasRejectedPrev != 0 {
		dst = appendEntryID(dst, m.RejectedPrev)
	}
	if f&hasHint != 0 {
		dst = appendEntryID(dst, m.Hint)
	}
	if f&hasRound != 0 {
		dst = le.AppendUint64(dst, m.Round)
	}
	if f&hasRead != 0 {
		dst = appendReadID(dst, m.Read)
	}
	if f&hasSnapshot != 0 {
		dst = appendSnapshotMeta(dst, m.Snapshot)
	}
	if f&hasEntries != 0 {
		dst = appendEntries(dst, m.Prev, m.Entries)
	}
	return dst
}

// appendTail appends the part of m's encoding that follows lastData.
func appendTail(dst []byte, f fields, m *raft.Message) []byte {
	le := binary.LittleEndian
	if f&hasEpoch != 0 {
		dst = appendEpoch(dst, m.Epoch)
	}
	if f&hasFence != 0 {
		dst = appendFence(dst, m.Fence)
	}
	if f&hasLineage != 0 {
		dst = le.AppendUint64(dst, m.Lineage)
	}
	if f&hasStamp != 0 {
		dst = le.AppendUint64(dst, m.Stamp)
	}
	return dst
}

func appendEpoch(dst []byte, l raft.Epoch) []byte {
	le := binary.LittleEndian
	dst = le.AppendUint64(dst, l.Boot)
	dst = le.AppendUint64(dst, l.Nonce)
	dst = le.AppendUint64(dst, uint64(l.Term))
	return le.AppendUint64(dst, uint64(l.Last))
}

func appendFence(dst []byte, f *raft.Fence) []byte {
	m := &f.Mark
	for _, v := range [...]uint64{
		f.Nonce, uint64(m.ID), uint64(m.Incarnation), m.Boot, m.Nonce, uint64(m.Term), uint64(m.Match),
	} {
		dst = binary.LittleEndian.AppendUint64(dst, v)
	}
	return dst
}

func appendEntryID(dst []byte, id raft.EntryID) []byte {
	dst = binary.LittleEndian.AppendUint64(dst, uint64(id.Term))
	return binary.LittleEndian.AppendUint64(dst, uint64(id.Index))
}

func appendReadID(dst []byte, id raft.ReadID) []byte {
	le := binary.LittleEndian
	dst = le.AppendUint64(dst, uint64(id.Node))
	dst = le.AppendUint64(dst, uint64(id.Incarnation))
	dst = le.AppendUint64(dst, id.Boot)
	return le.AppendUint64(dst, id.Seq)
}

func appendSnapshotMeta(dst []byte, meta *raft.SnapshotMeta) []byte {
	start := len(dst)
	dst = raft.AppendSnapshotMeta(append(dst, 0, 0, 0, 0), *meta)
	length := len(dst) - start - 4
	if length > SnapshotMetaBytesMax {
		panic(fmt.Sprintf("transport: snapshot metadata of %d bytes, at most %d fit", length, SnapshotMetaBytesMax))
	}
	binary.LittleEndian.PutUint32(dst[start:], uint32(length))
	return dst
}
