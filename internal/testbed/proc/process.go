package proc

import (
	"os/exec"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/platform"
)

// Process is a child process that a goroutine waits for.
type Process struct {
	Cmd    *exec.Cmd
	exited chan struct{} // closed once the process has exited and has been reaped
	err    error         // the result of Cmd.Wait; valid once exited is closed
}

// Watch takes over a command that has been started. The caller must not call cmd.Wait.
func Watch(cmd *exec.Cmd) *Process {
	platform.Adopt(cmd.Process)
	p := &Process{Cmd: cmd, exited: make(chan struct{})}
	go func() {
		p.err = cmd.Wait()
		close(p.exited)
	}()
	return p
}

// Wait waits until the process exits, and returns the result of [exec.Cmd.Wait]. Several goroutines may call Wait.
func (p *Process) Wait() error {
	<-p.exited
	return p.err
}

// WaitOrKill waits until the process exits. It kills the process at the deadline, and reports whether it had to.
func (p *Process) WaitOrKill(deadline time.Time) (killed bool) {
	select {
	case <-p.exited:
		return false
	case <-time.After(time.Until(deadline)):
	}
	_ = p.Cmd.Process.Kill() // fails only if the process has just exited
	<-p.exited
	return true
}
