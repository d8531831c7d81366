//go:build unix && !solaris && !aix && !illumos

package disk

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// lockFile takes a flock. The lock belongs to the open file, so it is released however the process exits, and two opens
// in one process exclude each other. A read-only descriptor gets a shared lock, because NFS refuses an exclusive lock
// with EBADF (flock(2)).
func lockFile(f *os.File) (unlock func(), err error) {
	how := unix.LOCK_EX
	if flags, err := unix.FcntlInt(f.Fd(), unix.F_GETFL, 0); err == nil && flags&unix.O_ACCMODE == unix.O_RDONLY {
		how = unix.LOCK_SH
	}
	err = unix.Flock(int(f.Fd()), how|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		return nil, ErrLocked
	}
	if err != nil {
		return nil, wrapLock(f, err)
	}
	return func() { _ = unix.Flock(int(f.Fd()), unix.LOCK_UN) }, nil
}

func wrapLock(f *os.File, err error) error {
	return &os.PathError{Op: "flock", Path: f.Name(), Err: err}
}

func syncDir(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	err = f.Sync()
	return errors.Join(err, f.Close())
}
