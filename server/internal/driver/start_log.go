package driver

import (
	"time"

	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/server/internal/logging"
)

const (
	startLogInterval = 500 * time.Millisecond
	// startLogDelay is how long a start may take before WatchStart logs its first message.
	startLogDelay = 5 * time.Second
)

// WatchStart periodically announces why this member isn't serving clients yet, and logs the reason if the start takes
// longer than startLogDelay. It returns when either channel is closed.
func (m *Member) WatchStart(ready, stopping <-chan struct{}) {
	var lines logging.Repeats
	for began := time.Now(); ; {
		select {
		case <-ready:
			return
		case <-stopping:
			return
		case <-time.After(startLogInterval):
		}
		waits, peers := m.describeWait(m.Status().Raft, m.Links())
		if m.monitor.serving.Load() { // the member has caught up
			waits = "waiting for the leader to promote this member"
		}
		if unconfirmed := m.unconfirmed(); unconfirmed != "" {
			waits = "waiting for the other members to count this process: " + unconfirmed
		}
		reason.AnnounceWait(m.set.StartContext(), m.explainWait(waits))
		m.logDissent(&lines)
		if time.Since(began) < startLogDelay {
			continue
		}
		if _, due := lines.Due(waits, time.Now()); due {
			args := []any{"peers", peers}
			switch m.waitCode(m.Status().Raft, m.Links()) {
			case reason.PeersWaiting:
				args = append(args, "next", reason.StartOrRecover("DIR"))
			case reason.AwaitingFounders:
				args = append(args, "next", reason.StartFounders)
			}
			m.log.Warn(waits, args...)
		}
		for _, c := range m.recoveryConditions() {
			if _, due := lines.Due(string(c.Code), time.Now()); due && c.Code != reason.FoundersDiffer {
				m.log.Warn("this member needs operator action", "reason", c.String())
			}
		}
	}
}

// logDissent logs the settings in which the founders differ. It doesn't wait for startLogDelay, because the mistaken
// founder exits after that time.
func (m *Member) logDissent(lines *logging.Repeats) {
	for _, c := range m.recoveryConditions() {
		if c.Code != reason.FoundersDiffer {
			continue
		}
		if _, due := lines.Due(c.Text, time.Now()); due {
			m.log.Warn("the founders' settings differ", "reason", c.String(), "next", reason.AlignFounders)
		}
	}
}

// explainWait returns the first problem of the health report, such as a full disk or a missing leader, or else waits.
func (m *Member) explainWait(waits string) string {
	if c, found := reason.FirstProblem(m.Report().Conditions); found {
		return c.String()
	}
	return waits
}
