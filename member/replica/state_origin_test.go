package replica

import (
	"math/rand/v2"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/disk/disktest"
	"github.com/holdfast-db/holdfast/raft"
)

// That a state is another member's outlives a power loss, until it is confirmed behind the
// last snapshot that came.
func TestCopiedIsRemembered(t *testing.T) {
	fs := disk.NewMem()
	if err := fs.MkdirAll("/d/" + SnapshotDir); err != nil {
		t.Fatal(err)
	}
	expect := func(want raft.Index) {
		t.Helper()
		if got, err := Copied(fs, "/d"); err != nil || got != want {
			t.Errorf("copied up to %d, %v; want %d", got, err, want)
		}
	}
	expect(0)
	for _, last := range []raft.Index{9, 0x100, 0x100} {
		if err := MarkCopied(fs, "/d", last); err != nil {
			t.Fatal(err)
		}
	}
	fs = fs.Crash(rand.New(rand.NewPCG(1, 2)), disk.CrashOptions{})
	expect(0x100)
	for _, at := range []raft.Index{0xff, 0x100} {
		if err := Confirm(fs, "/d", at); err != nil {
			t.Fatal(err)
		}
		expect(map[raft.Index]raft.Index{0xff: 0x100}[at])
	}
}

// The mark is durable on return, even if a process that was killed before its sync has created the file.
func TestMarkIsDurable(t *testing.T) {
	for _, interrupted := range []bool{false, true} {
		fs := disk.NewMem()
		if err := fs.MkdirAll("/d/" + SnapshotDir); err != nil {
			t.Fatal(err)
		}
		if interrupted {
			fs.SetInjector(disk.StopAt(2))
			if err := MarkCopied(fs, "/d", 9); err == nil {
				t.Fatal("the first process was not stopped")
			}
			fs.SetInjector(nil)
		}
		if err := MarkCopied(fs, "/d", 9); err != nil {
			t.Fatal(err)
		}
		disktest.CheckDurable(t, fs, "/d")
	}
}

// A snapshot's name begins with a hexadecimal number too.
func TestOtherFilesAreNoMarks(t *testing.T) {
	const dir = "/d/" + SnapshotDir
	fs := disk.NewMem()
	if err := fs.MkdirAll(dir); err != nil {
		t.Fatal(err)
	}
	names := []string{"0000000000000007-0000000000000002.snap", "copied-xyz"}
	for _, name := range names {
		if _, err := fs.Create(dir + "/" + name); err != nil {
			t.Fatal(err)
		}
	}
	if last, err := Copied(fs, "/d"); err != nil || last != 0 {
		t.Errorf("copied up to %d, %v; want 0", last, err)
	}
	if err := Confirm(fs, "/d", 100); err != nil {
		t.Fatal(err)
	}
	if left := disktest.Files(t, fs, dir); len(left) != len(names) {
		t.Errorf("Confirm has left only %v", left)
	}
}
