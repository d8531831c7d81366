//go:build unix

package platform

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"
)

const groupPoll = 10 * time.Millisecond

// RunGroup runs cmd in a process group of its own, and returns when cmd exits; other processes of the group continue.
// If ctx ends first, the whole group gets SIGTERM, and SIGKILL after grace.
//
// The group normally gets the terminal only when it is stopped for using the terminal. Until then, Ctrl-C
// reaches this process, so the command gets SIGTERM and not SIGINT. After the handover, Ctrl-C reaches the group alone;
// RunGroup then stops the rest of the group once cmd has exited, and returns interrupted.
//
// Under lock or elect, cmd stays in this process's group instead, so that no descendant outlives the lock. The signals
// then go to cmd and its descendants.
func RunGroup(ctx context.Context, cmd *exec.Cmd, grace time.Duration) (interrupted bool, err error) {
	guard := startGuard("")
	defer guard.dismiss()
	if underLock() {
		return false, runEnclosed(ctx, cmd, grace, guard)
	}
	j := newJob(cmd)
	defer j.Close()
	hasShell := guard != nil // without a shell, no sentinel would reveal Ctrl-C
	j.lent = hasShell && needsTerminalAtOnce(cmd) && terminalIsSpare(j.terminal)
	signal.Notify(make(chan os.Signal, 1), syscall.SIGTTOU) // a child inherits ignored signals, but not handlers
	if err := j.start(cmd, guard); err != nil {
		return false, err
	}
	children := j.group
	if j.terminal >= 0 {
		children = -j.group
	}
	onDemand := j.terminal >= 0 && !j.lent
	if onDemand {
		j.observeStops()
	}
	reaped := make(chan struct{})
	go func() {
		defer close(reaped)
		for pid, state := range childEvents(children) {
			j.handle(pid, state)
			if j.exited {
				return
			}
		}
	}()
	if onDemand {
		j.repeatContinue(ctx, reaped)
	}
	select {
	case <-reaped:
	case <-ctx.Done():
	}
	if ctx.Err() != nil || j.interrupted {
		j.stop(reaped, grace)
	}
	_ = cmd.Wait() // only ends the copying of the standard streams
	if code := <-j.Exited; code != 0 {
		err = fmt.Errorf("exit status %d", code)
	}
	return j.interrupted, err
}

// observeStops adds the sentinel to the group. A prompt stops the sentinel even if the command ignores the terminal's
// signal, as "timeout --foreground" does while its child prompts.
func (j *Job) observeStops() {
	j.Signal(syscall.SIGSTOP) // a prompt must not stop the sentinel before its exec, for which this process waits
	j.sentinel = startSentinel(j.group, awaitCtrlC)
	j.Signal(syscall.SIGCONT) // an earlier prompt tries again
}

// repeatContinue repeats the SIGCONT of observeStops for new processes, unless the command or ctx ends first. On Linux, a
// fork that is in progress during both signals passes only SIGSTOP to the new process.
func (j *Job) repeatContinue(ctx context.Context, reaped <-chan struct{}) {
	for _, pause := range []time.Duration{20 * time.Millisecond, 200 * time.Millisecond, 2 * time.Second} {
		select {
		case <-reaped:
			return
		case <-ctx.Done():
			return
		case <-time.After(pause):
			j.continueForks()
		}
	}
}

// continueForks sends SIGCONT to the group's processes that haven't called exec. It does nothing while the command itself
// is stopped, because only a user's signal can have that effect after observeStops.
func (j *Job) continueForks() {
	if command, _ := parseProcess(procFile(j.group, "stat")); command.stopped {
		return
	}
	for _, p := range processesFromProc() {
		if p.group == j.group && p.beforeExec {
			_ = syscall.Kill(p.id, syscall.SIGCONT)
		}
	}
}

// stop returns when the command is reaped, and the group is empty or was killed.
func (j *Job) stop(reaped <-chan struct{}, grace time.Duration) {
	adoptOrphans()
	j.Signal(syscall.SIGTERM)
	j.Signal(syscall.SIGCONT)
	deadline := time.Now().Add(grace)
	select {
	case <-reaped:
	case <-time.After(grace):
	}
	for j.Running() && time.Now().Before(deadline) {
		if pid, _ := syscall.Wait4(-j.group, nil, syscall.WNOHANG, nil); pid <= 0 {
			time.Sleep(groupPoll)
		}
	}
	j.Signal(syscall.SIGKILL)
	<-reaped
}
