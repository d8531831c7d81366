package coordination

import (
	"fmt"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-db/holdfast/internal/cli"
)

const (
	leftoverGrace    = time.Second     // until the wait is reported, or a crashed leader's processes get SIGTERM
	leftoverKill     = 2 * time.Second // from SIGTERM to SIGKILL
	leftoverPollMin  = 10 * time.Millisecond
	leftoverPollMax  = 200 * time.Millisecond // a check can list all processes
	leftoverNamesMax = 5
)

// leftovers is the state of the processes that remain after the command has exited, such as a filter of its output or
// a service that is shutting down. They would overlap with the next holder, so the lock is held until they have exited.
type leftovers struct {
	terminatedAt time.Time // of SIGTERM; zero until then
	reported     bool
}

// failingOver reports whether a leader's command has ended by itself. Its remaining processes must not delay the next leader.
func (s *supervisor) failingOver() bool { return s.election && !s.stopping }

// leftoverLimit returns the time from the command's exit to SIGTERM, or 0 for no limit.
func (s *supervisor) leftoverLimit() time.Duration {
	if limit := s.killAfter.Duration; !s.failingOver() || 0 < limit && limit < leftoverGrace {
		return limit
	}
	return leftoverGrace
}

// limitLeftovers sends the signal or the message that is due.
func (s *supervisor) limitLeftovers() {
	switch waited, limit := time.Since(s.exitedAt), s.leftoverLimit(); {
	case !s.terminatedAt.IsZero():
		if time.Since(s.terminatedAt) >= leftoverKill {
			s.kill()
		}
	case limit > 0 && waited >= limit:
		s.terminatedAt = time.Now()
		s.job.Signal(syscall.SIGTERM)
		s.logf("the command has exited: stopping its remaining processes")
	case waited >= leftoverGrace && !s.reported && s.loss == nil:
		s.reported = true
		go s.reportLeftovers(limit, s.endsDaemons()) // listing processes can block
	}
}

func (s *supervisor) reportLeftovers(limit time.Duration, daemons bool) {
	how, names := "without a limit", s.job.Processes(daemons)
	if limit > 0 {
		how = fmt.Sprintf("up to %v (--kill-after)", limit)
	}
	if more := len(names) - leftoverNamesMax; more > 0 {
		names = append(names[:leftoverNamesMax], fmt.Sprintf("and %d more", more))
	}
	list := ""
	if len(names) > 0 {
		list = ": " + cli.Visible(strings.Join(names, ", "))
	}
	s.logf("the command has exited: waiting %s for its remaining processes%s", how, list)
}

func (s *supervisor) leftoversError() error {
	advice := "make the command wait for them or stop them"
	if !s.failingOver() {
		advice += ", or raise --kill-after"
	}
	return cli.ExitWith(exitLeftovers, fmt.Errorf("the command's remaining processes were stopped, so their work may be incomplete: %s", advice))
}
