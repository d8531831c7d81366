package recovery

import (
	"math/rand/v2"
	"path"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/replica"
	"github.com/holdfast-db/holdfast/wal"
)

// The power fails at every step by which a member that is taken in again gets its new log.
// The next start goes on, and the old data stays together, whole.
func TestSetAsideSurvivesPowerLoss(t *testing.T) {
	for _, walDir := range []string{"/d", "/w"} {
		begin := disk.NewMem()
		writeFiles(t, begin, "/d", "old", "snap/1.snap", "snap/2.snap")
		writeFiles(t, begin, walDir, "old", "super", "0000000000000001.wal", "0000000000000002.wal")
		writeFiles(t, begin, path.Join("/d", setAsideDir, "1"), "odd", "super") // of an earlier time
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
				kept := contents(t, fs, path.Join("/d", setAsideDir, "2"))
				if walDir != "/d" {
					kept += " " + contents(t, fs, path.Join(walDir, setAsideDir, "2"))
				}
				if strings.Count(kept, "=old") != 5 {
					t.Fatalf("step %d: kept %s", k, kept)
				}
			}
		}
	}
}

// A start was interrupted after it had created the new WAL. If the next start can't read that WAL, moving it
// aside must not replace the old files, which have the same names.
func TestReadErrorKeepsSetAsideData(t *testing.T) {
	fs, aside := disk.NewMem(), path.Join("/d", setAsideDir, "1")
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
