package recovery

import (
	"fmt"
	"math/rand/v2"
	"path"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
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
