//go:build unix

package platform

import (
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Job is a command and its descendants, in a process group of their own. A job takes over this process's job control
// and reaps all its children, so a process can run only one job at a time, and other children only with [RunAside].
//
// The job gets the terminal at once if a shell started this process by itself in the foreground. In a script or a
// pipeline, other processes need the terminal too, so the job gets the terminal only when it is stopped for using it.
// [needsTerminalAtOnce] has the exception.
// The terminal returns to this process when the command exits. Ctrl-Z suspends neither this process nor the job.
type Job struct {
	Exited      chan int      // receives the command's exit code, or 128 plus the number of the signal that killed it
	CtrlC       chan struct{} // signaled at the first Ctrl-C that the job gets from the terminal, and that this process doesn't get
	group       int
	terminal    int         // file descriptor, or -1
	lender      int         // the process group to which the terminal returns
	sentinel    *sentinel   // runs until the command's exit, at the latest from the handover of the terminal
	lent        bool        // the job has got the terminal
	guard       *guard      // nil without a shell
	exited      bool        // the command was reaped
	interrupted bool        // SIGINT killed the sentinel after the handover
	emptied     atomic.Bool // the group has ended, so its ID can become another group's while strays remain
	strays
}

// JobSignals are the signals to pass to a job, besides those that end a command gracefully.
var JobSignals = []os.Signal{syscall.SIGQUIT, syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGWINCH}

// StopSignals are the signals at which servers stop gracefully, by their names without "SIG".
func StopSignals() map[string]syscall.Signal {
	return map[string]syscall.Signal{
		"TERM": syscall.SIGTERM, "INT": syscall.SIGINT, "QUIT": syscall.SIGQUIT, "HUP": syscall.SIGHUP,
		"USR1": syscall.SIGUSR1, "USR2": syscall.SIGUSR2, "WINCH": syscall.SIGWINCH,
	}
}

// outerGroupsVariable lists the process groups of the processes in whose jobs this process runs, as in
// "watch -- holdfast lock". Such a process can't see that a nested job is stopped, so the nested job takes the terminal.
const outerGroupsVariable = "_HOLDFAST_OUTER_GROUPS"

func isOuterGroup(group int) bool {
	return group > 0 && slices.Contains(strings.Fields(os.Getenv(outerGroupsVariable)), strconv.Itoa(group))
}

func newJob(cmd *exec.Cmd) *Job {
	j := &Job{Exited: make(chan int, 1), CtrlC: make(chan struct{}, 1), terminal: -1, lender: syscall.Getpgrp()}
	cmd.SysProcAttr = ChildAttributes(syscall.SIGKILL)
	if fd, err := openTerminal(); err == nil {
		j.terminal = fd
		cmd.Env = append(cmd.Environ(), fmt.Sprintf("%s=%d %s", outerGroupsVariable, j.lender, os.Getenv(outerGroupsVariable)))
	}
	return j
}

// StartJob starts cmd with this process's standard streams. The job is killed if this process dies.
//
// A job that is nested in another job still needs its own group, because its lock can be lost alone.
func StartJob(cmd *exec.Cmd) (*Job, error) {
	j := newJob(cmd)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	j.lent = startedAlone(j.terminal) || needsTerminalAtOnce(cmd) && terminalIsSpare(j.terminal)
	adoptOrphans()
	mark := markDescendants(cmd)
	withLimitMark(math.MaxUint64, func() { j.guard = startGuard(fmt.Sprint(mark)) }) // an outer job's guard must spare this guard
	j.strays = newStrays()
	// A child inherits ignored signals, but not handlers.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGTSTP, syscall.SIGPIPE, syscall.SIGTTIN, syscall.SIGTTOU)
	err := startReaped(func() (err error) {
		reaper.job = j
		withLimitMark(mark, func() { err = j.start(cmd, j.guard) })
		return err
	})
	signal.Ignore(syscall.SIGTTIN)
	if err != nil {
		j.Close()
		return nil, err
	}
	return j, nil
}

// needsTerminalAtOnce reports whether a command line names openssl, also below a wrapper such as "sh -c". A prompt of
// openssl catches the terminal's signal and fails, so a handover after that signal comes too late.
//
// Other commands wait for their first prompt, because the handover takes Ctrl-C and the keyboard from the callers.
func needsTerminalAtOnce(cmd *exec.Cmd) bool {
	return slices.ContainsFunc(cmd.Args, func(arg string) bool { return strings.Contains(arg, "openssl") })
}

// start starts the command. If j.lent is set, the new process takes the terminal before its exec, as in a shell.
func (j *Job) start(cmd *exec.Cmd, guard *guard) error {
	if j.lent {
		cmd.SysProcAttr.Foreground = true
		cmd.SysProcAttr.Ctty = j.terminal
	}
	err := cmd.Start()
	signal.Ignore(syscall.SIGTTOU)
	if err != nil {
		if j.lent { // a process whose exec has failed has taken the terminal too
			_ = unix.IoctlSetPointerInt(j.terminal, unix.TIOCSPGRP, j.lender)
		}
		return err
	}
	j.group = cmd.Process.Pid
	_ = cmd.Process.Release() // handle gets the exit
	guard.cover(j.group)
	if j.lent {
		j.sentinel = startSentinel(j.group, awaitCtrlC)
	}
	return nil
}

// handle reacts to the exit or the stop of a child.
func (j *Job) handle(pid int, state syscall.WaitStatus) {
	switch {
	case state.Stopped():
		if group, _ := syscall.Getpgid(pid); pid == j.group || group == j.group {
			j.resume(state.StopSignal())
		}
	case pid == j.group && !j.exited:
		j.exited = true
		j.reclaimTerminal()
		if j.sentinel != nil {
			j.sentinelExited(j.sentinel.stop())
		}
		j.Exited <- exitCode(state)
	case j.sentinel != nil && pid == j.sentinel.pid:
		j.sentinelExited(state)
	}
}

func (j *Job) sentinelExited(state syscall.WaitStatus) {
	j.sentinel.input.Close()
	j.sentinel = nil
	if !j.interrupted && j.lent && exitCode(state) == 128+int(syscall.SIGINT) {
		j.interrupted = true
		j.CtrlC <- struct{}{}
	}
}

// Interrupted reports whether the job got SIGINT after it was given the terminal, which then sends Ctrl-C to the job
// alone. Call it after a receive from Exited.
func (j *Job) Interrupted() bool { return j.interrupted }

func exitCode(state syscall.WaitStatus) int {
	if state.Signaled() {
		return 128 + int(state.Signal())
	}
	return state.ExitStatus()
}

// terminalRetry is the pause before a job in the background tries again to use the terminal.
const terminalRetry = 100 * time.Millisecond

// resume continues a job that the terminal has stopped.
func (j *Job) resume(cause syscall.Signal) {
	switch owner := foreground(j.terminal); {
	case owner == j.group: // Ctrl-Z
	case cause != syscall.SIGTTIN && cause != syscall.SIGTTOU:
		return
	case owner == syscall.Getpgrp(), isOuterGroup(owner):
		j.lender = owner
		j.lent = true
		if j.sentinel == nil && !j.exited { // a later sentinel would keep the group from becoming empty
			j.sentinel = startSentinel(j.group, awaitCtrlC)
		}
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

// Signal sends a signal to the job's group.
func (j *Job) Signal(s syscall.Signal) {
	if !j.emptied.Load() {
		_ = syscall.Kill(-j.group, s)
	}
}

// Reload sends SIGHUP, SIGUSR1 or SIGUSR2 to the command alone, because a server handles those signals, but its workers
// would die. It returns false, and sends nothing, for any other signal, and for the SIGHUP of a terminal that has hung up.
func (j *Job) Reload(s syscall.Signal) bool {
	hungUp := j.terminal >= 0 && foreground(j.terminal) < 0
	reload := s == syscall.SIGHUP && !hungUp || s == syscall.SIGUSR1 || s == syscall.SIGUSR2
	return reload && syscall.Kill(j.group, s) == nil
}

// Running reports whether any process of the job's group remains.
func (j *Job) Running() bool {
	if !j.emptied.Load() && errors.Is(syscall.Kill(-j.group, 0), syscall.ESRCH) {
		j.emptied.Store(true)
		j.guard.cover(0)
	}
	return !j.emptied.Load()
}

// Processes returns the name and ID of each process of the job, as in "gzip (812)". It returns nil on a system without
// Linux's /proc, and can block.
func (j *Job) Processes(daemons bool) (found []string) {
	for _, p := range j.processes(daemons) {
		found = append(found, fmt.Sprintf("%s (%d)", p.name, p.id))
	}
	return found
}

// CallersHaveTerminal reports whether Ctrl-C reaches this process's group.
func (j *Job) CallersHaveTerminal() bool { return foreground(j.terminal) == syscall.Getpgrp() }

func (j *Job) reclaimTerminal() {
	if foreground(j.terminal) == j.group {
		_ = unix.IoctlSetPointerInt(j.terminal, unix.TIOCSPGRP, j.lender)
	}
}

// Close takes the terminal back from a job that has ended.
func (j *Job) Close() {
	j.guard.dismiss()
	if j.terminal >= 0 {
		j.reclaimTerminal()
		_ = unix.Close(j.terminal)
	}
}

// InterruptCallers sends SIGINT to this process's group, including this process. That group, which contains the
// calling script, would have received Ctrl-C if it had kept the terminal. So would an outer group that has lent it.
func InterruptCallers() {
	_ = syscall.Kill(0, syscall.SIGINT)
	if fd, err := openTerminal(); err == nil {
		defer unix.Close(fd)
		if owner := foreground(fd); owner == 1 && isOuterGroup(owner) {
			_ = syscall.Kill(1, syscall.SIGINT) // a container's first process; -1 would mean all processes
		} else if isOuterGroup(owner) {
			_ = syscall.Kill(-owner, syscall.SIGINT)
		}
	}
}

// Interruptible is false if this process started with SIGINT ignored, as a script's background process does.
var Interruptible = !signal.Ignored(syscall.SIGINT)

// ExitInterrupted ends this process by SIGINT, if it is Interruptible. After Ctrl-C, a shell abandons its script
// only if the current command ended that way.
func ExitInterrupted() {
	signal.Reset(syscall.SIGINT)
	_ = syscall.Kill(os.Getpid(), syscall.SIGINT)
	time.Sleep(time.Second) // another thread may receive the signal
}
