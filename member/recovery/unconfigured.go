package recovery

import (
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// A leader records a member's disk on first contact, which can precede the member's publication of its client URLs. If the
// disk is lost in between, the member joins as a new member on its next disk, and the peers refuse that disk. The member
// then never receives a configuration, so checkRefusals has no majority to count. A single peer's word doesn't suffice,
// because a lagging peer also refuses the disk that the cluster has just readmitted. The member therefore asks for a roster
// that a quorum has confirmed.
//
// A wiped founder needs that roster too. Its configuration is only its list of founders, and the other founders may have
// been replaced since. The member then dials no peer that could refuse it.

func unconfigured(st *raft.Status) bool { return len(st.Config.Config.Members) == 0 }

// awaitsConfiguration reports whether a member has received no configuration from a leader.
func awaitsConfiguration(st *raft.Status) bool { return unconfigured(st) || unfounded(st) }

// listsOtherDisk reports whether h records another disk for the member whose status is st. h may be nil.
func (h *History) listsOtherDisk(st *raft.Status) bool {
	return h != nil && slices.ContainsFunc(h.Bound, func(d Disk) bool { return d.Member == st.ID && d.Incarnation != st.Incarnation })
}

// askAboutDisk adds to a.Ask the URLs of each peer that expects another disk, if this member awaits a configuration and
// has no leader. Such a member may not dial that peer, and then gets no refusal, so the evidence is the peer's own handshake.
// Once the port has closed, earlier handshakes don't count. A trusted peer that refuses this member soon dials again.
func (m *Monitor) askAboutDisk(self *Self, a *Actions) {
	st := &self.Raft
	if !awaitsConfiguration(st) || st.Leader != 0 {
		return
	}
	for _, c := range m.accepted {
		if c.history.listsOtherDisk(st) && (c.admitted || !self.Closed) {
			a.Ask = append(a.Ask, c.urls()...)
		}
	}
}

// checkRecordedDisk makes a member that awaits a configuration rejoin if the confirmed roster r records another disk for
// the member. With --rejoin=never, checkRecordedDisk returns the error with which the member must exit.
func (m *Monitor) checkRecordedDisk(st *raft.Status, r *Roster) error {
	if r.Cluster != m.cfg.Cluster || !r.History.listsOtherDisk(st) {
		return nil
	}
	if m.set.NeverRejoin {
		return fmt.Errorf("%w: member %v is registered with a different disk. %s", ErrRefused, st.ID, m.adviseRefused(transport.RefusedIncarnation))
	}
	m.reports = append(m.reports, replica.OtherDiskEvent{})
	return nil
}
