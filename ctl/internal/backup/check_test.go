package backup

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/servertest"
)

func TestFileInsteadOfDataDirectory(t *testing.T) {
	file := filepath.Join(t.TempDir(), "backup.db")
	if err := os.WriteFile(file, []byte("a backup"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, command := range []string{"check %s", "salvage %s %[1]s.out", "recover %s", "recover --plan %s", "wal verify %s"} {
		expectRun(t, fmt.Sprintf(command, file), cli.ExitNo, "holdfast import FILE --dry-run")
	}
}

func TestCheckFailsIfTheStartWouldBeRefused(t *testing.T) {
	dir, saved := filepath.Join(t.TempDir(), "data"), filepath.Join(t.TempDir(), "member")
	servertest.Start(t, 1, func(c *server.Config) { c.DataDir = dir }).Stop(0)
	folder := filepath.Join(dir, "member")
	if err := errors.Join(os.CopyFS(saved, os.DirFS(folder)), os.Rename(saved, filepath.Join(folder, "member"))); err != nil {
		t.Fatal(err)
	}
	expectRun(t, "check "+dir, cli.ExitData, "the member won't start")
}

// Every command names a failed read before it mentions a loss.
func TestReadErrorsComeFirst(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	for i := range 2 { // the second run depends on the snapshot that recover writes
		if i > 0 {
			expectRun(t, "recover "+dir, 0)
		}
		cluster := servertest.Start(t, 1, func(c *server.Config) { c.DataDir = dir })
		expectRun(t, "put a 1 --endpoints "+cluster.Addr(0), 0)
		cluster.Stop(0)
	}
	for _, pattern := range []string{"wal/*.wal", "snap/*.snap"} {
		t.Run(pattern, func(t *testing.T) {
			files, _ := filepath.Glob(filepath.Join(dir, "member", pattern))
			for _, file := range files {
				makeUnreadable(t, file)
			}
			text := expectRun(t, "check "+dir, cli.ExitDisk)
			_, next, _ := strings.Cut(text, "\nnext ")
			if !strings.HasPrefix(text, "I/O error") || !strings.HasPrefix(strings.TrimSpace(next), "check the disk") {
				t.Errorf("check:\n%s", text)
			}
			var report struct {
				ReadErrors   []string `json:"read_errors"`
				Reason, Next string
			}
			err := json.NewDecoder(strings.NewReader(expectRun(t, "check -o json "+dir, cli.ExitDisk))).Decode(&report)
			if err != nil || len(report.ReadErrors) == 0 || !strings.Contains(report.Reason, "I/O errors") || !strings.HasPrefix(report.Next, "check the disk") {
				t.Errorf("check -o json: %+v, %v", report, err)
			}
			expectRun(t, "recover "+dir, cli.ExitDisk, "Check the disk")
			expectRun(t, "wal verify "+dir, cli.ExitDisk, "Check the disk")
		})
	}
	expectRun(t, "check "+dir, 0, "nothing is damaged")
}

// makeUnreadable replaces a file, until the test ends, with a directory that has a size: opening
// succeeds, and every read fails, even for root.
func makeUnreadable(t *testing.T, file string) {
	t.Helper()
	kept := filepath.Join(t.TempDir(), "kept")
	err := errors.Join(os.Rename(file, kept), os.Mkdir(file, 0o700))
	for i := range 256 {
		err = errors.Join(err, os.Mkdir(filepath.Join(file, fmt.Sprintf("%064d", i)), 0o700))
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(os.RemoveAll(file), os.Rename(kept, file)); err != nil {
			t.Error(err)
		}
	})
}
