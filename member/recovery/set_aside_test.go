package recovery

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/internal/asidedir"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// The power fails at every step by which a member that is taken in again gets its new log.
// The next start goes on, and the old data stays together, whole.
func TestSetAsideSurvivesPowerLoss(t *testing.T) {
	for _, walDir := range []string{"/d", "/w"} {
		begin := disk.NewMem()
		writeFiles(t, begin, "/d", "old", "snap/1.snap", "snap/2.snap")
		writeFiles(t, begin, walDir, "old", "super", "0000000000000001.wal", "0000000000000002.wal")
		writeFiles(t, begin, path.Join("/d", asidedir.Name, "1"), "odd", "super") // of an earlier time
		r := readmission{Readmission: Readmission{Member: 3, Incarnation: 77}, Cluster: 5, Accepted: true, Aside: 2}
		if err := SaveNote(begin, path.Join("/d", readmissionFile), r); err != nil {
			t.Fatal(err)
		}
		newLog := func(fs disk.FS) error {
			s := newStarter(&fakeHost{}, Settings{}, replica.Config{FS: fs, Dir: "/d", LogDir: walDir})
			if err := s.identify(); err != nil {
				return err
			}
			exists, err := wal.Exists(fs, walDir)
			if err != nil || exists {
				return err
			}
			return wal.Create(wal.Options{FS: fs, Dir: walDir, SegmentBytes: 64 << 10, Salt: rand.Uint64},
				wal.Identity{Cluster: s.cfg.Cluster, Member: uint64(s.cfg.Member), Incarnation: s.cfg.Incarnation}, raft.SnapshotMeta{})
		}
		for k, done := 1, false; !done; k++ {
			for seed := range uint64(4) {
				fs := begin.Clone()
				fs.SetInjector(disk.StopAt(k))
				done = newLog(fs) == nil
				fs = fs.Crash(rand.New(rand.NewPCG(seed, uint64(k))), disk.CrashOptions{})
				if err := newLog(fs); err != nil {
					t.Fatalf("step %d: %v", k, err)
				}
				if id, err := wal.Identify(fs, walDir); err != nil || id.Incarnation != 77 {
					t.Fatalf("step %d: the new log: %+v, %v", k, id, err)
				}
				kept := contents(t, fs, path.Join("/d", asidedir.Name, "2"))
				if walDir != "/d" {
					kept += " " + contents(t, fs, path.Join(walDir, asidedir.Name, "2"))
				}
				if strings.Count(kept, "=old") != 5 {
					t.Fatalf("step %d: kept %s", k, kept)
				}
			}
		}
	}
}

// acceptRejoin records that the member has been readmitted, and returns the directory for its old data.
func acceptRejoin(t *testing.T, fs disk.FS) (aside string) {
	r := readmission{Readmission: Readmission{Member: 1, Incarnation: 77}, Cluster: repairConfig(fs, 1).Cluster, Accepted: true, Aside: 1}
	if err := SaveNote(fs, path.Join("/data", readmissionFile), r); err != nil {
		t.Fatal(err)
	}
	return path.Join("/data", asidedir.Name, "1")
}

func startAndClose(t *testing.T, fs disk.FS) error {
	started, err := newRepairHost(t, nil).start(fs)
	if err != nil {
		return err
	}
	return started.Replica.Close()
}

// afterEachFailure starts a copy of the disk once for each operation of a start. That operation fails, and the member
// is restarted without a fault if necessary. check then gets the disk, and the operation's description.
func afterEachFailure(t *testing.T, begin *disk.Mem, check func(fs disk.FS, failed string)) {
	for n := 1; ; n++ {
		fs, left, failed := begin.Clone(), n, ""
		fs.SetInjector(func(op disk.Op) (f disk.Fault) {
			if left--; left == 0 {
				f.Err, failed = disk.ErrIO, fmt.Sprintf("operation %d (%v %s)", n, op.Kind, op.Name)
			}
			return f
		})
		err := startAndClose(t, fs)
		if failed == "" {
			if err != nil {
				t.Fatalf("without a fault: %v", err)
			}
			return
		}
		if err != nil {
			_ = startAndClose(t, fs) // the files must be right even if the member can't start
		}
		check(fs, failed)
	}
}

// filesOf returns the content of a member's files in dir, by their names relative to dir. It omits temporary files.
func filesOf(fs disk.FS, dir string) map[string]string {
	files := map[string]string{}
	for _, folder := range []string{"", replica.SnapshotDir} {
		names, _ := fs.List(path.Join(dir, folder)) // a missing directory shows in the comparison
		for _, name := range names {
			if folder != "" || wal.IsName(name) && path.Ext(name) != ".tmp" {
				files[path.Join(folder, name)] = string(fileContent(fs, path.Join(dir, folder, name)))
			}
		}
	}
	return files
}

