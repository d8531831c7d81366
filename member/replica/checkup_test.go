package replica

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
)

// TestCheckForetellsStart damages a member's disk in one or two places, in all its files. What Check says of the next
// start is what Open then does.
func TestCheckForetellsStart(t *testing.T) {
	c := newCluster(t, 3, func(cfg *Config) {
		cfg.SegmentBytes, cfg.SnapshotLogBytesMin, cfg.CatchUpEntries, cfg.TailEntriesMax = 64<<10, 64<<10, 10, 10
	})
	c.leader()
	for i := range 150 {
		c.node(2).mustPut(fmt.Sprintf("k%02d", i), string(make([]byte, 1000)))
	}
	c.tick(5)
	c.crashAll()
	m, rng := c.node(1), rand.New(rand.NewPCG(1, 2))
	files := dataFiles(t, m.fs)
	if sound := mustCheck(t, m.fs); sound.Start != nil || len(sound.Snapshots) != 2 || sound.Revision != 151 {
		t.Fatalf("%+v", sound)
	}
	sound, starts, fails := m.fs, 0, 0
	for round := range 400 {
		m.fs = sound.Clone()
		what := harm(t, m.fs, files[rng.IntN(len(files))], round%8 == 7, rng)
		if round%2 == 1 {
			what += "; " + harm(t, m.fs, files[rng.IntN(len(files))], false, rng)
		}
		foretold, lost := error(nil), 0
		if found, err := Check(m.fs, "/data", "/data"); err != nil {
			foretold = err
		} else {
			foretold, lost = found.Start, len(found.Log.Faults)
		}
		r, err := Open(m.config())
		if (err == nil) != (foretold == nil) || MustRejoin(err) != MustRejoin(foretold) {
			t.Errorf("%s\ncheck: %v\nstart: %v", what, foretold, err)
		}
		if err != nil {
			fails++
			continue
		}
		starts++
		if lost > 0 && len(r.Recovered().Damage) == 0 {
			t.Errorf("%s: the start doesn't tell that entries were damaged", what)
		}
		if err := r.Close(); err != nil {
			t.Fatal(err)
		}
	}
	if starts < 50 || fails < 50 {
		t.Errorf("%d starts, %d refused", starts, fails)
	}
}

// harm deletes a file or overwrites a sector of it, and says what it did.
func harm(t *testing.T, fs *disk.Mem, name string, whole bool, rng *rand.Rand) string {
	t.Helper()
	size, err := fs.SizeOf(name)
	if errors.Is(err, disk.ErrNotExist) {
		return name + " is gone already"
	}
	at, what := rng.Int64N(size/4096+1)*4096, "deleted"
	if whole {
		err = errors.Join(err, fs.Delete(name))
	} else {
		at = max(0, min(at, size-512))
		what = fmt.Sprint("overwritten at ", at)
		err = errors.Join(err, fs.Garbage(name, at, 512, rng))
	}
	if err != nil {
		t.Fatal(err)
	}
	return name + " " + what
}

func mustCheck(t *testing.T, fs disk.FS) *Checkup {
	t.Helper()
	found, err := Check(fs, "/data", "/data")
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// dataFiles lists the files of a member in /data.
func dataFiles(t *testing.T, fs *disk.Mem) (files []string) {
	t.Helper()
	for _, dir := range []string{"/data", "/data/" + SnapshotDir} {
		names, err := fs.List(dir)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range names {
			if size, err := fs.SizeOf(path.Join(dir, name)); err == nil && size > 0 {
				files = append(files, path.Join(dir, name))
			}
		}
	}
	return files
}
