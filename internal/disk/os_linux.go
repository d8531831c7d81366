package disk

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// retry repeats a system call that fails with EINTR.
func retry(call func() error) error {
	for {
		if err := call(); !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}

// syncData uses fdatasync, which persists the file's size but skips its timestamps.
func syncData(f *os.File) error {
	return wrapPath("fdatasync", f, retry(func() error { return unix.Fdatasync(int(f.Fd())) }))
}

func allocate(f *os.File, size int64) error {
	err := retry(func() error { return unix.Fallocate(int(f.Fd()), 0, 0, size) })
	return wrapPath("fallocate", f, err)
}

// uncache is only advice. If the kernel ignores it, reads still come from the page cache.
func uncache(f *os.File) {
	_ = retry(func() error { return unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED) })
}

func wrapPath(op string, f *os.File, err error) error {
	if err == nil {
		return nil
	}
	return &os.PathError{Op: op, Path: f.Name(), Err: err}
}
