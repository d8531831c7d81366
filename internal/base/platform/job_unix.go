//go:build unix

package platform

import (
	"errors"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Job is a command and its descendants, in a process group of their own. A job takes over this process's job control
// and reaps all its children, so a process can run only one job, and no other child.
//
// The job gets the terminal at once if a shell started this process by itself in the foreground. In a script or a
// pipeline, other processes need the terminal too, so the job gets the terminal only when it is stopped for using it.
// Ctrl-Z suspends neither this process nor the job.
type Job struct {
	Exited   <-chan int // receives the command's exit code, or 128 plus the number of the signal that killed it
	group    int
	terminal int // file descriptor, or -1
}

// JobSignals are the signals to pass to a job, besides those that end a command gracefully.
var JobSignals = []os.Signal{syscall.SIGQUIT, syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGWINCH}

// StartJob starts cmd with this process's standard streams. On Linux, the command is killed if this process dies.
func StartJob(cmd *exec.Cmd) (*Job, error) {
	exited := make(chan int, 1)
	j := &Job{Exited: exited, terminal: -1}
	if fd, err := unix.Open("/dev/tty", unix.O_RDWR|unix.O_CLOEXEC, 0); err == nil {
		j.terminal = fd
	}
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.SysProcAttr = ChildAttributes(syscall.SIGKILL)
	if self := os.Getpid(); foreground(j.terminal) == self && foreground(syscall.Stdin) == self && foreground(syscall.Stdout) == self {
		cmd.SysProcAttr.Foreground, cmd.SysProcAttr.Ctty = true, j.terminal
	}
	adoptOrphans()
	// A child inherits ignored signals, but not handlers.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGTSTP, syscall.SIGPIPE)
	err := cmd.Start()
	signal.Ignore(syscall.SIGTTIN, syscall.SIGTTOU)
	if err != nil {
		j.Close()
		return nil, err
	}
	j.group = cmd.Process.Pid
	go j.reap(exited)
	return j, nil
}

// reap waits for the command and for adopted orphans, until this process has no child.
func (j *Job) reap(exited chan<- int) {
	for {
		var state syscall.WaitStatus
		switch pid, err := syscall.Wait4(-1, &state, syscall.WUNTRACED, nil); {
		case errors.Is(err, syscall.EINTR):
		case err != nil:
			return
		case pid != j.group:
		case state.Stopped():
			j.resume(state.StopSignal())
		case state.Signaled():
			exited <- 128 + int(state.Signal())
		default:
			exited <- state.ExitStatus()
		}
	}
}

// terminalRetry is the pause before a job in the background tries again to use the terminal.
const terminalRetry = 100 * time.Millisecond

// resume continues a job that the terminal has stopped.
func (j *Job) resume(cause syscall.Signal) {
	switch owner := foreground(j.terminal); {
	case owner == j.group: // Ctrl-Z
	case cause != syscall.SIGTTIN && cause != syscall.SIGTTOU:
		return
	case owner == syscall.Getpgrp():
		_ = unix.IoctlSetPointerInt(j.terminal, unix.TIOCSPGRP, j.group)
	default:
		time.Sleep(terminalRetry)
	}
	j.Signal(syscall.SIGCONT)
}

// foreground returns the foreground process group of the controlling terminal, or -1 if fd is another file.
func foreground(fd int) int {
	group, err := unix.IoctlGetInt(fd, unix.TIOCGPGRP)
	if err != nil {
		return -1
	}
	return group
}

// Signal sends a signal to all processes of the job.
func (j *Job) Signal(s syscall.Signal) { _ = syscall.Kill(-j.group, s) }

// Running reports whether any process of the job remains.
func (j *Job) Running() bool { return !errors.Is(syscall.Kill(-j.group, 0), syscall.ESRCH) }

// Close takes the terminal back from a job that has ended.
func (j *Job) Close() {
	if j.terminal < 0 {
		return
	}
	if foreground(j.terminal) == j.group {
		_ = unix.IoctlSetPointerInt(j.terminal, unix.TIOCSPGRP, syscall.Getpgrp())
	}
	_ = unix.Close(j.terminal)
}

// ExitInterrupted ends this process by SIGINT, unless the signal is ignored. After Ctrl-C, a shell abandons its script
// only if the current command ended that way.
func ExitInterrupted() {
	signal.Reset(syscall.SIGINT)
	_ = syscall.Kill(os.Getpid(), syscall.SIGINT)
	time.Sleep(time.Second) // another thread may receive the signal
}
