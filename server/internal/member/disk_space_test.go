package member

import (
	"os"
	"path/filepath"
	"testing"
)

func TestDiskSpace(t *testing.T) {
	data, log := t.TempDir(), t.TempDir()
	for name, size := range map[string]int{
		filepath.Join(log, "0000000000000001.wal"):              1,
		filepath.Join(log, "0000000000000002.spare"):            2,
		filepath.Join(data, "snap", "a.snap.tmp"):               4,
		filepath.Join(log, "notes"):                             8,
		filepath.Join(log, "set-aside", "0000000000000001.wal"): 16,
	} {
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, make([]byte, size), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if got := diskSpace(data, log, func(dir string) (int64, bool) { return 1000, dir == log }); got != 1007 {
		t.Errorf("%d bytes, want 1000 free and 7 in the member's files", got)
	}
	if got := diskSpace(data, log, func(string) (int64, bool) { return 0, false }); got != 0 {
		t.Errorf("%d bytes, although the free space is unknown", got)
	}
}
