package coordination

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/cli"
)

// Processes that remain after the command has exited would overlap with the next holder. They get some time to finish,
// as a filter of the command's output needs.
const (
	leftoverTerminate = time.Second
	leftoverKill      = 3 * time.Second
	leftoverPoll      = 10 * time.Millisecond
)

func startError(err error) error {
	code := exitNotExecutable
	if errors.Is(err, exec.ErrNotFound) || errors.Is(err, os.ErrNotExist) {
		code = exitNoCommand
	}
	return cli.ExitWith(code, fmt.Errorf("%w; pass a program and its arguments, or sh -c 'SCRIPT'", err))
}

// runCommand returns when all processes of the command have exited. ctx ends if the key is gone.
func (h *holder) runCommand(ctx context.Context) error {
	h.command.Env = append(os.Environ(), "ETCD_LOCK_KEY="+h.key, fmt.Sprint("ETCD_LOCK_REV=", h.token))
	signal.Notify(h.signals, append(cli.EndSignals(), platform.JobSignals...)...)
	job, err := platform.StartJob(h.command)
	if err != nil {
		return startError(err)
	}
	defer job.Close()
	s := supervisor{holder: h, job: job}
	code := s.wait(ctx)
	if s.loss != nil {
		return h.lost(s.loss)
	}
	return cli.ExitSilently(code)
}

// supervisor stops a job before another holder can start. It never waits for the network or for output.
type supervisor struct {
	*holder
	job     *platform.Job
	loss    error    // why the job is being stopped
	overdue *renewal // the last renewal before SIGTERM; a later renewal doesn't postpone SIGKILL
}

// wait returns the command's exit code once the job is empty.
func (s *supervisor) wait(ctx context.Context) (code int) {
	var check, terminate, kill <-chan time.Time // nil until the command has exited
	for gone := ctx.Done(); ; {
		deadline := s.enforceLease()
		if check != nil && !s.job.Running() {
			return code
		}
		select {
		case <-deadline:
		case <-gone: // the next holder may be running already, so there is no grace period
			s.job.Signal(syscall.SIGKILL)
			s.loss, gone = cmp.Or(s.loss, context.Cause(ctx)), nil
		case received := <-s.signals:
			s.interrupted = s.interrupted || received == os.Interrupt
			s.job.Signal(received.(syscall.Signal))
		case code = <-s.job.Exited:
			check, terminate, kill = time.Tick(leftoverPoll), time.After(leftoverTerminate), time.After(leftoverKill)
		case <-check:
		case <-terminate:
			s.job.Signal(syscall.SIGTERM)
			s.logf("the command has exited: stopping its remaining processes")
		case <-kill:
			s.job.Signal(syscall.SIGKILL)
		}
	}
}

// enforceLease sends the signal that is due, and returns a timer for the next signal, or nil.
func (s *supervisor) enforceLease() <-chan time.Time {
	if s.overdue == nil {
		last := s.lease.last.Load()
		if left := last.until(terminateAt); left > 0 {
			return time.After(left)
		}
		s.overdue, s.loss = last, cmp.Or(s.loss, errNoRenewal)
		s.job.Signal(syscall.SIGTERM)
		s.logf("the lease may expire: stopping the command")
	}
	if left := s.overdue.until(killAt); left > 0 {
		return time.After(left)
	}
	s.job.Signal(syscall.SIGKILL)
	return nil
}
