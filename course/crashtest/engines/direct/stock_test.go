//go:build !redirected

package direct

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/course/crashtest"
)

func run(t *testing.T, dir, program string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir = dir
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
	if err := cmd.Run(); err != nil {
		t.Fatalf("%v: %v", cmd, err)
	}
}

func TestPublicEngines(t *testing.T) {
	holdfast, images := filepath.Join(t.TempDir(), "holdfast"), t.ArtifactDir()
	run(t, "../../../..", "go", "build", "-o", holdfast, "./cmd/holdfast")
	run(t, "../enginetest", holdfast, "crashtest", "github.com/tidwall/buntdb", "--", "-tags", "redirected") // the manual's example
	run(t, ".", holdfast, "crashtest", "github.com/tidwall/buntdb", "github.com/tidwall/wal", "go.etcd.io/bbolt",
		"go.etcd.io/etcd/server/v3", "go.etcd.io/etcd/pkg/v3", "go.etcd.io/etcd/client/pkg/v3",
		"github.com/akrylysov/pogreb", "--trap", // for the raw system call that pogreb makes only for mapped files
		"--", "-tags", "redirected", "-images", images)
	for _, r := range results {
		if r.failure == "" {
			continue
		}
		dirs, _ := filepath.Glob(filepath.Join(images, r.name(), "*"))
		if len(dirs) != 1 {
			t.Fatalf("%s has the failures %q, want one", r.name(), dirs)
		}
		f := onRealDisk(t, engines[r.engine], dirs[0])
		if f == nil || !strings.Contains(f.Reason, r.failure) {
			t.Fatalf("%s on the real disk: got %v, want %q", r.name(), f, r.failure)
		}
		t.Logf("%s on the real disk: %s", r.name(), f.Reason)
	}
}

// onRealDisk replays a failure on a real copy of its image. The result is nil if the engine keeps its guarantees.
func onRealDisk(t *testing.T, open func(string) (crashtest.Engine, error), failureDir string) *crashtest.Failure {
	root := t.TempDir()
	if err := os.CopyFS(root, os.DirFS(filepath.Join(failureDir, "disk"))); err != nil {
		t.Fatal(err)
	}
	return crashtest.Replay(t, func(crashtest.Disk) (crashtest.Engine, error) { return open(filepath.Join(root, "data")) }, failureDir)
}
