//go:build unix

package platform

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

const (
	descendantPoll  = 50 * time.Millisecond
	freezeRoundsMax = 10          // another user's process can't be frozen, and may keep forking
	signalDelayMax  = time.Second // from a signal for this process to the end of its context
)

// underLock reports whether this process descends from the command of lock or elect.
var underLock = sync.OnceValue(func() bool {
	if os.Getenv("ETCD_LOCK_KEY") != "" {
		return true
	}
	// sudo and "env -i" remove the variable.
	self, ok := parseProcess(procFile(os.Getpid(), "stat"))
	for p := self; ok; {
		p, ok = parseProcess(procFile(p.parent, "stat"))
		args, _, _ := strings.Cut(procFile(p.id, "cmdline"), "\x00--\x00")
		if p.name == self.name && (strings.Contains(args, "\x00lock\x00") || strings.Contains(args, "\x00elect\x00")) {
			return true
		}
	}
	return false
})

// enclosedRun is a command and its descendants in this process's group. The group also has the callers and the daemons
// of earlier runs, so each process of the run is signaled separately.
type enclosedRun struct {
	command int
	mark    string       // a number in the command's environment, which identifies orphans on Linux
	known   map[int]bool // the processes of the last listing, whose parents may have exited since
}

// runEnclosed is RunGroup for a command that stays in this process's group.
func runEnclosed(ctx context.Context, cmd *exec.Cmd, grace time.Duration, guard *guard) error {
	mark := fmt.Sprint(markDescendants(cmd))
	cmd.SysProcAttr = ChildAttributes(syscall.SIGKILL)
	cmd.SysProcAttr.Setpgid = false
	witness := startSentinel(syscall.Getpgrp(), awaitStopSignal)
	if err := cmd.Start(); err != nil {
		witness.stop()
		return err
	}
	run := enclosedRun{command: cmd.Process.Pid, mark: mark, known: map[int]bool{cmd.Process.Pid: true}}
	guard.cover(run.command) // the command may create a group, as timeout does
	var err error
	exited := make(chan struct{})
	go func() {
		defer close(exited)
		err = cmd.Wait()
	}()
	select {
	case <-exited:
	case <-ctx.Done():
	}
	groupSignal := syscall.Signal(exitCode(witness.stop()) - 128)
	if groupSignal > 0 { // the command can exit before this process handles the same signal
		select {
		case <-ctx.Done():
		case <-time.After(signalDelayMax):
		}
	}
	if ctx.Err() != nil {
		run.stop(grace, groupSignal == syscall.SIGTERM)
		_ = cmd.Process.Kill()
	}
	<-exited
	return err
}

// stop returns when the run's processes have exited or were killed. If this process's group already got SIGTERM, a
// second SIGTERM would interrupt the cleanup that the first has started.
func (r *enclosedRun) stop(grace time.Duration, groupTerminated bool) {
	if groupTerminated {
		_ = syscall.Kill(-r.command, syscall.SIGTERM)
	} else {
		r.signal(syscall.SIGTERM)
	}
	for deadline := time.Now().Add(grace); len(r.list()) > 0; time.Sleep(descendantPoll) {
		if time.Now().After(deadline) {
			r.signal(syscall.SIGKILL)
			return
		}
	}
}

// signal acts as a signal to a process group does. The processes are frozen first, so that no new child misses the
// signal, and no script reacts to the end of its child by running its next step.
func (r *enclosedRun) signal(s syscall.Signal) {
	frozen := map[int]bool{}
	for range freezeRoundsMax {
		before := len(frozen)
		for id := range r.list() {
			frozen[id] = true
			_ = syscall.Kill(id, syscall.SIGSTOP)
		}
		if len(frozen) == before {
			break
		}
	}
	for _, next := range []syscall.Signal{s, syscall.SIGCONT} {
		for id := range frozen {
			_ = syscall.Kill(id, next)
		}
	}
}

// list returns the run's living processes, except descendants that have moved to a group of their own.
func (r *enclosedRun) list() map[int]bool {
	table := processesFromProc()
	if table == nil {
		table = processesFromPS()
	}
	if table == nil && syscall.Kill(r.command, 0) == nil {
		return r.known
	}
	group := syscall.Getpgrp()
	table = slices.DeleteFunc(table, func(p process) bool { return p.zombie || p.group != group && p.group != r.command })
	found := map[int]bool{}
	for _, p := range table {
		if r.known[p.id] || p.group == r.command || strings.Contains(procFile(p.id, "environ"), r.mark) {
			found[p.id] = true
		}
	}
	addDescendants(found, table)
	r.known = found
	return found
}
