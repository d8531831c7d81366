package coordination

import (
	"context"
	"os"
	"syscall"
	"time"
)

// drainWait limits the wait for a service that may ignore its stop signal, or whose helpers may do so.
const drainWait = time.Minute

// serviceSupervisor watches the command of register. It withdraws the key before the service is stopped or restarted.
type serviceSupervisor struct {
	*registration
	link       *os.File      // to the command, or nil
	restarting bool          // env has announced a stop, and no start since
	refusal    error         // the refused login for which the command was stopped
	drainEnd   time.Duration // a reading of uptime, at which a wait for the command or its group ends; 0 without such a wait
}

// supervise returns when the command has exited. After a stop, it waits for the command's whole group, because a shell
// exits before its service has drained.
func (s *serviceSupervisor) supervise(ctx context.Context) {
	messages := announcements(s.link)
	for s.exitedAt.IsZero() || s.relayed || s.groupDrains() {
		select {
		case <-s.nextPoll():
			if !s.exitedAt.IsZero() && uptime() >= s.drainEnd {
				s.logf("the command's remaining processes still run after %v: exiting without them", drainWait)
				return
			}
			s.endOverdueWaits(ctx)
		case received := <-s.signals:
			if (s.isStop(received) || received == syscall.SIGQUIT) && !s.stopping {
				s.unlist(ctx)
			}
			s.forward(received.(syscall.Signal))
		case refusal := <-s.lockedOut:
			s.stopAfterLockout(ctx, refusal)
		case code := <-s.job.Exited:
			s.drainEnd = uptime() + drainWait
			s.commandExited(code)
		case <-s.job.CtrlC:
			s.unlist(ctx)
		case message := <-messages:
			s.receive(ctx, message)
		}
	}
}

func (s *serviceSupervisor) groupDrains() bool {
	return (s.terminated || s.stopping && s.doubtful == syscall.SIGQUIT) && s.job.Running()
}

// nextPoll returns a timer while a wait with a limit is in progress, and otherwise nil.
func (s *serviceSupervisor) nextPoll() <-chan time.Time {
	switch {
	case !s.exitedAt.IsZero():
		return time.After(leftoverPollMin)
	case s.quitEnd != 0 || s.drainEnd != 0:
		return time.After(resumePoll)
	}
	return nil
}

// endOverdueWaits acts on a command that has outlasted SIGQUIT, or the SIGTERM after a refused login.
func (s *serviceSupervisor) endOverdueWaits(ctx context.Context) {
	if !s.exitedAt.IsZero() {
		return
	}
	if s.quitEnd != 0 && !s.mayBeQuitting() {
		s.quitEnd = 0
		if !s.stopping && !s.restarting {
			s.logf("the command still runs %v after SIGQUIT: registering again", drainWait)
			s.listing.replace(ctx, s.offer)
		}
	}
	if s.drainEnd != 0 && uptime() >= s.drainEnd {
		s.drainEnd = 0
		s.logf("the command still runs after %v: killing the command", drainWait)
		s.job.Signal(syscall.SIGKILL)
	}
}

// stopAfterLockout stops the command, unless a stop may be in progress: another signal would abort the drain.
func (s *serviceSupervisor) stopAfterLockout(ctx context.Context, refusal error) {
	if s.stopping || s.quitEnd != 0 {
		return
	}
	s.refusal = refusal
	s.drainEnd = uptime() + drainWait
	s.logLockout()
	s.unlist(ctx)
	s.forward(syscall.SIGTERM)
}

// receive handles a message from env.
func (s *serviceSupervisor) receive(ctx context.Context, message byte) {
	if message == serviceStops {
		s.unlist(ctx)
		_, _ = s.link.Write([]byte{serviceStops}) // fails only if env has exited
	} else if s.restarting && !s.stopping && s.quitEnd == 0 {
		s.listing.replace(ctx, s.offer)
	}
	s.restarting = message == serviceStops
}
