//go:build unix && !linux

package platform

import "syscall"

// ChildAttributes puts a child into a process group of its own, which keeps the terminal's Ctrl-C from it. The child
// outlives a parent that is killed.
func ChildAttributes(syscall.Signal) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true}
}

// adoptOrphans leaves orphaned descendants to init, which reaps them.
func adoptOrphans() {}

func withLimitMark(_ uint64, start func()) { start() }
