package recovery

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/replica"
	"github.com/holdfast-db/holdfast/transport"
)

// ErrRefused stops a starting member that a majority of its cluster keeps refusing.
var ErrRefused = errors.New("the other members refuse this member")

// How long a majority must refuse a member before it acts. The processes of an earlier cluster
// may be about to exit, and a member that was down while its peers moved finds strangers at
// their old addresses until the leader dials it.
const (
	refusedBriefly = 5 * time.Second
	refusedLong    = time.Minute
)

// refusals are the peers' responses to this member's last dials.
type refusals struct {
	list     []refusal
	majority bool          // a majority has refused this member
	since    time.Duration // from then on
	holding  bool          // the last HoldFoundingEvent
}

type refusal struct {
	peer raft.NodeID
	*transport.Refusal
}

func (r *refusals) of(id raft.NodeID) *transport.Refusal {
	if i := slices.IndexFunc(r.list, func(x refusal) bool { return x.peer == id }); i >= 0 {
		return r.list[i].Refusal
	}
	return nil
}

func (r *refusals) from(code transport.RefusalCode) (peers []raft.NodeID) {
	for _, x := range r.list {
		if x.Code == code {
			peers = append(peers, x.peer)
		}
	}
	return peers
}

// Dialled takes the result of a dial: a refusal, or nil if the peer accepted or didn't respond.
// The driver posts the event, if there is one.
func (m *Monitor) Dialled(self Self, peer raft.NodeID, why *transport.Refusal) replica.Event {
	r := &m.refusals
	r.list = slices.DeleteFunc(r.list, func(x refusal) bool { return x.peer == peer })
	if why == nil {
		return nil
	}
	r.list = append(r.list, refusal{peer, why})
	switch {
	case why.Code == transport.RefusedRemoved:
		m.noteRemoval(&self, peer)
		return replica.PeerRefusedEvent{Peer: peer}
	case why.Code == transport.RefusedCopy:
		return replica.PeerRefusedEvent{Peer: peer, Other: why.Reason}
	case why.Code == transport.RefusedIncarnation && !m.set.NeverRejoin:
		return replica.OtherDiskEvent{By: peer}
	}
	return nil
}

// noteRemoval keeps a starting member from voting, if a peer has committed the member's removal and this
// log lacks that entry. Removed members on older disks could otherwise elect a leader among themselves.
// The peer sends no Hello, so the report states the least that it knows: an entry beyond this log.
func (m *Monitor) noteRemoval(self *Self, peer raft.NodeID) {
	st := &self.Raft
	if _, listed := st.Config.Config.Find(st.ID); listed && !self.Serving && st.Lineage() != 0 {
		report := raft.PeerReport{ID: peer, Commit: raft.EntryID{Term: st.Term, Index: st.Last + 1}, ReadsLineage: true}
		m.reports = append(m.reports, replica.PeerReportEvent{Report: report})
	}
}

// checkRefusals stops a member that hasn't served yet, once a majority has refused it for long
// enough. A member of another history isn't stopped: its own majority may return.
func (m *Monitor) checkRefusals(self *Self, a *Actions) {
	r, config := &m.refusals, &self.Raft.Config.Config
	r.list = slices.DeleteFunc(r.list, func(x refusal) bool { _, listed := config.Find(x.peer); return !listed })
	why := r.byMajority(config)
	if self.Serving || self.Raft.Leader != 0 || why == nil {
		r.majority = false
		return
	}
	if !r.majority {
		r.majority, r.since = true, self.Now
	}
	replaced, patience := why.Code == transport.RefusedIncarnation, refusedLong
	if self.Raft.Last == 0 || replaced && self.Raft.Lineage() != 0 {
		patience = refusedBriefly
	}
	switch {
	case self.Now-r.since < patience:
	case replaced && !m.set.NeverRejoin && (m.metOwnHistory || self.Raft.Lineage() != 0 || HistoryOf(&self.Raft).newcomer()):
		r.majority = false
		a.Events = append(a.Events, replica.OtherDiskEvent{}) // the next start asks for readmission
	default:
		a.Exit = fmt.Errorf("%w: %s. %s", ErrRefused, why.Reason, m.adviseRefused(why.Code))
	}
}

// holdFounding keeps empty disks from founding a cluster next to a peer whose data the survey in
// found has missed: the peer started later, or was restored and has not served yet. A peer that
// refuses this member sends no Hello, so the peer counts as empty only if its own dial said so.
func (m *Monitor) holdFounding(self *Self, a *Actions) {
	r := &m.refusals
	mayHaveData := func(id raft.NodeID) bool {
		row, _ := self.Raft.Config.Config.Find(id)
		return !slices.ContainsFunc(m.strangers, func(c contact) bool {
			return c.hello.Durable.Index == 0 && (c.hello.From == id || overlap(c.urls(), strings.Split(row.Address, ",")))
		})
	}
	peers := slices.Concat(r.from(transport.RefusedCluster), r.from(transport.RefusedMember), r.from(transport.RefusedRemoved))
	if hold := self.Raft.Last == 0 && slices.ContainsFunc(peers, mayHaveData); hold != r.holding {
		r.holding = hold
		a.Events = append(a.Events, replica.HoldFoundingEvent{Hold: hold})
	}
}

// byMajority returns a refusal if a majority refuses for reasons that last until an operator
// changes a member's data, settings or version. It is RefusedIncarnation only if all of them are.
func (r *refusals) byMajority(config *raft.Configuration) *transport.Refusal {
	peers := slices.Concat(r.from(transport.RefusedVersion), r.from(transport.RefusedCluster), r.from(transport.RefusedIncarnation))
	if !config.Quorum(func(id raft.NodeID) bool { return slices.Contains(peers, id) }) {
		return nil
	}
	return r.of(peers[0])
}

func (m *Monitor) adviseRefused(code transport.RefusalCode) string {
	switch code {
	case transport.RefusedVersion:
		return "Install the version that the other members run"
	case transport.RefusedCluster:
		return fmt.Sprintf("If the peers' cluster was created by holdfast recover, run `holdfast recover --set-aside %s` and restart this member. "+
			"If --data-dir %s belongs to another cluster, use this member's own directory. "+
			"If this member was bootstrapped with a different --initial-cluster or --initial-cluster-token than its peers, "+
			"move the directory away and start with the peers' values. To join a running cluster, "+
			"run `etcdctl member add` and start with --initial-cluster-state=existing", m.dirs, m.cfg.Dir)
	default:
		return fmt.Sprintf("Check that every member has its own volume mounted. Start this member with its original disk; "+
			"or remove it from the cluster, move %s away, and add it as a new member: etcdctl member remove %v; etcdctl member add …", m.cfg.Dir, m.cfg.Member)
	}
}