// The old data is a source for `holdfast salvage` only if all its files are in one directory.
func TestFailedMoveSplitsNoData(t *testing.T) {
	begin := committed(foundedLog(7)).compactedTo(8).store(t, 1)
	old, aside := filesOf(begin, "/data"), acceptRejoin(t, begin)
	afterEachFailure(t, begin, func(fs disk.FS, failed string) {
		if kept := filesOf(fs, aside); !maps.Equal(kept, old) {
			t.Errorf("%s fails: %d of %d files are set aside, or a file has changed", failed, len(kept), len(old))
		}
	})
}

// Renames may become durable in any order, so the superblock may have moved before the other files.
func TestInterruptedMoveSplitsNoData(t *testing.T) {
	fs := committed(foundedLog(7)).compactedTo(8).store(t, 1)
	old, aside := filesOf(fs, "/data"), acceptRejoin(t, fs)
	if err := errors.Join(fs.MkdirAll(path.Join(aside, replica.SnapshotDir)), fs.Rename("/data/super", path.Join(aside, "super"))); err != nil {
		t.Fatal(err)
	}
	if err := startAndClose(t, fs); err != nil {
		t.Fatal(err)
	}
	if kept := filesOf(fs, aside); !maps.Equal(kept, old) {
		t.Errorf("%d of %d files are set aside together, or a file has changed", len(kept), len(old))
	}
}

// A start was interrupted after it had created the new WAL. If the next start can't read that WAL, moving it
// aside must not replace the old files, which have the same names.
func TestUnreadableNewWALReplacesNoOldFile(t *testing.T) {
	const segment = "0000000000000001.wal"
	for name, c := range map[string]struct {
		old          []string
		zeroed, lost []string // files of the new WAL
	}{
		"the new superblock is damaged":        {old: []string{segment, "super"}, zeroed: []string{"super"}},
		"the new superblock is lost":           {old: []string{segment, "super"}, lost: []string{"super"}},
		"only a blank new segment is left":     {old: []string{segment, "super"}, zeroed: []string{segment}, lost: []string{"super"}},
		"the old data had lost its superblock": {old: []string{segment}, zeroed: []string{"super"}},
		"the old data had lost its segments":   {old: []string{"super"}, zeroed: []string{"super"}},
	} {
		t.Run(name, func(t *testing.T) {
			begin := disk.NewMem()
			writeFiles(t, begin, "/data", "old", c.old...)
			aside := acceptRejoin(t, begin)
			begin.SetInjector(disk.FailOn(disk.OpRemove, readmissionFile, 1, 1, disk.ErrIO)) // a start's last step
			if err := startAndClose(t, begin); !errors.Is(err, disk.ErrIO) {
				t.Fatalf("the interrupted start returned %v", err)
			}
			begin.SetInjector(nil)
			damageFiles(t, begin, c.zeroed, c.lost)
			afterEachFailure(t, begin, func(fs disk.FS, failed string) {
				if kept := strings.Count(contents(t, fs, aside), "=old"); kept != len(c.old) {
					t.Fatalf("%s fails: %d of %d old files are left", failed, kept, len(c.old))
				}
				if dirs, _ := fs.List(path.Dir(aside)); slices.Min(dirs) != path.Base(aside) {
					t.Fatalf("%s fails: the oldest data isn't the first of the directories %v", failed, dirs)
				}
			})
		})
	}
}

func damageFiles(t *testing.T, fs *disk.Mem, zeroed, lost []string) {
	var errs []error
	for _, name := range zeroed {
		name = path.Join("/data", name)
		errs = append(errs, fs.Zero(name, 0, int64(len(fileContent(fs, name)))))
	}
	for _, name := range lost {
		errs = append(errs, fs.Delete(path.Join("/data", name)))
	}
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// The old files must also survive if the new WAL is intact, and only its reads fail.
func TestReadErrorKeepsSetAsideData(t *testing.T) {
	fs, aside := disk.NewMem(), path.Join("/d", asidedir.Name, "1")
	writeFiles(t, fs, aside, "old", "super", "0000000000000001.wal")
	r := readmission{Readmission: Readmission{Member: 3, Incarnation: 77}, Cluster: 5, Accepted: true, Aside: 1}
	if err := SaveNote(fs, path.Join("/d", readmissionFile), r); err != nil {
		t.Fatal(err)
	}
	options := wal.Options{FS: fs, Dir: "/d", SegmentBytes: 64 << 10}
	if err := wal.Create(options, wal.Identity{Cluster: 5, Member: 3, Incarnation: 77}, raft.SnapshotMeta{}); err != nil {
		t.Fatal(err)
	}
	fs.SetInjector(disk.FailOn(disk.OpRead, "/d/super", 1, 4, disk.ErrIO))
	if err := newStarter(&fakeHost{}, Settings{}, replica.Config{FS: fs, Dir: "/d"}).identify(); err != nil {
		t.Fatal(err)
	}
	if kept := strings.Count(contents(t, fs, aside), "=old"); kept != 2 {
		t.Errorf("%d of 2 old files are left", kept)
	}
}
