package durable

import (
	"os"

	"golang.org/x/sys/unix"
)

// syncFileSystem syncs the whole file system that contains name. It does nothing if this user can't open name.
func syncFileSystem(name string) error {
	f, err := os.Open(name)
	if err != nil {
		return nil
	}
	defer f.Close()
	if err := unix.Syncfs(int(f.Fd())); err != nil && err != unix.EPERM { // EPERM comes from a filter of system calls
		return &os.PathError{Op: "syncfs", Path: name, Err: err}
	}
	return nil
}
