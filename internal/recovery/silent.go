package recovery

import (
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/replica"
	"github.com/holdfast-db/holdfast/transport"
)

// A peer that waits for repair sends no Hello, but its roster shows what its disk knows to be
// committed. So the monitor asks the peers that it doesn't hear from.

// silentPause is the interval between two requests to a silent peer.
const silentPause = 2 * time.Second

// askSilent skips the first tick, before which no peer could respond.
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
		unmet := self.Raft.Leader == 0 && !slices.ContainsFunc(m.accepted, from(peer.ID))
		inactive := slices.ContainsFunc(self.Raft.Progress, func(p raft.Progress) bool { return p.ID == peer.ID && !p.RecentActive })
		if peer.ID != self.Raft.ID && peer.Address != "" && (unmet || inactive) && m.refusals.of(peer.ID) == nil {
			a.Ask = append(a.Ask, strings.Split(peer.Address, ",")...)
		}
	}
}

// PeerWaits takes the roster that a URL of Actions.Ask has sent with ErrHasData.
func (m *Monitor) PeerWaits(self Self, r Roster) {
	if r.History == nil || r.Cluster != m.cfg.Cluster {
		return
	}
	m.reverted.note(&self, r.History)
	_, report := m.meet(&self, transport.Hello{Cluster: r.Cluster, From: r.History.Disk.Member}, r.History)
	m.reports = append(m.reports, replica.PeerReportEvent{Report: report})
}
