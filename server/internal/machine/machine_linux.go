package machine

import (
	"errors"
	"fmt"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// errMlock names the privileges that --memory-mlock needs. With a finite limit, a later allocation would fail and crash
// the running member.
var errMlock = errors.New("--memory-mlock needs an unlimited RLIMIT_MEMLOCK (ulimit -l, LimitMEMLOCK=infinity) or the capability CAP_IPC_LOCK")

// LockMemory keeps all current and future memory of the process in RAM, each page from its first
// use on.
func LockMemory() error {
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_MEMLOCK, &limit); err != nil {
		return fmt.Errorf("--memory-mlock: %w", err)
	}
	// At a soft limit of 0, mlockall succeeds only for a process that no limit applies to (mlock(2)).
	// Neither the user ID nor the capability sets show that inside a user namespace.
	if limit.Max == unix.RLIM_INFINITY {
		limit.Cur = unix.RLIM_INFINITY
	} else {
		defer unix.Setrlimit(unix.RLIMIT_MEMLOCK, new(limit)) // can't fail: the hard limit is unchanged
		limit.Cur = 0
	}
	if err := unix.Setrlimit(unix.RLIMIT_MEMLOCK, &limit); err != nil {
		return fmt.Errorf("--memory-mlock: %w", err)
	}
	switch err := unix.Mlockall(unix.MCL_CURRENT | unix.MCL_FUTURE | unix.MCL_ONFAULT); {
	case errors.Is(err, unix.EPERM):
		return errMlock
	case err != nil:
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
