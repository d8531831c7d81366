package setaside

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/wal"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// write creates files of one byte.
func write(t *testing.T, root string, names ...string) {
	t.Helper()
	for _, name := range names {
		path := filepath.Join(root, name)
		check(t, os.MkdirAll(filepath.Dir(path), 0o700))
		check(t, os.WriteFile(path, []byte{1}, 0o600))
	}
}

func expect(t *testing.T, dataDir, walDir, want string) []Copy {
	t.Helper()
	copies, err := List(dataDir, walDir)
	check(t, err)
	var got []string
	for _, c := range copies {
		got = append(got, fmt.Sprint(c.Name, "=", c.Bytes))
		if _, name := Split(c.Paths[0]); name != c.Name {
			t.Errorf("Split(%s) returns the name %q", c.Paths[0], name)
		}
	}
	if strings.Join(got, " ") != want {
		t.Fatalf("listed %v, want %s", got, want)
	}
	return copies
}

func TestDeleteRemovesOnlyTheGivenCopies(t *testing.T) {
	data, log := t.TempDir(), t.TempDir()
	write(t, data, "snap/live", "set-aside/notes/a", "set-aside/2/snap/a", "before-recovery/1/snap/a", "before-recovery/1/set-aside/1/snap/a")
	write(t, log, "super", "set-aside/2/super", "set-aside/10/super")
	check(t, os.Symlink(data, filepath.Join(data, "set-aside/3")))
	expect(t, log, log+"/.", "set-aside/2=1 set-aside/10=1")
	copies := expect(t, data, log, "before-recovery/1=1 before-recovery/1/set-aside/1=1 set-aside/2=2 set-aside/10=1")
	check(t, Delete(data, log, []Copy{copies[0], copies[2]}))
	check(t, Delete(data, log, expect(t, data, log, "before-recovery/1/set-aside/1=1 set-aside/10=1")))
	expect(t, data, log, "")
	for _, kept := range []string{data + "/snap/live", data + "/set-aside/notes/a", log + "/super", log + "/set-aside/10"} {
		_, err := os.Stat(kept)
		check(t, err)
	}
}

func TestDeleteRefusesDataInUse(t *testing.T) {
	for refusal, use := range map[string]func(dir string){
		"has changed":      func(dir string) { write(t, dir, "set-aside/2/moved-later") },
		"has not finished": func(dir string) { write(t, dir, replaceNote) },
		"stop that process": func(dir string) {
			lock, err := wal.Lock(disk.OS{}, dir+"/set-aside/2")
			check(t, err)
			t.Cleanup(func() { lock.Close() })
		},
	} {
		dir := t.TempDir()
		write(t, dir, "set-aside/1/super", "set-aside/2/LOCK")
		copies := expect(t, dir, "", "set-aside/1=1 set-aside/2=1")
		use(dir)
		err := Delete(dir, "", copies)
		if left, _ := List(dir, ""); err == nil || !strings.Contains(err.Error(), refusal) || len(left) != 2 {
			t.Errorf("want %q: %v; left: %v", refusal, err, left)
		}
	}
}
