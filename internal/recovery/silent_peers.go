package recovery

import (
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/replica"
	"github.com/holdfast-db/holdfast/transport"
)

// A peer that is waiting for repair sends no Hello, but its roster shows which entries its disk knows to be
// committed. The monitor therefore requests the roster of each peer from which it receives no messages.

// silentPause is the interval between two requests to a silent peer.
const silentPause = 2 * time.Second

// askSilent passes queued peer reports to the driver, and periodically requests the rosters of silent peers. It
// requests nothing on the first tick, because no peer has had time to connect.
func (m *Monitor) askSilent(self *Self, a *Actions) {
	a.Events, m.reports = append(a.Events, m.reports...), nil
	if m.silentDue == 0 {
		m.silentDue = self.Now + 1
	}
	if self.Now < m.silentDue {
		return
	}
	m.silentDue = self.Now + silentPause
	for _, peer := range self.Raft.Config.Config.Members {
		neverConnected := self.Raft.Leader == 0 && !slices.ContainsFunc(m.accepted, from(peer.ID))
		inactive := slices.ContainsFunc(self.Raft.Progress, func(p raft.Progress) bool { return p.ID == peer.ID && !p.RecentActive })
		if peer.ID != self.Raft.ID && peer.Address != "" && (neverConnected || inactive) && m.refusals.of(peer.ID) == nil {
			a.Ask = append(a.Ask, strings.Split(peer.Address, ",")...)
		}
	}
}

// PeerWaits handles the roster of a peer in Actions.Ask that responded with ErrHasData.
func (m *Monitor) PeerWaits(self Self, r Roster) {
	if r.History == nil || r.Cluster != m.cfg.Cluster {
		return
	}
	m.reverted.note(&self, r.History)
	_, report := m.compareHistory(&self, transport.Hello{Cluster: r.Cluster, From: r.History.Disk.Member}, r.History)
	m.reports = append(m.reports, replica.PeerReportEvent{Report: report})
}
