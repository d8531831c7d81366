package recovery

import (
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// A peer that is waiting for repair opens no Raft connections, so no handshake reports its commit position. It does
// include that position in its [Roster], so the Monitor requests the Roster of each peer that sends no messages.

// silentPause is the interval between two requests for the member list of a peer that sends this member no Raft
// messages.
const silentPause = 2 * time.Second

// askSilent periodically adds to a.Ask the URLs of the peers from which this member receives no messages. Such a peer
// may be waiting for repair, and its response then shows which entries its disk knows to be committed. No peer is
// asked on the first tick, because none has had time to connect. askSilent also moves the queued reports for Raft
// (m.reports) to a.Events.
func (m *Monitor) askSilent(self *Self, a *Actions) {
	a.Events, m.reports = append(a.Events, m.reports...), nil
	if m.silentDue == 0 {
		m.silentDue = self.Now + 1
	}
	if self.Now < m.silentDue {
		return
	}
	m.silentDue = self.Now + silentPause
	m.askAboutDisk(self, a)
	for _, peer := range self.Raft.Config.Config.Members {
		neverConnected := self.Raft.Leader == 0 && !slices.ContainsFunc(m.accepted, from(peer.ID))
		inactive := slices.ContainsFunc(self.Raft.Progress, func(p raft.Progress) bool { return p.ID == peer.ID && !p.RecentActive })
		if peer.ID != self.Raft.ID && peer.Address != "" && (neverConnected || inactive) && m.refusals.of(peer.ID) == nil {
			a.Ask = append(a.Ask, strings.Split(peer.Address, ",")...)
		}
	}
}

// PeerWaits records the history of a peer that has data but can't start. The driver calls it with the response r if a
// request to one of the URLs in Actions.Ask fails with ErrHasData. The next Tick reports the peer's commit position
// to Raft.
func (m *Monitor) PeerWaits(self Self, r Roster) {
	m.peerWaited = true
	if r.History == nil || r.Cluster != m.cfg.Cluster {
		return
	}
	_, report := m.compareHistory(&self, transport.Hello{Cluster: r.Cluster, From: r.History.Disk.Member}, r.History)
	m.reports = append(m.reports, replica.PeerReportEvent{Report: report})
}
