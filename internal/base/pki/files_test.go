package pki

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// A rename that fails after others have succeeded leaves the old files, and no new file.
func TestFailedRenameIsUndone(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := WriteAll([]File{{"first", []byte("old"), 0o600}, {"last", []byte("old"), 0o600}}); err != nil {
		t.Fatal(err)
	}
	all := make([]staged, 3)
	for i, name := range []string{"first", "added", "last"} {
		if err := all[i].prepare(File{name, []byte("new"), 0o600}); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Remove(all[2].temporary); err != nil {
		t.Fatal(err)
	}
	if err := commit(all); err == nil || !strings.Contains(err.Error(), "no file was changed") {
		t.Errorf("commit: %v", err)
	}
	for name, want := range map[string]string{"first": "old", "added": "", "last": "old"} {
		if got, _ := os.ReadFile(name); string(got) != want {
			t.Errorf("%s has %q, want %q", name, got, want)
		}
	}
}

func TestWriteAllLeavesNoTemporaryFile(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, second := range []string{"b", "b", "missing/b"} {
		if err := WriteAll([]File{{"a", nil, 0o600}, {second, nil, 0o600}}); (err == nil) != (second == "b") {
			t.Errorf("%s: %v", second, err)
		}
		if names, _ := filepath.Glob("*"); !slices.Equal(names, []string{"a", "b"}) {
			t.Errorf("after %s, the directory has %v", second, names)
		}
	}
}

// Each lookup of a path allocates, so the allocations show whether WriteAll looks up the paths of each pair of files.
func TestWriteAllGrowsLinearly(t *testing.T) {
	t.Chdir(t.TempDir())
	allocationsPerFile := func(count int) float64 {
		var files []File
		for i := range count {
			dir := strconv.Itoa(i)
			if err := os.MkdirAll(dir, 0o700); err != nil {
				t.Fatal(err)
			}
			files = append(files, File{filepath.Join(dir, "ca.crt"), nil, 0o600})
		}
		return testing.AllocsPerRun(1, func() {
			if err := WriteAll(files); err != nil {
				t.Fatal(err)
			}
		}) / float64(count)
	}
	if few, many := allocationsPerFile(4), allocationsPerFile(32); many > 1.5*few {
		t.Errorf("a file takes %.0f allocations among 4 files, but %.0f among 32", few, many)
	}
}

func TestStagedFindsTemporaryFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	var crt, key staged
	if err := errors.Join(crt.prepare(File{"ca.crt", nil, 0o644}), key.prepare(File{"ca.key", nil, 0o600})); err != nil {
		t.Fatal(err)
	}
	if got := Staged("ca.crt"); len(got) != 1 || got[0] != filepath.Clean(crt.temporary) {
		t.Errorf("got %v, want %s", got, crt.temporary)
	}
}
