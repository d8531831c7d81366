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
	h.holdEnd = uptime() + h.holdFor.Duration
	s := supervisor{holder: h}
	s.supervise(ctx)
	h.job.Close()
	return s.result()
}

// supervisor stops a job before another holder can start. It never waits for the network or for output.
type supervisor struct {
	*holder
	leftovers
	loss    error    // why the job is being stopped
	overdue *renewal // the last renewal before SIGTERM; a later renewal doesn't postpone SIGKILL
	killed  bool     // the job got SIGKILL
}

// supervise returns once the job is empty.
func (s *supervisor) supervise(ctx context.Context) {
	for gone := ctx.Done(); ; {
		deadline := s.enforceLease()
		var check <-chan time.Time // nil until the command has exited
		if !s.exitedAt.IsZero() {
			if s.running() {
				s.limitLeftovers()
			} else if !s.relayed {
				return
			}
			check = time.After(min(leftoverPollMin+time.Since(s.exitedAt)/10, leftoverPollMax))
		}
		select {
		case <-deadline:
		case <-gone: // the next holder may be running already, so there is no grace period
			s.loss, gone = cmp.Or(s.loss, context.Cause(ctx)), nil
			s.kill()
		case received := <-s.signals:
			s.forward(received.(syscall.Signal))
		case code := <-s.job.Exited:
			s.commandExited(code)
		case <-check:
		}
	}
}

// endsDaemons reports whether processes with a session of their own belong to the job. Only a lock's job that ends by
// itself may leave such a process behind, as a deployment does when it restarts a service.
func (s *supervisor) endsDaemons() bool { return s.election || s.stopping || s.loss != nil }

func (s *supervisor) kill() {
	s.killed = true
	s.job.Signal(syscall.SIGKILL)
	s.job.SignalStrays(syscall.SIGKILL, s.endsDaemons())
}

// running reports whether any process of the job remains. Once the group is empty, running passes the signal that has
// ended the job on to the processes outside the group.
func (s *supervisor) running() bool {
	var due syscall.Signal
	if s.killed {
		due = syscall.SIGKILL
	} else if s.stopping || s.loss != nil || !s.terminatedAt.IsZero() {
		due = syscall.SIGTERM
	}
	return s.job.Running() || s.job.SignalStrays(due, s.endsDaemons())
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
	s.kill()
	return nil
}
