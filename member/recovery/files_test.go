package recovery

import (
	"errors"
	"math/rand/v2"
	"path"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/wal"
)

// startOnVolumes starts and stops a member whose WAL is in /data, and whose data directory is /volume.
func startOnVolumes(host Host, fs disk.FS, others ...string) (rejoined bool, err error) {
	cfg := repairConfig(fs, 1)
	cfg.Dir, cfg.LogDir = "/volume", "/data"
	started, err := Start(host, Settings{URLs: []string{"http://n1"}, Others: others}, cfg)
	if err != nil {
		return false, err
	}
	return started.Rejoined, started.Replica.Close()
}

// copyWAL writes the selected files of the WAL in from's /data into a directory of another disk.
func copyWAL(t *testing.T, from, to *disk.Mem, dir, suffix string) {
	names, _ := from.List("/data")
	for _, name := range names {
		if wal.IsName(name) && strings.HasSuffix(name, suffix) {
			_ = to.Delete(path.Join(dir, name)) // the file may be missing
			writeFiles(t, to, dir, string(fileContent(from, path.Join("/data", name))), name)
		}
	}
}

func wipeWAL(fs *disk.Mem) {
	names, _ := fs.List("/data")
	for _, name := range names {
		_ = fs.Delete(path.Join("/data", name))
	}
}

func TestMemberWithDisagreeingFilesRejoins(t *testing.T) {
	other := committed(foundedLog(8))
	other.snapshots = []raft.Index{5}
	for name, change := range map[string]func(fs, older *disk.Mem){
		"missing WAL":    func(fs, _ *disk.Mem) { wipeWAL(fs) },
		"outdated WAL":   func(fs, older *disk.Mem) { wipeWAL(fs); copyWAL(t, older, fs, "/data", "") },
		"old superblock": func(fs, older *disk.Mem) { copyWAL(t, older, fs, "/data", "super") },
		"second WAL":     func(fs, _ *disk.Mem) { copyWAL(t, startedOnce(t, other.store(t, 1)), fs, "/volume", "") },
		"foreign snapshot": func(fs, _ *disk.Mem) {
			file := "snap/" + snapshot.FileName(other.log[4].ID())
			writeFiles(t, fs, "/volume", string(fileContent(other.store(t, 1), "/data/"+file)), file)
		},
	} {
		t.Run(name, func(t *testing.T) {
			older := startedOnce(t, committed(foundedLog(7)).store(t, 1))
			fs := startedOnce(t, older.Clone())
			change(fs, older)
			if _, err := startOnVolumes(newRepairHost(t, nil), fs); !errors.As(err, new(*Disagreement)) || !errors.Is(err, errStillWaiting) {
				t.Fatalf("without a quorum: %v", err)
			}
			host := readmittingHost{newRepairHost(t, []storedMember{committed(foundedLog(7))})}
			for k, interrupted := 1, true; interrupted; k++ {
				cut := fs.Clone()
				cut.SetInjector(disk.StopAt(k))
				rejoined, err := startOnVolumes(host, cut) // the flags list no peer
				if interrupted = err != nil; !interrupted && !rejoined {
					t.Fatal("the member starts on its old files")
				}
				cut.SetInjector(nil)
				cut = cut.Crash(rand.New(rand.NewPCG(uint64(k), 1)), disk.CrashOptions{})
				if _, err := startOnVolumes(host, cut); err != nil || CheckFiles(cut, "/volume", "/data") != nil {
					t.Fatalf("power lost after %d operations: %v; %v", k, err, CheckFiles(cut, "/volume", "/data"))
				}
			}
		})
	}
}

func startedOnce(t *testing.T, fs *disk.Mem) *disk.Mem {
	t.Helper()
	if _, err := startOnVolumes(newRepairHost(t, nil), fs); err != nil {
		t.Fatal(err)
	}
	return fs
}

