package disk

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// A test can't cut the power, and a successful sync leaves no trace. But the kernel refuses to sync a named pipe, so
// EINVAL proves that the system call was made, on that file, and that its error is returned.
func TestSyncsReachTheKernel(t *testing.T) {
	name := filepath.Join(t.TempDir(), "pipe")
	if err := unix.Mkfifo(name, 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := OS{}.Open(name) // while this writer is open, SyncDir can open the pipe without blocking
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := f.SyncData(); !errors.Is(err, unix.EINVAL) {
		t.Errorf("SyncData of a pipe returned %v, want the kernel's EINVAL", err)
	}
	if err := (OS{}).SyncDir(name); !errors.Is(err, unix.EINVAL) {
		t.Errorf("SyncDir of a pipe returned %v, want the kernel's EINVAL", err)
	}
}

// MkdirAll opens a directory only to sync the directory, and inotify reports each open.
func TestMkdirAllSyncsTheParent(t *testing.T) {
	parent := t.TempDir()
	events, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
	if err != nil {
		t.Fatal(os.NewSyscallError("inotify_init1", err))
	}
	defer unix.Close(events)
	if _, err := unix.InotifyAddWatch(events, parent, unix.IN_OPEN); err != nil {
		t.Fatal(os.NewSyscallError("inotify_add_watch", err))
	}
	if err := (OS{}).MkdirAll(filepath.Join(parent, "child")); err != nil {
		t.Fatal(err)
	}
	// An event of the parent itself has no name, so only such an event fits this buffer.
	if _, err := unix.Read(events, make([]byte, unix.SizeofInotifyEvent)); err != nil {
		t.Errorf("MkdirAll didn't open the parent to sync the new name: %v", err)
	}
}
