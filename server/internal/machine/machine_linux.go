package machine

import (
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// errMlock names what --memory-mlock needs. With a limit, new mappings would
// fail later and crash the running member; it is better not to start.
var errMlock = errors.New("--memory-mlock needs an unlimited RLIMIT_MEMLOCK (ulimit -l, LimitMEMLOCK=infinity) or root")

// LockMemory keeps all current and future memory of the process in RAM, each
// page from its first use on.
func LockMemory() error {
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_MEMLOCK, &limit); err != nil {
		return fmt.Errorf("--memory-mlock: %w", err)
	}
	if limit.Cur != unix.RLIM_INFINITY && os.Geteuid() != 0 {
		return errMlock
	}
	if err := unix.Mlockall(unix.MCL_CURRENT | unix.MCL_FUTURE | unix.MCL_ONFAULT); err != nil {
		return fmt.Errorf("--memory-mlock: mlockall: %w", err)
	}
	return nil
}

// ReusePort lets several processes listen on the same port; the kernel
// distributes connections among them. It is a net.ListenConfig.Control.
func ReusePort(_, _ string, conn syscall.RawConn) error {
	var failed error
	err := conn.Control(func(fd uintptr) {
		failed = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_REUSEPORT, 1)
	})
	return errors.Join(err, failed)
}

// UnchangedSince reports whether a file's inode change time is before t. Unlike the modification
// time, the change time also advances when the file is moved, copied or unpacked.
func UnchangedSince(name string, t time.Time) bool {
	var st unix.Stat_t
	return unix.Lstat(name, &st) == nil && time.Unix(st.Ctim.Unix()).Before(t)
}
