package wal

import (
	"bytes"
	"errors"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
)

// Recovery trusts the table for the identity of an entry whose data is damaged, so no changed bit may pass.
func TestTableRefusesEveryChange(t *testing.T) {
	rows := entries(1, 3, 1, 10)
	h := header{kind: KindAppend, last: rows[2].ID()}
	payload := new(encoder).encode(&h, rows, 1)[headerBytes:]
	must2(decodeTable(&h, payload))(t)
	for bit := range 8 * tableBytes(h.rows) {
		damaged := bytes.Clone(payload)
		damaged[bit/8] ^= 1 << (bit % 8)
		if _, err := decodeTable(&h, damaged); err == nil {
			t.Errorf("the table is accepted with bit %d flipped", bit)
		}
	}
	h.payloadBytes++
	if _, err := decodeTable(&h, payload); err == nil {
		t.Error("the table is accepted for a payload of another size")
	}
}

// The configuration of an installed snapshot may be the only record of the members.
func TestResetWithMalformedConfigurationIsCorrupt(t *testing.T) {
	fs := usedDisk(t)
	l, _ := mustOpen(t, testOptions(fs))
	at := raft.EntryID{Index: 50, Term: 1}
	b := &batch{kind: KindReset, prev: at, hard: raft.HardState{Term: 1}, config: &raft.ConfigAt{At: at, Config: testConfig(3)}, mustSync: true}
	rows := l.enc.rowsOf(b)
	rows[0].Data = []byte("no configuration")
	rows[0].CRC = 0
	must(t, l.writeBatch(&header{kind: b.kind, synced: l.durable.At}, b, rows))
	fs.Kill()
	if _, _, err := Open(testOptions(fs)); !errors.Is(err, ErrCorrupt) {
		t.Errorf("got %v, want ErrCorrupt", err)
	}
}
