package durable

import (
	"errors"
	"io/fs"
	"os"
	"runtime"
	"strconv"
	"syscall"
	"testing"
)

func check(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func wantFile(t *testing.T, name, content string, mode fs.FileMode) {
	t.Helper()
	info, statErr := os.Stat(name)
	text, err := os.ReadFile(name)
	check(t, statErr, err)
	if string(text) != content || info.Mode() != mode {
		t.Errorf("%s has %q and mode %v, want %q and %v", name, text, info.Mode(), content, mode)
	}
}

func TestWriteFileKeepsLinksAndMode(t *testing.T) {
	t.Chdir(t.TempDir())
	check(t, os.WriteFile("file", []byte("old and long"), 0o600), os.Link("file", "hard"), os.Symlink("file", "soft"), os.Symlink("new", "dangling"))
	check(t, WriteFile("soft", []byte("1"), 0o666), WriteFile("dangling", []byte("2"), 0o600))
	wantFile(t, "hard", "1", 0o600)
	wantFile(t, "new", "2", 0o600)
}

func TestWriteFileToStreams(t *testing.T) {
	t.Chdir(t.TempDir())
	check(t, syscall.Mkfifo("fifo", 0o600))
	fifo, fifoErr := os.OpenFile("fifo", os.O_RDWR, 0)
	reader, writer, pipeErr := os.Pipe()
	unnamed, err := os.Create("unnamed")
	check(t, fifoErr, pipeErr, err, os.Remove("unnamed"))
	defer writer.Close()
	descriptor := func(f *os.File) string { return "/dev/fd/" + strconv.Itoa(int(f.Fd())) }
	for name, from := range map[string]*os.File{"fifo": fifo, descriptor(writer): reader, descriptor(unnamed): unnamed} {
		check(t, WriteFile(name, []byte("x"), 0o666))
		got := make([]byte, 2)
		n, err := from.Read(got)
		check(t, err, from.Close())
		if string(got[:n]) != "x" {
			t.Errorf("%s got %q", name, got[:n])
		}
	}
	check(t, WriteFile(os.DevNull, []byte("x"), 0o666))
	if err := WriteFile("/dev/full", []byte("x"), 0o666); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("a write to a full device returns %v", err)
	}
}

func TestWriteNew(t *testing.T) {
	t.Chdir(t.TempDir())
	defer syscall.Umask(syscall.Umask(0o027))
	check(t, WriteNew("file", []byte("1"), 0o666))
	if err := WriteNew("file", []byte("2"), 0o666); err == nil || err.Error() != "open file: file exists" {
		t.Errorf("a second write returns %v", err)
	}
	wantFile(t, "file", "1", 0o640)
	if entries, _ := os.ReadDir("."); len(entries) != 1 {
		t.Errorf("the directory has %v", entries)
	}
}

func TestDirectoriesWithFewPermissions(t *testing.T) {
	t.Chdir(t.TempDir())
	check(t, os.Chmod(".", 0o777))
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	check(t, syscall.Setfsuid(12345)) // subjects root to permissions, and has no effect for other users
	defer syscall.Setfsuid(os.Geteuid())
	check(t, os.Mkdir("unreadable", 0o300), os.Mkdir("unwritable", 0o700), os.WriteFile("unwritable/file", nil, 0o600), os.Chmod("unwritable", 0o500))
	defer os.Chmod("unreadable", 0o700)
	defer os.Chmod("unwritable", 0o700)
	if _, err := os.ReadDir("unreadable"); err == nil {
		t.Fatal("the permissions have no effect")
	}
	check(t, WriteFile("unwritable/file", []byte("1"), 0o600), WriteFile("unreadable/a", []byte("2"), 0o600), Rename("unreadable/a", "unreadable/b"),
		WriteNew("unreadable/c", []byte("3"), 0o600), MkdirAll("unreadable/d/e/", 0o700))
	wantFile(t, "unwritable/file", "1", 0o600)
	wantFile(t, "unreadable/b", "2", 0o600)
	wantFile(t, "unreadable/c", "3", 0o600)
}
