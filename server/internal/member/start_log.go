package member

import (
	"time"

	"github.com/holdfast-db/holdfast/server/internal/logging"
)

const (
	startLogInterval = 500 * time.Millisecond
	// startLogDelay is how long a start may take before WatchStart logs its first message.
	startLogDelay = 5 * time.Second
)

// WatchStart periodically logs why this member isn't serving clients yet, if the start takes longer than
// startLogDelay. It returns when either channel is closed.
func (m *Member) WatchStart(ready, stopping <-chan struct{}) {
	var lines logging.Repeats
	for pause := startLogDelay; ; pause = startLogInterval {
		select {
		case <-ready:
			return
		case <-stopping:
			return
		case <-time.After(pause):
		}
		waits, peers := describeWait(m.Status().Raft, m.Links())
		if unconfirmed := m.unconfirmed(); unconfirmed != "" {
			waits = "waiting for the other members to count this process: " + unconfirmed
		}
		if _, due := lines.Due(waits, time.Now()); due {
			m.log.Warn(waits, "peers", peers)
		}
		for _, c := range m.Conditions() {
			if _, due := lines.Due(string(c.Code), time.Now()); due {
				m.log.Warn("this member needs operator action", "reason", c.String())
			}
		}
	}
}
