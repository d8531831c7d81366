package backup

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/server/servertest"
)

// TestExportTimesOut: a member that says nothing doesn't hold up a backup for ever,
// and leaves no part of a file.
func TestExportTimesOut(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	dir := t.TempDir()
	_, err = holdfast(t, "export", filepath.Join(dir, "b.db"), "--endpoints", silent.Addr().String(), "--timeout", "300ms")
	if err == nil || cli.ExitCode(err) != cli.ExitUnavailable || !strings.Contains(err.Error(), "for 300ms") {
		t.Errorf("%v, exit code %d", err, cli.ExitCode(err))
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("left %v, %v", left, err)
	}
}

func TestExportWritesSnapshot(t *testing.T) {
	address := servertest.Start(t, 1).Addr(0)
	file := filepath.Join(t.TempDir(), "b.db")
	out, err := holdfast(t, "export", file, "--endpoints", address, "--timeout", "10s")
	info, missing := os.Stat(file)
	if err != nil || missing != nil || info.Size() == 0 {
		t.Errorf("%q, %v, %v", out, err, missing)
	}
}

// The leftover of an interrupted export may be anyone's file, so the export must not write into that file.
func TestExportReplacesLeftover(t *testing.T) {
	dir := t.TempDir()
	file, other := filepath.Join(dir, "b.db"), filepath.Join(dir, "other")
	if err := errors.Join(os.WriteFile(other, []byte("mine"), 0o644), os.Link(other, file+".part")); err != nil {
		t.Fatal(err)
	}
	out, err := holdfast(t, "export", file, "--endpoints", servertest.Start(t, 1).Addr(0), "--timeout", "60s")
	if kept, _ := os.ReadFile(other); err != nil || string(kept) != "mine" {
		t.Errorf("%q, %v; the other file has %d bytes", out, err, len(kept))
	}
}

func TestSalvageNamesMissingDirectory(t *testing.T) {
	dir := t.TempDir()
	_, err := holdfast(t, "salvage", "--without-log", dir, filepath.Join(dir, "missing", "b.db"))
	if err == nil || !strings.Contains(err.Error(), "doesn't exist; create it") {
		t.Errorf("the error is %v", err)
	}
}
