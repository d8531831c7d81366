package disktest

import (
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
)

// CheckDurable checks that a power loss would change no file under dir, and would bring back no removed file.
func CheckDurable(t *testing.T, fs *disk.Mem, dir string) {
	t.Helper()
	now := Files(t, fs, dir)
	after := Files(t, fs.Crash(rand.New(rand.NewPCG(1, 1)), disk.CrashOptions{DropAll: true}), dir)
	if volatile := fs.Volatile(); len(volatile) > 0 || !maps.Equal(now, after) {
		t.Errorf("a power loss could change %v, and turn the files %v into %v", volatile, slices.Sorted(maps.Keys(now)), slices.Sorted(maps.Keys(after)))
	}
}

// Files returns the content of each file under dir, by path.
func Files(t *testing.T, fs *disk.Mem, dir string) map[string]string {
	t.Helper()
	names, err := fs.List(dir)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for _, name := range names {
		name = path.Join(dir, name)
		size, err := fs.SizeOf(name)
		if err != nil { // a directory
			maps.Copy(files, Files(t, fs, name))
			continue
		}
		content, err := fs.Peek(name, 0, size)
		if err != nil {
			t.Fatal(err)
		}
		files[name] = string(content)
	}
	return files
}
