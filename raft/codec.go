package raft

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
)

// ErrMalformed is wrapped by every decoding error.
var ErrMalformed = errors.New("raft: malformed encoding")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// EntryCRC returns the CRC-32C of an entry's type, index and term (17 bytes, little-endian),
// followed by its payload. The checksum is stored in the log and sent to peers unchanged, so it
// detects an entry that was corrupted or misplaced at any stage.
//
//	┌──────┬───────────┬──────────┬─────────┐
//	│ type │ index u64 │ term u64 │ data …  │   → CRC-32C
//	│  1   │     8     │    8     │         │
//	└──────┴───────────┴──────────┴─────────┘
func EntryCRC(e Entry) uint32 {
	// The header is hashed inline: passing the 17 bytes of the type, index and term to crc32.Update as a
	// slice would cost a heap allocation for every entry.
	crc := castagnoli[^byte(e.Type)] ^ 0xffffff
	crc = crcWord(crcWord(crc, uint64(e.Index)), uint64(e.Term))
	return crc32.Update(^crc, castagnoli, e.Data)
}

// crcSlices holds the lookup tables for computing a CRC eight bytes at a time (the slicing-by-8 algorithm).
// crcSlices[k][b] is the CRC state that results from the byte b followed by k zero bytes.
var crcSlices = func() (t [8]crc32.Table) {
	t[0] = *castagnoli
	for k := 1; k < len(t); k++ {
		for b, crc := range t[k-1] {
			t[k][b] = castagnoli[byte(crc)] ^ crc>>8
		}
	}
	return t
}()

// crcWord returns the CRC state crc updated with the eight bytes of word, in little-endian order.
func crcWord(crc uint32, word uint64) uint32 {
	w, t := word^uint64(crc), &crcSlices
	return t[7][byte(w)] ^ t[6][byte(w>>8)] ^ t[5][byte(w>>16)] ^ t[4][byte(w>>24)] ^
		t[3][byte(w>>32)] ^ t[2][byte(w>>40)] ^ t[1][byte(w>>48)] ^ t[0][byte(w>>56)]
}

// Versions of the encodings of Configuration and SnapshotMeta. Version 2 adds Configuration.Lineage and
// SnapshotMeta.Stamps. A value in which that field is empty is encoded as version 1, which every release can
// read. Version 3 exists only for a Configuration with a Format.
const (
	versionPlain    = 1
	versionExtended = 2
	versionFormat   = 3
)

func appendVersion(dst []byte, extended bool) []byte {
	if extended {
		return append(dst, versionExtended)
	}
	return append(dst, versionPlain)
}

// Bits of the flags byte in an encoded Member.
const (
	flagVoter = 1 << iota
	flagOldVoter
	flagLeaving
	flagJoining
	flagsAll = flagVoter | flagOldVoter | flagLeaving | flagJoining
)

// AppendConfiguration appends the encoding of c to dst.
//
//	┌─────────┬───────┬ each member ───────────────────────────────────────┬─────────────┐
//	│ version │ count │ id │ incarnation │ flags │ address length │ address │ ctx len│ctx │
//	│ 1       │ uv    │ uv │ 8 LE        │ 1     │ uv             │ …       │ uv     │ …  │
//	└─────────┴───────┴────┴─────────────┴───────┴────────────────┴─────────┴────────┴────┘
//
// uv is an unsigned varint in its shortest form, and LE is little-endian. The flags are 1 for
// voter, 2 for old voter, 4 for leaving and 8 for joining. Version 2 continues with the lineage: ID
// (8 LE), index (uv), origin (1) and revision floor (uv). Version 3 has the format (1) after the version, and a
// lineage that may be empty. The encoding is canonical: equal configurations have equal bytes.
func AppendConfiguration(dst []byte, c Configuration) []byte {
	extended := c.Lineage != Lineage{} || c.Format != 0
	if c.Format != 0 {
		dst = append(dst, versionFormat, byte(c.Format))
	} else {
		dst = appendVersion(dst, extended)
	}
	dst = binary.AppendUvarint(dst, uint64(len(c.Members)))
	for _, m := range c.Members {
		dst = binary.AppendUvarint(dst, uint64(m.ID))
		dst = binary.LittleEndian.AppendUint64(dst, uint64(m.Incarnation))
		dst = append(dst, m.flags())
		dst = binary.AppendUvarint(dst, uint64(len(m.Address)))
		dst = append(dst, m.Address...)
	}
	dst = binary.AppendUvarint(dst, uint64(len(c.Context)))
	dst = append(dst, c.Context...)
	if extended {
		dst = binary.LittleEndian.AppendUint64(dst, c.Lineage.ID)
		dst = binary.AppendUvarint(dst, uint64(c.Lineage.Index))
		dst = binary.AppendUvarint(append(dst, byte(c.Lineage.Origin)), c.Lineage.RevisionFloor)
	}
	return dst
}

