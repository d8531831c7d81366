package wal

import (
	"encoding/binary"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
)

// documentedFields reads the table of docs/reference/log-format.md whose third column has
// that title, under a heading: offset, size and name of each field.
func documentedFields(t *testing.T, heading, title string) (fields []documentedField) {
	t.Helper()
	text, err := os.ReadFile("../docs/reference/log-format.md")
	must(t, err)
	_, section, found := strings.Cut(string(text), "# "+heading+"\n")
	_, table, hasTable := strings.Cut(section, "| offset | bytes | "+title+" | meaning |\n|---|---|---|---|\n")
	if !found || !hasTable {
		t.Fatalf("docs/reference/log-format.md has no table of a %s under %q", title, heading)
	}
	table, _, _ = strings.Cut(table, "\n\n")
	for line := range strings.Lines(table) {
		m := documentedRow.FindStringSubmatch(line)
		if m == nil {
			t.Fatalf("docs/reference/log-format.md, %s: not a field: %s", heading, line)
		}
		offset, _ := strconv.Atoi(m[1])
		size, _ := strconv.Atoi(m[2])
		fields = append(fields, documentedField{offset, size, m[3]})
	}
	return fields
}

type documentedField struct {
	offset, size int
	name         string
}

var documentedRow = regexp.MustCompile(`^\| (\d+) \| (\d+) \| ([^|]+) \|`)

// TestDocumentedLayout: each field stands where docs/reference/log-format.md says, and the
// document leaves out none.
func TestDocumentedLayout(t *testing.T) {
	super, superFields := documentSuper(t)
	segment, segmentFields := documentSegment()
	batch, batchFields := documentHeader()
	row, rowFields := documentRow()
	for _, c := range []struct {
		heading, title string
		encoded        []byte
		want           map[string]uint64
	}{
		{"The superblock", "field", super, superFields},
		{"The superblock", "peer", super[superFixedBytes : superFixedBytes+peerBytes], peerFields},
		{"Segments", "field", segment, segmentFields},
		{"Header and trailer", "field", batch, batchFields},
		{"Identity table", "row", row, rowFields},
	} {
		end, seen := 0, 0
		for _, f := range documentedFields(t, c.heading, c.title) {
			if f.offset != end {
				t.Errorf("%s: %q is said to begin at %d, the field before it to end at %d", c.heading, f.name, f.offset, end)
			}
			if end = f.offset + f.size; end > len(c.encoded) {
				t.Fatalf("%s: %q is said to end at %d of %d", c.heading, f.name, end, len(c.encoded))
			}
			want, known := c.want[f.name]
			if known {
				seen++
			}
			if !f.holds(c.encoded, want) || !known && f.name != "zero" && f.name != "lists" {
				t.Errorf("%s: %d bytes at %d are not %q (%#x)", c.heading, f.size, f.offset, f.name, want)
			}
		}
		if end != len(c.encoded) || seen != len(c.want) {
			t.Errorf("%s: the table has %d of %d fields and ends at %d of %d bytes", c.heading, seen, len(c.want), end, len(c.encoded))
		}
	}
}

// holds reports whether the field has that value; one that is longer than any
// integer has none of its own, and is zero if it is called so.
func (f documentedField) holds(encoded []byte, want uint64) bool {
	b := encoded[f.offset : f.offset+f.size]
	if f.name == "zero" {
		return len(strings.Trim(string(b), "\x00")) == 0
	}
	if f.size > 8 {
		return true
	}
	var word [8]byte
	copy(word[:], b)
	return binary.LittleEndian.Uint64(word[:]) == want
}

// wide fills all 8 bytes with a digit, so that a field which is said to be
// shorter or longer than it is doesn't compare equal.
func wide(digit uint64) uint64 { return digit * 0x0101010101010101 }

var peerFields = map[string]uint64{
	"id": wide(1), "incarnation": wide(2), "boot": wide(3), "nonce": wide(4), "term": wide(5), "match": wide(6),
}

