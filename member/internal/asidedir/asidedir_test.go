package asidedir

import (
	"errors"
	"maps"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/disk/disktest"
)

// usedDisk has the empty file /data/old, and data that was set aside before. An operator has deleted directory 2.
func usedDisk(t *testing.T) *disk.Mem {
	fs := disk.NewMem()
	for _, dir := range []string{"/data/set-aside/1", "/data/set-aside/notes", "/wal/set-aside/3"} {
		if err := fs.MkdirAll(dir); err != nil {
			t.Fatal(err)
		}
	}
	file, err := fs.Create("/data/old")
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(file.SyncData(), file.Close(), fs.SyncDir("/data")); err != nil {
		t.Fatal(err)
	}
	return fs
}

// A number that is used again would mix the data of two times.
func TestNextNumberIsUnusedInEveryDirectory(t *testing.T) {
	next := func(fs disk.FS) (any, error) { return NextNumber(fs, Name, []string{"/data", "/wal", "/missing"}) }
	fs := usedDisk(t)
	if n, err := next(fs); n != 4 || err != nil {
		t.Errorf("got %v, %v; want 4", n, err)
	}
	disktest.FailEach(t, fs, next)
}

func TestMoveReportsEveryDiskError(t *testing.T) {
	disktest.FailEach(t, usedDisk(t), func(fs disk.FS) (any, error) { return nil, Move(fs, "old", "/data", "/data/set-aside/4") })
}

// By the contract of vfs, a move is durable only after both directories are synced.
func TestMoveIsDurable(t *testing.T) {
	const from, to = "/data", "/data/set-aside/4"
	fs := usedDisk(t)
	synced := map[string]bool{} // since the rename
	fs.OnOp(func(op disk.Op, _ error) {
		switch op.Kind {
		case disk.OpRename:
			clear(synced)
		case disk.OpSyncDir:
			synced[op.Name] = true
		}
	})
	if err := Move(fs, "old", from, to); err != nil || !synced[from] || !synced[to] {
		t.Errorf("synced directories: %v; error: %v", synced, err)
	}
	disktest.CheckDurable(t, fs, from)
	if files := disktest.Files(t, fs, from); !maps.Equal(files, map[string]string{to + "/old": ""}) {
		t.Errorf("files after the move: %v", files)
	}
}