func (m *Member) flags() byte {
	var f byte
	if m.Voter {
		f |= flagVoter
	}
	if m.OldVoter {
		f |= flagOldVoter
	}
	if m.Leaving {
		f |= flagLeaving
	}
	if m.Joining {
		f |= flagJoining
	}
	return f
}

// DecodeConfiguration is the inverse of AppendConfiguration; b must hold
// nothing else. Errors wrap ErrMalformed. The result does not alias b.
func DecodeConfiguration(b []byte) (Configuration, error) {
	d := decoder{b: b}
	c := d.configuration()
	return c, d.finish()
}

// AppendSnapshotMeta appends the encoding of m to dst.
//
//	┌─────────┬───────────┬────────────┬─────────────┬──────────────┬───────────────┐
//	│ version │ last term │ last index │ config term │ config index │ configuration │
//	│ 1       │ uv        │ uv         │ uv          │ uv           │ as above      │
//	└─────────┴───────────┴────────────┴─────────────┴──────────────┴───────────────┘
//
// Version 2 continues with the number of stamps (uv), then each stamp's index (uv) and value (8
// LE).
func AppendSnapshotMeta(dst []byte, m SnapshotMeta) []byte {
	dst = appendVersion(dst, len(m.Stamps) > 0)
	for _, id := range [...]EntryID{m.Last, m.Config.At} {
		dst = binary.AppendUvarint(dst, uint64(id.Term))
		dst = binary.AppendUvarint(dst, uint64(id.Index))
	}
	dst = AppendConfiguration(dst, m.Config.Config)
	if len(m.Stamps) > 0 {
		dst = binary.AppendUvarint(dst, uint64(len(m.Stamps)))
	}
	for _, s := range m.Stamps {
		dst = binary.LittleEndian.AppendUint64(binary.AppendUvarint(dst, uint64(s.Index)), s.Value)
	}
	return dst
}

// DecodeSnapshotMeta is the inverse of AppendSnapshotMeta; b must hold nothing
// else. Errors wrap ErrMalformed. The result does not alias b.
func DecodeSnapshotMeta(b []byte) (SnapshotMeta, error) {
	d := decoder{b: b}
	extended := d.version()
	var m SnapshotMeta
	m.Last = d.entryID()
	m.Config.At = d.entryID()
	m.Config.Config = d.configuration()
	if extended {
		m.Stamps = d.stamps()
	}
	if err := d.finish(); err != nil {
		return SnapshotMeta{}, err
	}
	if err := m.Check(); err != nil {
		return SnapshotMeta{}, err
	}
	return m, nil
}

