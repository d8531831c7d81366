package snapshot

import (
	"testing"

	"github.com/holdfast-db/holdfast/vfs"
)

// uncopied is a Source that returns its own memory instead of building records in the Writer's buffer.
type uncopied [][]byte

func (s *uncopied) Next([]byte) (section string, record []byte, ok bool) {
	if len(*s) == 0 {
		return "", nil, false
	}
	record, *s = (*s)[0], (*s)[1:]
	return "kv", record, true
}

func TestWriterDoesNotReuseSourceMemory(t *testing.T) {
	const want = "a value of the state machine"
	d, value := openDir(t, vfs.NewMem()), []byte(want)
	w := d.Create(Content{Meta: testMeta(10, 2), Source: &uncopied{value}})
	for done := false; !done; {
		var err error
		if done, err = w.Step(); err != nil {
			t.Fatal(err)
		}
	}
	mustWrite(t, d, testMeta(20, 2), sampleRows(0))
	if string(value) != want {
		t.Errorf("the Source's value became %q", value)
	}
}

// A compressor costs more than a small snapshot, so each Writer after the first borrows an idle compressor.
func TestWritersReuseTheCompressor(t *testing.T) {
	d, list := openDir(t, vfs.NewMem()), sampleRows(0)
	first := allocated(func() { mustWrite(t, d, testMeta(10, 2), list) })
	second := allocated(func() { mustWrite(t, d, testMeta(20, 2), list) })
	if second > first/4 {
		t.Errorf("the first snapshot allocates %d bytes, and the second %d", first, second)
	}
}
