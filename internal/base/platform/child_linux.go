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

// withLimitMark gives the children of start a mark that survives "env -i": their soft limit on file locks. Descendants
// inherit that limit, /proc shows it, and Linux doesn't enforce it. A finite hard limit prevents the mark.
func withLimitMark(mark uint64, start func()) {
	var limit unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_LOCKS, &limit) == nil && unix.Setrlimit(unix.RLIMIT_LOCKS, &unix.Rlimit{Cur: mark, Max: limit.Max}) == nil {
		defer unix.Setrlimit(unix.RLIMIT_LOCKS, &limit)
	}
	start()
}
