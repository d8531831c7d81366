package tlsfiles

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

func TestDevicesAndIdlePipesAreRefused(t *testing.T) {
	defer func(old time.Duration) { writerWait = old }(writerWait)
	writerWait = 0
	f := someFiles(t)
	l, _ := load(t, f)
	if err := os.Remove(f.CA); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Mkfifo(f.CA, 0o600); err != nil {
		t.Fatal(err)
	}
	if s := l.Current(); len(s.Failures) != 1 || !says(s.Failures[0].Err, "not a regular file") {
		t.Errorf("a file becomes a pipe: %+v", s)
	}
	for path, want := range map[string]string{"/dev/zero": "not a regular file", f.CA: "the pipe is empty"} {
		if _, err := New(Files{CA: path}, Options{}); !says(err, want) {
			t.Errorf("%s: %v, want %q", path, err, want)
		}
	}
}

func TestPipeWaitsForItsWriter(t *testing.T) {
	path, ca := filepath.Join(t.TempDir(), "ca"), fixture(t, "ca.crt")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	time.AfterFunc(100*time.Millisecond, func() { _ = os.WriteFile(path, []byte(ca), 0o600) })
	if _, err := New(Files{CA: path}, Options{}); err != nil {
		t.Error(err)
	}
}

// A shell passes --key <(COMMAND) as such a path.
func TestPipeIsReadOnce(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	key := fixture(t, "leaf.key")
	go func() {
		defer w.Close()
		fmt.Fprint(w, key)
	}()
	f := someFiles(t)
	f.Key = fmt.Sprint("/dev/fd/", r.Fd())
	l, _ := load(t, f)
	write(t, f.Cert, fixture(t, "leaf.crt")+fixture(t, "ca.crt"))
	if s := l.Current(); len(s.Failures) != 0 || len(s.Pair.Certificate) != 2 {
		t.Errorf("%+v", s)
	}
}
