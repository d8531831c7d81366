package member

import (
	"fmt"
	"time"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/internal/logging"
	"github.com/holdfast-db/holdfast/transport/tcp"
)

const (
	joiningPause = 500 * time.Millisecond
	// joiningQuiet is how long a start may take without a word in the log.
	joiningQuiet = 5 * time.Second
)

// WatchStart logs what the member waits for, until it serves clients or is stopped.
func (m *Member) WatchStart(ready, stopping <-chan struct{}) {
	var lines logging.Repeats
	for pause := joiningQuiet; ; pause = joiningPause {
		select {
		case <-ready:
			return
		case <-stopping:
			return
		case <-time.After(pause):
		}
		waits, peers := describeWait(m.Status().Raft, m.Links())
		if _, due := lines.Due(waits, time.Now()); due {
			m.log.Warn(waits, "peers", peers)
		}
		for _, c := range m.Conditions() {
			if _, due := lines.Due(string(c.Code), time.Now()); due {
				m.log.Warn("this member needs an operator", "reason", c.String())
			}
		}
	}
}

// describeWait says what a member waits for that doesn't serve yet, and how it stands
// with each of the others.
func describeWait(st raft.Status, links []tcp.PeerStats) (waits string, peers []string) {
	connected, refusing := 0, 0
	for _, l := range links {
		how := l.LastError
		switch {
		case l.Connected:
			how = "connected"
			connected++
		case l.Refusal != nil:
			refusing++
		}
		peers = append(peers, fmt.Sprintf("%v: %s", l.ID, how))
	}
	switch {
	case st.Leader != 0:
		return "waiting for the log that the leader sends", peers
	case len(st.Config.Config.Members) == 0:
		return "waiting for the leader of the cluster that this member joins", peers
	case refusing > 0:
		return "waiting for a leader, but other members refuse this one", peers
	case connected == 0:
		return "waiting for the other members: none can be reached", peers
	}
	return "waiting for a leader: a majority of the members is needed", peers
}
