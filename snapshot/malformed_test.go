package snapshot

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"slices"
	"testing"

	"github.com/cespare/xxhash/v2"

	"github.com/holdfast-db/holdfast/internal/disk"
)

// The files in these tests break the format as a faulty writer would, so their hashes don't reveal the problem.

// corruptOffset returns the offset that a *CorruptError names, or -1 for any other result.
func corruptOffset(err error) int {
	if c, ok := errors.AsType[*CorruptError](err); ok {
		return int(c.Offset)
	}
	return -1
}

// tryOpen plants content as a snapshot, and opens the snapshot without loading it.
func tryOpen(t *testing.T, content []byte) error {
	fs := disk.NewMem()
	d, last := openDir(t, fs), testMeta(9, 2).Last
	plant(t, fs, d.path(snapName(last)), content)
	r, err := d.Open(last)
	if err != nil {
		return err
	}
	return r.Close()
}

func littleEndian(n int) string { return string(binary.LittleEndian.AppendUint32(nil, uint32(n))) }

// Open verifies the header and the structure of the footer, and allocates little for a length that it refuses. The offsets
// are those of the tables in format.go.
func TestOpenRefusesMalformedHeaderOrFooter(t *testing.T) {
	content := fileOf(t, []row{{"kv", []byte("record")}})
	p := parts(t, content)
	headerHashAt, footerAt, end := len(p[0])-8, len(p[0])+len(p[1]), len(content)
	changed := func(at int, to string) []byte {
		b := bytes.Clone(content)
		copy(b[at:], to)
		binary.LittleEndian.PutUint64(b[headerHashAt:], xxhash.Sum64(b[:headerHashAt]))
		return b
	}
	for name, c := range map[string]struct {
		file   []byte
		wantAt int
	}{
		"header's magic number":       {changed(0, "HFWAL"), 0},
		"metadata of 256 MiB":         {changed(12, littleEndian(256<<20)), 0},
		"reserved bytes":              {changed(31, "\x01"), 0},
		"malformed metadata":          {changed(32, "\xff"), 0},
		"footer's magic number":       {changed(footerAt, "HFSB"), footerAt},
		"size of the file":            {changed(footerAt+16, littleEndian(end+1)), footerAt},
		"number of sections":          {changed(footerAt+28, littleEndian(2)), footerAt},
		"footer longer than the file": {changed(end-8, littleEndian(footerSize(sectionsMax))), 0},
	} {
		var err error
		n := allocated(func() { err = tryOpen(t, c.file) })
		if corruptOffset(err) != c.wantAt || n > 4*BlockBytes {
			t.Errorf("%s: %v, with %d bytes allocated; want corruption at offset %d", name, err, n, c.wantAt)
		}
	}
	// A newer release's file is intact, so its owner must not treat the file as damaged.
	if err := tryOpen(t, changed(8, littleEndian(formatVersion+1))); !errors.Is(err, ErrUnknownFormat) || errors.Is(err, ErrCorrupt) {
		t.Errorf("the next format version: %v, want only ErrUnknownFormat", err)
	}
}

// forgedBlock is a block and its share of the footer's totals.
type forgedBlock struct {
	section string
	data    string // uncompressed
	records uint64

	footerName string // the section's name in the footer, if the name differs
	excess     int    // the bytes that the block's header declares beyond data
	trailer    string // bytes after the zstd frame
	cut        int    // the bytes at the end of the frame that the footer overwrites
}

// forgeSections returns a file with one section for each block, and the offsets of the blocks and of the footer.
func forgeSections(blocks []forgedBlock) (file []byte, offsets []int) {
	h := header{cluster: testCluster, meta: testMeta(9, 2)}
	file = appendHeader(nil, &h)
	hash, f := h.hash, footer{blocks: uint32(len(blocks))}
	for i, b := range blocks {
		offsets = append(offsets, len(file))
		frame := append(appendRawFrame(nil, []byte(b.data)), b.trailer...)
		block := blockHeader{number: uint32(i), section: nameOf(b.section), raw: uint32(len(b.data) + b.excess), stored: uint32(len(frame))}
		file = append(appendBlockHeader(file, &block, hash, frame), frame[:len(frame)-b.cut]...)
		hash = block.hash
		f.sections = append(f.sections, Section{cmp.Or(b.footerName, b.section), b.records, uint64(block.raw), uint64(block.stored)})
	}
	offsets = append(offsets, len(file))
	f.size = uint64(len(file) + footerSize(len(f.sections)))
	return appendFooter(file, &f, hash), offsets
}

// Load refuses a malformed block even if the footer's totals agree with that block, and names the part at fault.
func TestLoadRefusesMalformedBlock(t *testing.T) {
	lengthOf := func(n uint64) string { return string(binary.AppendUvarint(nil, n)) }
	valid := forgedBlock{section: "a", data: "\x02ab", records: 1}
	file, _ := forgeSections([]forgedBlock{valid})
	if list, err := tryLoad(t, file); err != nil || len(list) != 1 {
		t.Fatalf("the valid block: %v, %v", list, err)
	}
	for name, c := range map[string]struct {
		after    []forgedBlock // the blocks after the valid block
		wantPart int           // the number of a block, or the number of blocks for the footer
	}{
		"bytes after the frame":        {[]forgedBlock{{section: "b", data: "\x01x", records: 1, trailer: "garbage"}}, 1},
		"less data than declared":      {[]forgedBlock{{section: "b", data: "\x01x", records: 2, excess: 1}}, 1},
		"frame ends inside the footer": {[]forgedBlock{{section: "b", data: "\x04" + footerMagic, records: 1, cut: 4}}, 1},
		"section not in the footer":    {[]forgedBlock{{section: "b", data: "\x01x", records: 1, footerName: "c"}}, 1},
		"record spans two sections":    {[]forgedBlock{{section: "b", data: "\x02x"}, {section: "c", data: "y", records: 1}}, 2},
		"length above the limit":       {[]forgedBlock{{section: "b", data: lengthOf(recordBytesMax + 1)}}, 1},
		"longest record, truncated":    {[]forgedBlock{{section: "b", data: lengthOf(recordBytesMax)}}, 2},
	} {
		file, offsets := forgeSections(slices.Insert(c.after, 0, valid))
		if _, err := tryLoad(t, file); corruptOffset(err) != offsets[c.wantPart] {
			t.Errorf("%s: %v, want corruption at offset %d", name, err, offsets[c.wantPart])
		}
	}
}
