package raft_test

import (
	"encoding/binary"
	"hash/crc32"
	"testing"

	"pgregory.net/rapid"

	"github.com/holdfast-db/holdfast/raft"
)

// EntryCRC computes a part of the checksum by hand. The standard library is the oracle.
func TestEntryCRCMatchesStandardLibrary(t *testing.T) {
	table := crc32.MakeTable(crc32.Castagnoli)
	rapid.Check(t, func(t *rapid.T) {
		e := raft.Entry{
			Type:  raft.EntryType(rapid.Byte().Draw(t, "type")),
			Index: raft.Index(rapid.Uint64().Draw(t, "index")),
			Term:  raft.Term(rapid.Uint64().Draw(t, "term")),
			Data:  rapid.SliceOf(rapid.Byte()).Draw(t, "data"),
		}
		encoded := binary.LittleEndian.AppendUint64([]byte{byte(e.Type)}, uint64(e.Index))
		encoded = append(binary.LittleEndian.AppendUint64(encoded, uint64(e.Term)), e.Data...)
		if got, want := raft.EntryCRC(e), crc32.Checksum(encoded, table); got != want {
			t.Fatalf("CRC %08x, want %08x", got, want)
		}
	})
}
