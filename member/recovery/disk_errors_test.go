package recovery

import (
	"errors"
	"path"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/disk/disktest"
	"github.com/holdfast-db/holdfast/member/internal/asidedir"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
)

var someSnapshot = raft.EntryID{Index: 7, Term: 2}

// crowdedDisk has a member's data in /d, with prepared data, data that was set aside, and a note.
func crowdedDisk(t *testing.T) *disk.Mem {
	fs := disk.NewMem()
	writeFiles(t, fs, "/d", "old", "snap/1.snap", "super", "0000000000000001.wal")
	writeFiles(t, fs, "/d", "odd", asidedir.Name+"/1/super", replacedDir+"/1/super", path.Join(incomingDir, snapshot.FileName(someSnapshot)))
	writeFiles(t, fs, "/d", `{"accepted":true}`, readmissionFile)
	writeFiles(t, fs, Prepared("/d"), "new", "snap/1.snap", "super")
	return fs
}

// Each operation reports every error of the disk, and its changes are durable when it succeeds.
func TestOperationsOnTheDisk(t *testing.T) {
	note := path.Join("/d", readmissionFile)
	for name, operation := range map[string]func(disk.FS) (any, error){
		"save a note": func(fs disk.FS) (any, error) { return nil, SaveNote(fs, note, readmission{Aside: 3}) },
		"drop a note": func(fs disk.FS) (any, error) { return nil, DropNote(fs, note) },
		"load a note": func(fs disk.FS) (any, error) {
			var r readmission
			found, err := LoadNote(fs, note, &r)
			return []any{found, r}, err
		},
		"list extra files": func(fs disk.FS) (any, error) { return ListExtraFiles(fs, "/d") },
		"next number":      func(fs disk.FS) (any, error) { return asidedir.NextNumber(fs, asidedir.Name, []string{"/d"}) },
		"move data":        func(fs disk.FS) (any, error) { return nil, moveData(fs, "/d", "/d/set-aside/2") },
		"move a snapshot": func(fs disk.FS) (any, error) {
			r := &repair{starter: newStarter(&fakeHost{}, Settings{}, replica.Config{FS: fs, Dir: "/d"})}
			return nil, r.moveSnapshot(someSnapshot, incomingDir, replica.SnapshotDir)
		},
		"replace": func(fs disk.FS) (any, error) { return Replace(fs, "/d") },
		"prepare": func(fs disk.FS) (any, error) { return Prepare(fs, "/new", "/new-wal") },
	} {
		t.Run(name, func(t *testing.T) {
			fs := crowdedDisk(t)
			disktest.FailEach(t, fs, operation)
			if _, err := operation(fs); err != nil {
				t.Fatal(err)
			}
			disktest.CheckDurable(t, fs, "/d")
		})
	}
}

// If a directory can't be listed, the start must not conclude that the directory is free for a new member.
func TestPrepareOverlooksNoData(t *testing.T) {
	interrupted := disk.NewMem()
	writeFiles(t, interrupted, "/d", `{"number":1,"moved":true}`, replacementFile)
	writeFiles(t, interrupted, Prepared("/d"), "new", "super")
	disktest.FailEach(t, interrupted, func(fs disk.FS) (any, error) { return Prepare(fs, "/d", "/d") })

	stray := disk.NewMem()
	writeFiles(t, stray, "/d/snap", "old", snapshot.FileName(someSnapshot))
	disktest.FailEach(t, stray, func(fs disk.FS) (any, error) {
		empty, err := Prepare(fs, "/d", "/d")
		if errors.Is(err, disk.ErrIO) {
			return nil, err
		}
		return empty && err == nil, nil // without a fault, the snapshots cause a refusal
	})
}

func TestReplaceWithoutNewDataAwaitsARejoin(t *testing.T) {
	fs := disk.NewMem()
	writeFiles(t, fs, "/d", "old", "super")
	if _, err := Replace(fs, "/d"); err != nil {
		t.Fatal(err)
	}
	if found, err := LoadNote(fs, path.Join("/d", readmissionFile), new(readmission)); err != nil || !found {
		t.Errorf("the emptied member has no request to rejoin, and would bootstrap a cluster; error: %v", err)
	}
}

// By the contract of vfs, a move is durable only after both directories are synced.
func TestMoveSyncsBothDirectories(t *testing.T) {
	fs := crowdedDisk(t)
	unsynced := map[string]bool{}
	fs.OnOp(func(op disk.Op, _ error) {
		switch op.Kind {
		case disk.OpRename:
			unsynced[path.Dir(op.Name)] = true
			unsynced[path.Dir(op.NewName)] = true
		case disk.OpSyncDir:
			delete(unsynced, op.Name)
		}
	})
	if err := moveData(fs, "/d", "/d/set-aside/2"); err != nil || len(unsynced) > 0 {
		t.Errorf("unsynced directories: %v; error: %v", unsynced, err)
	}
}
