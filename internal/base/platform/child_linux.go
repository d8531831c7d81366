package platform

import "syscall"

// ChildAttributes puts a child into a process group of its own, which keeps the terminal's Ctrl-C from it. On Linux the
// child receives the signal orphaned when its parent dies.
func ChildAttributes(orphaned syscall.Signal) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: orphaned}
}
