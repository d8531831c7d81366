package wal

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// rowConfig is a reserved entry type. A batch that records a snapshot installation (KindReset) stores
// the snapshot's cluster configuration as a pseudo-entry of this type.
const rowConfig raft.EntryType = 255

// rowBytes is the size of one row of a batch's identity table, which lists the batch's entries separately
// from their data:
//
//	0         8         16       20      24     25      28
//	┌─────────┬─────────┬────────┬───────┬──────┬───────┐
//	│ index   │ term    │ length │ CRC   │ type │ zero  │
//	└─────────┴─────────┴────────┴───────┴──────┴───────┘
//
// The rows are followed by a CRC-32C of all rows, and then by the entries' concatenated data. The whole batch
// has this layout:
//
//	┌────────┬───────┬───────┬─────┬───────────────┬─────────┬─────────┐
//	│ header │ row 1 │ row 2 │ CRC │ data 1 data 2 │ zeros   │ trailer │
//	│ 128    │ 28    │ 28    │ 4   │               │ to fill │ 128     │
//	└────────┴───────┴───────┴─────┴───────────────┴─────────┴─────────┘
//	          └────────── payload ─────────────────┘          end of block
//
// The CRC in a row is [raft.EntryCRC], which covers the entry's type, index, term and data. The same checksum
// is sent to peers.
const rowBytes = 28

// tableBytes returns the size of a batch's identity table, which has one row of metadata per entry and a
// final CRC. A batch without rows has no table.
func tableBytes(rows uint32) uint64 {
	if rows == 0 {
		return 0
	}
	return uint64(rows)*rowBytes + 4
}

// batch is the logical content of one write. [Log.writeBatch] adds the position and the checksums.
type batch struct {
	kind Kind
	prev raft.EntryID
	hard raft.HardState
	// config is the snapshot's cluster configuration if the batch records a snapshot installation, and
	// nil otherwise.
	config  *raft.ConfigAt
	entries []raft.Entry
	// mustSync forces a sync even under SyncNone.
	mustSync bool
}

func (b *batch) last() raft.EntryID {
	if n := len(b.entries); n > 0 {
		return b.entries[n-1].ID()
	}
	return b.prev
}

// configEntry wraps a snapshot's cluster configuration in a pseudo-entry, so that a batch can store and
// checksum the configuration in the same way as log entries.
func configEntry(c raft.ConfigAt) raft.Entry {
	e := raft.Entry{Index: c.At.Index, Term: c.At.Term, Type: rowConfig, Data: raft.AppendConfiguration(nil, c.Config)}
	e.CRC = raft.EntryCRC(e)
	return e
}

// encoder encodes batches. It reuses its buffers, so each result is valid only until the next call.
type encoder struct {
	buf  []byte
	rows []raft.Entry
}

// payloadBytes returns the size of the payload of a batch with the given entries: their data, and the
// table of their metadata.
func payloadBytes(rows []raft.Entry) int {
	n := int(tableBytes(uint32(len(rows))))
	for i := range rows {
		n += len(rows[i].Data)
	}
	return n
}

// rowsOf returns the entries to encode for b. If b records a snapshot installation, the first of them is
// a pseudo-entry that holds the snapshot's configuration.
func (e *encoder) rowsOf(b *batch) []raft.Entry {
	if b.config == nil {
		return b.entries
	}
	e.rows = append(append(e.rows[:0], configEntry(*b.config)), b.entries...)
	return e.rows
}

// cachedBytes is how much of a large payload the encoder copies before it updates the CRC, so that the CRC reads the
// bytes from the CPU's cache.
const cachedBytes = 64 << 10

// encode fills in the sizes and CRCs of h and returns the batch's blocks.
func (e *encoder) encode(h *header, rows []raft.Entry, salt uint64) []byte {
	h.rows = uint32(len(rows))
	h.payloadBytes = uint32(payloadBytes(rows))
	size := int(h.blocks()) * blockBytes
	e.buf = slices.Grow(e.buf[:0], size)[:size]
	at, summed, crc := headerBytes, headerBytes, uint32(0)
	if len(rows) > 0 {
		at = putTable(e.buf, rows)
		for i := range rows {
			for piece := range slices.Chunk(rows[i].Data, cachedBytes) {
				if at += copy(e.buf[at:], piece); at-summed >= cachedBytes {
					crc, summed = crc32.Update(crc, castagnoli, e.buf[summed:at]), at
				}
			}
		}
	}
	clear(e.buf[at : size-headerBytes])
	h.payloadCRC = crc32.Update(crc, castagnoli, e.buf[summed:at])
	h.encode(e.buf, salt)
	copy(e.buf[size-headerBytes:], e.buf[:headerBytes])
	return e.buf
}

