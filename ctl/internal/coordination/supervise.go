package coordination

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/holdfast-db/holdfast/internal/cli"
)

// runCommand returns when all processes of the command have exited. ctx ends if the key is gone.
func (h *holder) runCommand(ctx context.Context) error {
	h.command.Env = append(os.Environ(), "ETCD_LOCK_KEY="+h.place.key, fmt.Sprint("ETCD_LOCK_REV=", h.token))
	if err := h.startJob(); err != nil {
		return err
	}
	began := uptime()
	s := supervisor{holder: h}
	s.supervise(ctx)
	h.job.Close()
	if ctx.Err() == nil {
		if err := h.keepFor(h.holdFor.Duration - (uptime() - began)); err != nil {
			h.keepLease = true
			h.logf("can't keep the lock for --hold-for, so the job may run again elsewhere: %v", err)
		}
	}
	return s.result()
}

// supervisor stops a job before another holder can start. It never waits for the network or for output.
type supervisor struct {
	*holder
	leftovers
	loss    error    // why the job is being stopped
	overdue *renewal // the last renewal before SIGTERM; a later renewal doesn't postpone SIGKILL
}

// supervise returns once the job is empty.
func (s *supervisor) supervise(ctx context.Context) {
	var check <-chan time.Time // nil until the command has exited
	for gone := ctx.Done(); ; {
		deadline := s.enforceLease()
		if check != nil && s.job.Running() {
			s.limitLeftovers()
		} else if check != nil && !s.relayed {
			return
		}
		select {
		case <-deadline:
		case <-gone: // the next holder may be running already, so there is no grace period
			s.job.Signal(syscall.SIGKILL)
			s.loss, gone = cmp.Or(s.loss, context.Cause(ctx)), nil
		case received := <-s.signals:
			s.forward(received.(syscall.Signal))
		case code := <-s.job.Exited:
			s.commandExited(code)
			check = time.Tick(leftoverPoll)
		case <-check:
		}
	}
}

// result returns the outcome of a job that is empty.
func (s *supervisor) result() error {
	switch {
	case s.loss != nil:
		return s.lost(s.loss)
	case s.code == 0 && !s.terminatedAt.IsZero():
		return s.leftoversError()
	}
	return cli.ExitSilently(s.code)
}

// enforceLease sends the signal that is due, and returns a timer for the next check, or nil.
func (s *supervisor) enforceLease() <-chan time.Time {
	if s.overdue == nil {
		last := s.lease.last.Load()
		if left := last.until(terminateAt); left > 0 {
			return recheck(left)
		}
		s.overdue, s.loss = last, cmp.Or(s.loss, s.whyNoRenewal())
		s.job.Signal(syscall.SIGTERM)
		s.logf("the lease may expire: stopping the command")
	}
	if left := s.overdue.until(killAt); left > 0 {
		return recheck(left)
	}
	s.job.Signal(syscall.SIGKILL)
	return nil
}
