package platform

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// ChildAttributes puts a child into a process group of its own, which keeps the terminal's Ctrl-C from it. On Linux the
// child receives the signal orphaned when its parent dies.
func ChildAttributes(orphaned syscall.Signal) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: orphaned}
}

// adoptOrphans makes this process the parent of orphaned descendants. A container's first process may never reap them.
func adoptOrphans() { _ = unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) }