// The first start and each restart are cut at every disk operation.
func TestPowerLossCausesNoDisagreement(t *testing.T) {
	start := func(fs disk.FS) error {
		cfg := repairConfig(fs, 1)
		cfg.Dir, cfg.LogDir, cfg.Initial.Members = "/volume", "/data", []raft.Member{{ID: 1, Voter: true, Address: "http://n1"}}
		started, err := Start(newRepairHost(t, nil), Settings{URLs: []string{"http://n1"}}, cfg)
		if err != nil {
			return err
		}
		return started.Replica.Close()
	}
	for k, interrupted := 1, true; interrupted; k++ {
		fs := disk.NewMem()
		interrupted = false
		for round := range uint64(3) {
			fs.SetInjector(disk.StopAt(k))
			interrupted = start(fs) != nil || interrupted
			fs.SetInjector(nil)
			fs = fs.Crash(rand.New(rand.NewPCG(uint64(k), round)), disk.CrashOptions{})
			if err := start(fs); err != nil {
				t.Fatalf("power lost after %d operations of round %d: %v", k, round, err)
			}
		}
		wipeWAL(fs)
		if err := start(fs); !errors.As(err, new(*Disagreement)) || replica.MustRejoin(err) {
			t.Fatalf("a sole member without its WAL: %v", err)
		}
	}
}

func TestForceRefusesDisagreeingFiles(t *testing.T) {
	older := startedOnce(t, committed(foundedLog(7)).store(t, 1))
	fs := startedOnce(t, older.Clone())
	copyWAL(t, older, fs, "/data", "super")
	cfg := repairConfig(fs, 1)
	cfg.Dir, cfg.LogDir = "/volume", "/data"
	_, err := Start(newRepairHost(t, nil), Settings{URLs: []string{"http://n1"}, Force: true}, cfg)
	if !errors.As(err, new(*Disagreement)) || errors.Is(err, errStillWaiting) {
		t.Fatalf("the start returned %v, want a refusal", err)
	}
}

// A killed start leaves its boot number in an unsynced superblock. The next start adds one to that number in
// member.json, and then the power fails.
func TestFolderRecordYieldsToStartNote(t *testing.T) {
	fs := startedOnce(t, committed(foundedLog(7)).store(t, 1))
	id, _ := wal.Identify(fs, "/data")
	record := startNote{Incarnation: id.Incarnation, Boot: wal.Boots(fs, "/data") + 2, WALDir: "/data"}
	if err := errors.Join(SaveNote(fs, "/volume/"+folderRecord, record), CheckFiles(fs, "/volume", "/data")); err != nil {
		t.Fatal(err)
	}
}

// Releases 0.9 and 0.10 record a start before they open the WAL, so the WAL may lack the last recorded start. That excuse
// doesn't hold for the original WAL in the data directory if the recorded start had a separate WAL.
func TestFolderRecordMayBeOneStartAhead(t *testing.T) {
	for name, c := range map[string]struct {
		dir, recordedWAL string // the WAL is in /data
		ahead            uint64
		outdated         bool
	}{
		"a separate WAL":                        {"/volume", "/data", 1, false},
		"a separate WAL, two starts behind":     {"/volume", "/data", 2, true},
		"a WAL beside the other files":          {"/data", walInData, 1, false},
		"such a WAL, two starts behind":         {"/data", walInData, 2, true},
		"a record without a WAL directory":      {"/data", "", 1, false},
		"the original of a WAL that was copied": {"/data", "/fast", 1, true},
	} {
		for _, file := range []string{folderRecord, MovedRecord} {
			fs := committed(foundedLog(7)).store(t, 1)
			id, err := wal.Identify(fs, "/data")
			record := startNote{Incarnation: id.Incarnation, Boot: wal.Boots(fs, "/data") + c.ahead, WALDir: c.recordedWAL}
			if err := errors.Join(err, fs.MkdirAll(c.dir), SaveNote(fs, path.Join(c.dir, file), record)); err != nil {
				t.Fatal(err)
			}
			if err := CheckFiles(fs, c.dir, "/data"); (err != nil) != c.outdated {
				t.Errorf("%s, in %s: CheckFiles returned %v", name, file, err)
			}
		}
	}
}

// A start note has the path only of a separate WAL, so that a data directory with its own WAL can be moved.
func TestStartNoteNamesOnlyASeparateWAL(t *testing.T) {
	for dir, separate := range map[string]bool{"/data": false, "/volume": true} {
		cfg := repairConfig(committed(foundedLog(7)).store(t, 1), 1)
		cfg.Dir = dir
		cfg.LogDir = "/data"
		started, err := Start(newRepairHost(t, nil), Settings{URLs: []string{"http://n1"}}, cfg)
		if err != nil {
			t.Fatal(err)
		}
		starts := loadStarts(cfg.FS, dir, "/data")
		if err := started.Close(); err != nil || len(starts) != 1 || (starts[0].WALDir != ".") != separate {
			t.Errorf("files in %s: the notes are %+v; Close returned %v", dir, starts, err)
		}
	}
}
