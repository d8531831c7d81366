package snapshot

import (
	"bytes"
	"encoding/binary"
	"errors"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
)

// openRows writes a snapshot of the records, and opens it.
func openRows(t *testing.T, fs disk.FS, list []row) *Reader {
	d := openDir(t, fs)
	r, err := d.Open(mustWrite(t, d, testMeta(9, 2), list).Last)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Close() })
	return r
}

// A block may end at any byte of a record, also inside the record's length.
func TestBlockEndsAnywhereInARecord(t *testing.T) {
	const lengthBytes = 3 // of both records
	for inFirstBlock := range lengthBytes + 2 {
		list := []row{{"kv", make([]byte, BlockBytes-lengthBytes-inFirstBlock)}, {"kv", bytes.Repeat([]byte("x"), 20_000)}}
		got, err := tryLoad(t, fileOf(t, list))
		if err := errors.Join(err, equalRows(got, list)); err != nil {
			t.Errorf("with %d bytes in the first block: %v", inFirstBlock, err)
		}
	}
}

// An empty record is loaded like any other record, wherever it is in a block or a section.
func TestEmptyRecordsAreLoaded(t *testing.T) {
	const lengthBytes = 3 // of a record that nearly fills a block
	empty, short := row{"kv", []byte{}}, row{"kv", []byte("x")}
	for name, list := range map[string][]row{
		"alone":                   {empty},
		"first":                   {empty, short},
		"last":                    {short, empty},
		"at the end of a section": {short, empty, {"other", []byte("y")}},
		"at the end of a block":   {{"kv", make([]byte, BlockBytes-lengthBytes-1)}, empty, short},
		"at the start of a block": {{"kv", make([]byte, BlockBytes-lengthBytes)}, empty, short},
	} {
		got, err := tryLoad(t, fileOf(t, list))
		if err := errors.Join(err, equalRows(got, list)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A Taker gets only whole records, and at least one. The finish functions run in file order, each after its work function.
func TestLoadParts(t *testing.T) {
	list := append(sampleRows(0), row{"large", make([]byte, 3*BlockBytes)}, row{"large", []byte("last")})
	r := openRows(t, disk.NewMem(), list)
	for _, run := range []Runner{nil, onGoroutines} {
		var got []row
		err := r.LoadParts(run, func(section string, records []byte) (func(), func() error, error) {
			if len(records) == 0 {
				t.Errorf("a part of section %s has no record", section)
			}
			var part []row
			work := func() {
				for len(records) > 0 {
					size, n := binary.Uvarint(records)
					part = append(part, row{section, bytes.Clone(records[n:][:size])})
					records = records[n:][size:]
				}
			}
			finish := func() error {
				got = append(got, part...)
				return nil
			}
			return work, finish, nil
		})
		if err := errors.Join(err, equalRows(got, list)); err != nil {
			t.Error(err)
		}
	}
}

func TestLoadPartsStopsOnFinishError(t *testing.T) {
	refusal, finished := errors.New("refused"), 0
	finish := func() error {
		finished++
		return refusal
	}
	err := openRows(t, disk.NewMem(), sampleRows(0)).LoadParts(nil, func(string, []byte) (func(), func() error, error) {
		return nil, finish, nil
	})
	if !errors.Is(err, refusal) || errors.Is(err, ErrCorrupt) || finished != 1 {
		t.Errorf("after %d finish functions: %v", finished, err)
	}
}

// A file that loses its end while it is open is corrupt, like a file that was already short.
func TestLoadOfAFileCutShort(t *testing.T) {
	fs := disk.NewMem()
	r := openRows(t, fs, sampleRows(0))
	if err := fs.Cut(r.name, r.Size()/2); err != nil {
		t.Fatal(err)
	}
	if err := r.Verify(nil); !errors.Is(err, ErrCorrupt) {
		t.Errorf("got %v, want ErrCorrupt", err)
	}
}
