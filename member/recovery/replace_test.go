package recovery

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
)

func writeFiles(t *testing.T, fs disk.FS, dir, text string, names ...string) {
	t.Helper()
	for _, name := range names {
		name = path.Join(dir, name)
		if err := fs.MkdirAll(path.Dir(name)); err != nil {
			t.Fatal(err)
		}
		f, err := fs.Create(name)
		if err == nil {
			_, err = f.WriteAt([]byte(text), 0)
		}
		if err != nil {
			t.Fatal(err)
		}
		for _, err := range []error{f.SyncData(), f.Close(), fs.SyncDir(path.Dir(name))} {
			if err != nil {
				t.Fatal(err)
			}
		}
	}
}

// contents lists a member's files with what is in them.
func contents(t *testing.T, fs disk.FS, dirs ...string) string {
	t.Helper()
	var list []string
	for _, dir := range dirs {
		for _, sub := range []string{dir, path.Join(dir, "snap")} {
			names, _ := fs.List(sub) // the second may be missing
			for _, name := range names {
				if strings.HasPrefix(name, replacementFile) || strings.HasPrefix(name, readmissionFile) {
					continue
				}
				if f, err := fs.Open(path.Join(sub, name)); err == nil {
					text := make([]byte, 3)
					_, _ = f.ReadAt(text, 0) // an empty file shows in the comparison
					list = append(list, path.Join(sub, name)+"="+string(text))
				}
			}
		}
	}
	return strings.Join(list, " ")
}

// The power fails at every step of the exchange. The next start finds the old data or the new, whole, and the old
// is kept in both cases.
func TestReplaceSurvivesPowerLoss(t *testing.T) {
	for _, dirs := range [][]string{{"/d"}, {"/d", "/w"}} {
		data, log := dirs[0], dirs[len(dirs)-1]
		begin := disk.NewMem()
		writeFiles(t, begin, data, "old", "snap/1.snap", "snap/2.snap")
		writeFiles(t, begin, log, "old", "super", "0000000000000001.wal", "0000000000000002.wal")
		writeFiles(t, begin, data, `{"accepted":true}`, readmissionFile)
		writeFiles(t, begin, Prepared(data), "new", "snap/1.snap")
		writeFiles(t, begin, Prepared(log), "new", "super")
		old := contents(t, begin, dirs...)
		olds, news := 0, 0
		for k, done := 1, false; !done; k++ {
			for seed := range uint64(4) {
				fs := begin.Clone()
				fs.SetInjector(disk.StopAt(k))
				_, err := Replace(fs, dirs...)
				done = err == nil
				fs = fs.Crash(rand.New(rand.NewPCG(seed, uint64(k))), disk.CrashOptions{})
				if err := CompleteReplacement(fs, dirs...); err != nil {
					t.Fatalf("step %d: %v", k, err)
				}
				aside := replacement{Number: 1}
				switch now := contents(t, fs, dirs...); {
				case now == old:
					olds++
				case now == fmt.Sprintf("%s/snap/1.snap=new %s/super=new", data, log) || now == fmt.Sprintf("%s/super=new %s/snap/1.snap=new", log, data):
					news++
					if found, err := LoadNote(fs, path.Join(data, readmissionFile), new(readmission)); err != nil || found {
						t.Errorf("step %d: the new data would be set aside: %v", k, err)
					}
					kept := contents(t, fs, aside.oldIn(data))
					if log != data {
						kept += " " + contents(t, fs, aside.oldIn(log))
					}
					if strings.Count(kept, "=old") != 5 {
						t.Errorf("step %d: kept %s", k, kept)
					}
				default:
					t.Fatalf("step %d: %s", k, now)
				}
			}
		}
		if olds == 0 || news < 20 {
			t.Errorf("%d times the old data, %d times the new", olds, news)
		}
	}
}

// An abandoned `holdfast recover` has left files in the prepared directory, which must not join the next run's data.
func TestAbandonedPreparationIsNotInstalled(t *testing.T) {
	fs, dir := disk.OS{}, filepath.ToSlash(t.TempDir()) // unlike disk.Mem, the real file system removes directories
	writeFiles(t, fs, dir, "old", "super")
	writeFiles(t, fs, Prepared(dir), "odd", "snap/8.snap", "snap/9.snap", "0000000000000001.wal")
	if err := DropPrepared(fs, dir); err != nil {
		t.Fatal(err)
	}
	writeFiles(t, fs, Prepared(dir), "new", "snap/1.snap", "super")
	if _, err := Replace(fs, dir); err != nil {
		t.Fatal(err)
	}
	if got, want := filesOf(fs, dir), map[string]string{"super": "new", "snap/1.snap": "new"}; !maps.Equal(got, want) {
		t.Errorf("the member has %q, want %q", got, want)
	}
}

// Only supersededFile names the cluster that has taken over from a sole voter. If Replace overlooked that file, the
// emptied member would found a second cluster, and accept writes beside the first.
func TestEmptiedSoleVoterFoundsNoSecondCluster(t *testing.T) {
	fs := disk.NewMem()
	writeFiles(t, fs, "/data", "old", "super")
	if err := SaveNote(fs, path.Join("/data", supersededFile), superseded{Incarnation: 7, Peers: []string{"http://n2"}}); err != nil {
		t.Fatal(err)
	}
	fs.SetInjector(disk.FailOn(disk.OpRead, supersededFile, 1, 1, disk.ErrIO))
	_, err := Replace(fs, "/data")
	if err != nil {
		_, err = Replace(fs, "/data") // the operator repeats the command
	}
	if err != nil {
		t.Fatal(err)
	}
	cfg := repairConfig(fs, 1)
	cfg.Initial = raft.Configuration{Members: []raft.Member{{ID: 1, Voter: true, Address: "http://n1"}}}
	if _, err := Start(newRepairHost(t, nil), Settings{URLs: []string{"http://n1"}}, cfg); !errors.Is(err, errStillWaiting) {
		t.Errorf("Start returned %v, want the member to wait for the cluster that has taken over", err)
	}
}
