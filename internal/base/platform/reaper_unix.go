//go:build unix

package platform

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"os/exec"
	"sync"
	"syscall"
)

// reaper waits for all children of a process that runs jobs, including adopted orphans. A second waiter would take exit
// codes from the first, so the reaper passes each code to its owner.
var reaper struct {
	sync.Mutex                  // held from before a child's start until the child has an owner
	job        *Job             // the latest job, or nil
	asides     map[int]chan int // receive the exit codes for RunAside, by process ID
	started    chan struct{}    // signaled after the start of a child
}

// startReaped calls start, which starts a child and records its owner in reaper.
func startReaped(start func() error) error {
	reaper.Lock()
	defer reaper.Unlock()
	if reaper.started == nil {
		reaper.started = make(chan struct{}, 1)
		reaper.asides = map[int]chan int{}
		go reapAll()
	}
	err := start()
	select {
	case reaper.started <- struct{}{}:
	default:
	}
	return err
}

func reapAll() {
	for range reaper.started {
		for pid, state := range childEvents(-1) {
			reaper.Lock()
			if exited := reaper.asides[pid]; exited != nil && !state.Stopped() {
				delete(reaper.asides, pid)
				exited <- exitCode(state)
			} else if reaper.job != nil {
				reaper.job.handle(pid, state)
			}
			reaper.Unlock()
		}
	}
}

// childEvents yields each exit and stop of the children that wait4(2) selects, until no such child remains.
func childEvents(children int) iter.Seq2[int, syscall.WaitStatus] {
	return func(yield func(int, syscall.WaitStatus) bool) {
		for {
			var state syscall.WaitStatus
			pid, err := syscall.Wait4(children, &state, syscall.WUNTRACED, nil)
			if !errors.Is(err, syscall.EINTR) && (err != nil || !yield(pid, state)) {
				return
			}
		}
	}
}

// RunAside runs a short command in a process group of its own, also beside a Job. The group is killed when the command
// exits. If ctx ends or this process dies, Linux also finds the descendants that have left the group, as timeout does.
// As with a Job, this process can't wait for a child in any other way.
func RunAside(ctx context.Context, cmd *exec.Cmd) error {
	guard := startGuard(fmt.Sprint(markDescendants(cmd)))
	defer func() {
		if ctx.Err() == nil {
			guard.dismiss()
		} else {
			(*sentinel)(guard).stop() // as at the death of this process
		}
	}()
	cmd.SysProcAttr = ChildAttributes(syscall.SIGKILL)
	exited := make(chan int, 1)
	err := startReaped(func() error {
		err := cmd.Start()
		if err == nil {
			reaper.asides[cmd.Process.Pid] = exited
		}
		return err
	})
	if err != nil {
		return err
	}
	group := cmd.Process.Pid
	guard.cover(group)
	_ = cmd.Process.Release()
	kill := func() { _ = syscall.Kill(-group, syscall.SIGKILL) }
	defer context.AfterFunc(ctx, kill)()
	code := <-exited
	kill()
	_ = cmd.Wait() // only ends the copying of the standard streams
	if code != 0 {
		return fmt.Errorf("exit status %d", code)
	}
	return nil
}
