package backup

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestInterruptedDryRunLeavesNoCopy(t *testing.T) {
	data, temporary := filepath.Join(t.TempDir(), "data"), t.TempDir()
	t.Setenv("TMPDIR", temporary)
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	defer w.Close()
	go func() {
		if _, err := w.Write(make([]byte, 2<<20)); err == nil { // exceeds the pipe's buffer, so the copy has begun
			_ = syscall.Kill(os.Getpid(), syscall.SIGTERM)
		}
	}()
	_, err = holdfast(t, "import", fmt.Sprint("/dev/fd/", r.Fd()), "--dry-run", "--data-dir", data)
	if err == nil || !strings.Contains(err.Error(), "interrupted") {
		t.Errorf("got %v; want an interruption", err)
	}
	if files, err := os.ReadDir(temporary); err != nil || len(files) > 0 {
		t.Errorf("the dry run leaves %v, %v; want no files", files, err)
	}
}