// Check verifies that the metadata does not contradict itself.
func (m *SnapshotMeta) Check() error {
	if m.Config.At.Index > m.Last.Index || m.Config.At.Term > m.Last.Term {
		return fmt.Errorf("%w: configuration at %s in a snapshot up to %s", ErrMalformed, m.Config.At, m.Last)
	}
	if (m.Last.Index == 0) != (m.Last.Term == 0) {
		return fmt.Errorf("%w: snapshot up to %s", ErrMalformed, m.Last)
	}
	if !m.Stamps.valid(m.Last.Index) {
		return fmt.Errorf("%w: stamps out of order", ErrMalformed)
	}
	if m.Last.Index > indexMax {
		return fmt.Errorf("%w: index out of range", ErrMalformed)
	}
	if err := m.Config.Config.Check(); err != nil {
		return fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return nil
}

// decoder reads encoded values from the front of b. It records the first error in err, and all later reads
// return zero values, so callers need to check for an error only at the end.
type decoder struct {
	b   []byte
	err error
}

func (d *decoder) fail(what string) {
	if d.err == nil {
		d.err = fmt.Errorf("%w: %s", ErrMalformed, what)
	}
	d.b = nil
}

func (d *decoder) finish() error {
	if d.err == nil && len(d.b) > 0 {
		d.fail("trailing bytes")
	}
	return d.err
}

func (d *decoder) uvarint() uint64 {
	v, n := binary.Uvarint(d.b)
	if n <= 0 || n > 1 && d.b[n-1] == 0 {
		d.fail("varint")
		return 0
	}
	d.b = d.b[n:]
	return v
}

func (d *decoder) take(n int) []byte {
	if n > len(d.b) {
		d.fail("truncated")
		return nil
	}
	v := d.b[:n]
	d.b = d.b[n:]
	return v
}

func (d *decoder) byte() byte {
	if v := d.take(1); v != nil {
		return v[0]
	}
	return 0
}

func (d *decoder) uint64() uint64 {
	if v := d.take(8); v != nil {
		return binary.LittleEndian.Uint64(v)
	}
	return 0
}

// bytes reads a length and that many bytes.
func (d *decoder) bytes(bytesMax int) []byte {
	n := d.uvarint()
	if n > uint64(bytesMax) {
		d.fail("length out of bounds")
		return nil
	}
	return d.take(int(n))
}

func (d *decoder) version() (extended bool) {
	v := d.byte()
	if d.err == nil && v != versionPlain && v != versionExtended {
		d.fail(fmt.Sprintf("version %d, want %d or %d", v, versionPlain, versionExtended))
	}
	return v == versionExtended
}

// format reads the version and the format of a configuration in version 3. For another version, it reads nothing and returns 0.
func (d *decoder) format() Format {
	if len(d.b) == 0 || d.b[0] != versionFormat {
		return 0
	}
	d.take(1)
	format := Format(d.byte())
	if format == 0 {
		d.fail("format 0")
	}
	return format
}

func (d *decoder) lineage(mayBeEmpty bool) Lineage {
	l := Lineage{ID: d.uint64(), Index: Index(d.uvarint()), Origin: Origin(d.byte()), RevisionFloor: d.uvarint()}
	if l == (Lineage{}) && !mayBeEmpty {
		d.fail("empty lineage")
	}
	return l
}

func (d *decoder) stamps() (list Stamps) {
	n := d.uvarint()
	if n == 0 || n > stampsMax {
		d.fail("invalid stamp count")
		return nil
	}
	for range n {
		list = append(list, Stamp{Index: Index(d.uvarint()), Value: d.uint64()})
	}
	return list
}

func (d *decoder) entryID() EntryID {
	return EntryID{Term: Term(d.uvarint()), Index: Index(d.uvarint())}
}

func (d *decoder) configuration() Configuration {
	format := d.format()
	extended := format != 0 || d.version()
	n := d.uvarint()
	if n > MembersMax || n > uint64(len(d.b)) {
		d.fail("invalid member count")
		return Configuration{}
	}
	c := Configuration{Format: format}
	c.Members = slices.Grow(c.Members, int(n))
	for range n {
		c.Members = append(c.Members, d.member())
	}
	if b := d.bytes(ContextBytesMax); len(b) > 0 {
		c.Context = append([]byte(nil), b...)
	}
	if extended {
		c.Lineage = d.lineage(format != 0)
	}
	if d.err != nil {
		return Configuration{}
	}
	if err := c.Check(); err != nil {
		d.fail(err.Error())
		return Configuration{}
	}
	return c
}

func (d *decoder) member() Member {
	m := Member{ID: NodeID(d.uvarint()), Incarnation: Incarnation(d.uint64())}
	f := d.byte()
	if f&^flagsAll != 0 {
		d.fail("unknown member flags")
	}
	m.Voter, m.OldVoter, m.Leaving = f&flagVoter != 0, f&flagOldVoter != 0, f&flagLeaving != 0
	m.Joining = f&flagJoining != 0
	m.Address = string(d.bytes(AddressBytesMax))
	return m
}