func documentSuper(t *testing.T) ([]byte, map[string]uint64) {
	t.Helper()
	id := func(n uint64) raft.EntryID {
		return raft.EntryID{Index: raft.Index(wide(n)), Term: raft.Term(wide(n + 1))}
	}
	s := superblock{
		version: wide(2), id: Identity{wide(3), wide(4), raft.Incarnation(wide(5))}, boot: wide(6), start: wide(7),
		durable: DurablePosition{
			At: Pos{wide(8), uint32(wide(9))}, Link: Pos{wide(10), uint32(wide(11))}, Last: id(12),
			Hard: raft.HardState{Term: raft.Term(wide(14)), Vote: raft.NodeID(wide(15)), Commit: raft.Index(wide(16))},
		},
		snapshot: raft.SnapshotMeta{Last: id(17), Config: raft.ConfigAt{At: id(19), Config: testConfig(1)}},
		active:   raft.ConfigAt{At: id(21), Config: testConfig(2)},
		peers: []HighWaterMark{{
			ID: raft.NodeID(wide(1)), Incarnation: raft.Incarnation(wide(2)), Boot: wide(3), Nonce: wide(4),
			Term: raft.Term(wide(5)), Match: raft.Index(wide(6)),
		}},
	}
	b, err := s.encode(2)
	must(t, err)
	return b, map[string]uint64{
		"magic": superMagic, "format": superVersion, "CRC": uint64(superCRC(b)), "block": 2, "version": wide(2),
		"cluster id": wide(3), "member id": wide(4), "incarnation": wide(5), "boot": wide(6), "start segment": wide(7),
		"durable segment": wide(8), "durable block": wide(9) >> 32, "link segment": wide(10), "link block": wide(11) >> 32,
		"last index": wide(12), "last term": wide(13), "term": wide(14), "vote": wide(15), "commit": wide(16),
		"snapshot index": wide(17), "snapshot term": wide(18),
		"snapshot configuration index": wide(19), "snapshot configuration term": wide(20),
		"snapshot configuration bytes": uint64(len(raft.AppendConfiguration(nil, testConfig(1)))),
		"active configuration index":   wide(21), "active configuration term": wide(22),
		"active configuration bytes": uint64(len(raft.AppendConfiguration(nil, testConfig(2)))),
		"peers":                      1,
	}
}

func documentSegment() ([]byte, map[string]uint64) {
	b := segmentHeader{cluster: wide(1), member: wide(2), seq: wide(3), salt: wide(4), size: int64(wide(5)), incarnation: raft.Incarnation(wide(6))}.encode()
	return b, map[string]uint64{
		"magic": segmentMagic, "format": segmentVersion, "CRC": uint64(segmentCRC(b)),
		"cluster id": wide(1), "member id": wide(2), "segment": wide(3), "salt": wide(4), "file size": wide(5), "incarnation": wide(6),
	}
}

func documentHeader() ([]byte, map[string]uint64) {
	const salt = 0x1122334455667788
	h := header{
		kind: 1, carried: 2, pos: Pos{wide(3), uint32(wide(4))}, payloadBytes: uint32(wide(5)), rows: uint32(wide(6)),
		chain: uint32(wide(7)), last: raft.EntryID{Index: raft.Index(wide(8)), Term: raft.Term(wide(9))},
		prev:   raft.EntryID{Index: raft.Index(wide(10)), Term: raft.Term(wide(11))},
		hard:   raft.HardState{Term: raft.Term(wide(12)), Vote: raft.NodeID(wide(13)), Commit: raft.Index(wide(14))},
		synced: Pos{wide(15), uint32(wide(16))}, payloadCRC: uint32(wide(17)),
	}
	b := make([]byte, headerBytes)
	h.encode(b, salt)
	return b, map[string]uint64{
		"magic": batchMagic ^ salt, "CRC": uint64(h.crc), "kind": 1, "carried kind": 2,
		"segment": wide(3), "block": wide(4) >> 32, "payload bytes": wide(5) >> 32, "rows": wide(6) >> 32, "chain": wide(7) >> 32,
		"first index": wide(10) + 1, "last index": wide(8), "last term": wide(9), "previous index": wide(10), "previous term": wide(11),
		"term": wide(12), "vote": wide(13), "commit": wide(14), "synced segment": wide(15), "synced block": wide(16) >> 32,
		"payload CRC": wide(17) >> 32,
	}
}

func documentRow() ([]byte, map[string]uint64) {
	e := raft.Entry{Index: raft.Index(wide(1)), Term: raft.Term(wide(2)), CRC: uint32(wide(3)), Type: 4, Data: make([]byte, 0x10203)}
	b := make([]byte, headerBytes+rowBytes+4)
	putTable(b, []raft.Entry{e})
	return b[headerBytes : headerBytes+rowBytes], map[string]uint64{
		"index": wide(1), "term": wide(2), "data bytes": 0x10203, "CRC": wide(3) >> 32, "type": 4,
	}
}