// putTable encodes the identity table (each entry's index, term, length, CRC and type) after the batch
// header in buf, and returns the offset of the table's end.
func putTable(buf []byte, rows []raft.Entry) int {
	le := binary.LittleEndian
	at := headerBytes
	for i := range rows {
		r := buf[at : at+rowBytes]
		le.PutUint64(r[0:], uint64(rows[i].Index))
		le.PutUint64(r[8:], uint64(rows[i].Term))
		le.PutUint32(r[16:], uint32(len(rows[i].Data)))
		crc := rows[i].CRC
		if crc == 0 { // unset by the caller; compute it, because recovery checks every entry's CRC
			crc = raft.EntryCRC(rows[i])
		}
		le.PutUint32(r[20:], crc)
		le.PutUint32(r[24:], uint32(rows[i].Type))
		at += rowBytes
	}
	le.PutUint32(buf[at:], crc32.Checksum(buf[headerBytes:at], castagnoli))
	return at + 4
}

// row is a decoded row of the identity table: an entry's metadata and the location of its data.
type row struct {
	id   raft.EntryID
	typ  raft.EntryType
	crc  uint32
	at   uint64 // byte offset of the data in the payload
	size uint64
}

// entry returns the row's entry, whose Data points into payload. It returns false if the data is incomplete
// or fails its CRC.
func (r row) entry(payload []byte) (raft.Entry, bool) {
	e := raft.Entry{Index: r.id.Index, Term: r.id.Term, Type: r.typ, CRC: r.crc}
	if r.at+r.size > uint64(len(payload)) {
		return e, false
	}
	e.Data = payload[r.at : r.at+r.size : r.at+r.size]
	return e, raft.EntryCRC(e) == r.crc
}

// decodeTable decodes the identity table, the list of entry metadata at the start of a batch's payload.
// It returns an error if the table is corrupt or inconsistent with the batch's header h.
func decodeTable(h *header, payload []byte) ([]row, error) {
	le := binary.LittleEndian
	end := tableBytes(h.rows)
	if end == 0 {
		return nil, nil
	}
	if end > uint64(len(payload)) {
		return nil, fmt.Errorf("identity table of %d bytes is truncated", end)
	}
	if crc32.Checksum(payload[:end-4], castagnoli) != le.Uint32(payload[end-4:]) {
		return nil, fmt.Errorf("identity table of %d rows: CRC mismatch", h.rows)
	}
	rows := make([]row, h.rows)
	at := end
	for i := range rows {
		b := payload[i*rowBytes:]
		rows[i] = row{
			id:   raft.EntryID{Index: raft.Index(le.Uint64(b)), Term: raft.Term(le.Uint64(b[8:]))},
			size: uint64(le.Uint32(b[16:])), crc: le.Uint32(b[20:]), typ: raft.EntryType(b[24]), at: at,
		}
		at += rows[i].size
	}
	if at != uint64(h.payloadBytes) {
		return nil, fmt.Errorf("identity table ends at byte %d of the payload, the header has %d", at, h.payloadBytes)
	}
	return rows, checkRows(h, rows)
}

// checkRows verifies that the rows have consecutive indexes and non-decreasing terms, and that they lead from
// h.prev to h.last.
func checkRows(h *header, rows []row) error {
	if h.effect() == KindReset {
		if rows[0].typ != rowConfig {
			return fmt.Errorf("reset without a configuration")
		}
		rows = rows[1:]
	}
	prev := h.prev
	for _, r := range rows {
		if r.id.Index != prev.Index+1 || r.id.Term < prev.Term || r.typ == rowConfig {
			return fmt.Errorf("row %v (type %d) after %v", r.id, r.typ, prev)
		}
		prev = r.id
	}
	if prev != h.last {
		return fmt.Errorf("last row %v, header says %v", prev, h.last)
	}
	return nil
}
