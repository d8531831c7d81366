package recovery

import (
	"errors"
	"fmt"
	"math"
	"path"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/disk/disktest"
	"github.com/holdfast-db/holdfast/internal/disk/failcall"
	"github.com/holdfast-db/holdfast/member/internal/asidedir"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
)

var someSnapshot = raft.EntryID{Index: 7, Term: 2}

// crowdedDisk has a member's data in /d, with prepared data, data that was set aside, and notes.
func crowdedDisk(t *testing.T) *disk.Mem {
	fs := disk.NewMem()
	writeFiles(t, fs, "/d", "old", "snap/1.snap", "super", "0000000000000001.wal")
	writeFiles(t, fs, "/d", "odd", asidedir.Name+"/1/super", replacedDir+"/1/super", path.Join(incomingDir, snapshot.FileName(someSnapshot)))
	writeFiles(t, fs, "/d", `{"accepted":true}`, readmissionFile)
	writeFiles(t, fs, "/d", "{}", "start-3.json")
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

// A readmitted member that has moved its data aside has no WAL, but belongs to a cluster and needs no discovery.
func TestReadmittedMemberIsNotNew(t *testing.T) {
	fs := disk.NewMem()
	writeFiles(t, fs, "/d", `{"accepted":true}`, readmissionFile)
	if empty, err := Prepare(fs, "/d", "/d"); empty || err != nil {
		t.Errorf("empty: %t, error %v", empty, err)
	}
}

func TestValueWithoutJSONReplacesNoNote(t *testing.T) {
	fs := disk.NewMem()
	writeFiles(t, fs, "/d", "1.5", "note")
	err := SaveNote(fs, "/d/note", math.NaN())
	if text := fileContent(fs, "/d/note"); err == nil || string(text) != "1.5" {
		t.Errorf("the note is %q, and SaveNote returned %v", text, err)
	}
}

// A start reports the disk's error, or opens the same member as without that error.
func TestStartReportsEveryDiskError(t *testing.T) {
	intact := committed(foundedLog(7)).store(t, 1)
	interrupted := intact.Clone()
	if err := moveData(interrupted, "/data", Prepared("/data")); err != nil {
		t.Fatal(err)
	}
	writeFiles(t, interrupted, "/data", `{"number":1,"moved":true}`, replacementFile)
	host := newRepairHost(t, nil)
	t.Run("intact", func(t *testing.T) { failEachCallOfStart(t, intact, host.start) })
	t.Run("interrupted replacement", func(t *testing.T) { failEachCallOfStart(t, interrupted, host.start) })
}

// failEachCallOfStart repeats a start with an I/O error in each call of the disk. Unlike disktest.FailEach, it accepts
// other writes after a failed read, because the start may open the WAL again.
func failEachCallOfStart(t *testing.T, stored *disk.Mem, start func(disk.FS) (*Started, error)) {
	open := func(fs *disk.Mem) (member string, err error) {
		started, err := start(fs)
		if err != nil {
			return "", err
		}
		status := started.Replica.Core.Status()
		return fmt.Sprintf("member %v with %d entries, rejoined: %t", status.ID, status.Last, started.Rejoined), started.Replica.Close()
	}
	want, err := open(stored.Clone())
	if err != nil {
		t.Fatal(err)
	}
	for n, calls := 1, 0; calls >= n-1; n++ {
		fs := stored.Clone()
		var failed disk.Op
		calls = 0
		fs.SetInjector(func(op disk.Op) (fault disk.Fault) {
			calls++
			if calls == n {
				failed = op
				fault.Err = disk.ErrIO
			}
			return fault
		})
		got, err := open(fs)
		if !failcall.Injected(err) && (err != nil || got != want || calls >= n && failed.Kind.Changes()) {
			t.Errorf("call %d (%v %s) fails: %s, error %v; want the disk's error", n, failed.Kind, failed.Name, got, err)
		}
	}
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
