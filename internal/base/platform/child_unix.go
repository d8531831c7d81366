//go:build unix

package platform

import (
	"os"
	"os/exec"
	"syscall"
)

// ShellCommand returns the command that runs a line in the system's shell.
func ShellCommand(line string) *exec.Cmd { return exec.Command("/bin/sh", "-c", line) }

// Adopt is called after a child has started. Only Windows has work to do then.
func Adopt(*os.Process) {}

// Terminate asks a child that was started with ChildAttributes to exit.
func Terminate(p *os.Process) error { return p.Signal(syscall.SIGTERM) }

// The signals that pause and resume a process.
const (
	SIGSTOP = syscall.SIGSTOP
	SIGCONT = syscall.SIGCONT
)

// SignalGroup signals a child that was started with ChildAttributes, and the child's children.
func SignalGroup(p *os.Process, s syscall.Signal) error { return syscall.Kill(-p.Pid, s) }
