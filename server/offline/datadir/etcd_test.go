package datadir

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
)

const firstSegment = "wal/0000000000000000-0000000000000000.wal"

func read(t testing.TB, name string) []byte {
	t.Helper()
	content, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	return content
}

func scanEtcdWAL(segment io.Reader) (*etcdWAL, error) {
	w := &etcdWAL{}
	return w, w.scan(segment)
}

func TestReadRestore(t *testing.T) {
	db, segment := read(t, "restored/snap/db"), read(t, "restored/"+firstSegment)
	ran, separate := read(t, "killed/"+firstSegment), filepath.Join("../separate", filepath.Base(firstSegment))
	for name, c := range map[string]struct {
		files map[string][]byte
		want  error
	}{
		"restored":            {map[string][]byte{"snap/db": db, firstSegment: segment}, nil},
		"separate WAL":        {map[string][]byte{"snap/db": db, separate: segment}, nil},
		"stopped":             {map[string][]byte{"snap/db": read(t, "stopped/snap/db"), firstSegment: read(t, "stopped/"+firstSegment)}, EtcdRan},
		"killed":              {map[string][]byte{"snap/db": read(t, "killed/snap/db"), firstSegment: ran}, EtcdCrashed},
		"writes only in WAL":  {map[string][]byte{"snap/db": db, firstSegment: ran}, EtcdCrashed},
		"ran with --wal-dir":  {map[string][]byte{"snap/db": db, firstSegment: segment, separate: ran}, EtcdCrashed},
		"another database":    {map[string][]byte{"snap/db": read(t, "stopped/snap/db"), firstSegment: segment}, Unfinished},
		"half of a database":  {map[string][]byte{"snap/db": db[:8192], firstSegment: segment}, Unfinished},
		"empty WAL":           {map[string][]byte{"snap/db": db, firstSegment: nil}, Unfinished},
		"failed hash check":   {map[string][]byte{"snap/db": db}, NoEtcdWAL},
		"database is missing": {map[string][]byte{firstSegment: segment}, NoDatabase},
	} {
		dir := t.TempDir()
		d := At(disk.OS{}, dir, filepath.Join(dir, "separate"))
		for file, content := range c.files {
			file = filepath.Join(d.Folder.Files, file)
			if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, content, 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		got, err := d.ReadRestore()
		if !errors.Is(err, c.want) || err == nil && (len(got.Initial.Members) != 1 || got.Initial.Members[0].Address != "http://127.0.0.1:1") {
			t.Errorf("%s: %+v, %v; want %v", name, got, err, c.want)
		}
		if state, err := d.Examine(); state != EtcdOnly || err != nil {
			t.Errorf("%s: state %d, %v", name, state, err)
		}
	}
}

// A segment that ends early is no restore, and damage never yields another identity.
func TestDamagedEtcdWAL(t *testing.T) {
	segment := bytes.TrimRight(read(t, "restored/"+firstSegment), "\x00")
	want, _ := scanEtcdWAL(bytes.NewReader(read(t, "restored/"+firstSegment)))
	for i := range segment {
		if w, _ := scanEtcdWAL(bytes.NewReader(segment[:i])); w.restored() {
			t.Errorf("the first %d bytes pass as a restore", i)
		}
		damaged := read(t, "restored/"+firstSegment)
		damaged[i] ^= 1
		w, _ := scanEtcdWAL(bytes.NewReader(damaged))
		if w.restored() && (w.Member != want.Member || w.Cluster != want.Cluster || w.Initial.Members[0] != want.Initial.Members[0]) {
			t.Errorf("byte %d flipped: %+v", i, w)
		}
	}
}

func FuzzEtcdWAL(f *testing.F) {
	for _, name := range []string{"restored/", "stopped/", "killed/"} {
		f.Add(read(f, name+firstSegment))
	}
	f.Fuzz(func(t *testing.T, segment []byte) {
		w, err := scanEtcdWAL(bytes.NewReader(segment))
		if err != nil {
			t.Fatal(err)
		}
		if n := len(w.writes); !slices.IsSorted(w.writes) || n > 0 && w.writes[n-1] > w.last {
			t.Errorf("writes at %v in a log that ends at %d", w.writes, w.last)
		}
		if w.restored() && w.last != uint64(len(w.Initial.Members)) {
			t.Errorf("a restore of %d members with %d entries", len(w.Initial.Members), w.last)
		}
	})
}
