package recovery

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// ErrRefused stops a starting member that a majority of its cluster keeps refusing.
var ErrRefused = errors.New("the other members refuse this member")

// These timeouts are how long a majority must keep refusing this member's connections before this member exits or
// rejoins. The wait is needed because a refusal can be temporary. The refusing processes may belong to an earlier
// cluster and be about to exit. Or the peers may have moved while this member was down, so that it reaches unrelated
// processes at the old addresses until the leader connects to it.
const (
	refusalTimeoutShort = 5 * time.Second
	refusalTimeoutLong  = time.Minute
)

// refusals tracks the peers that refused this member's most recent attempt to connect to them.
type refusals struct {
	list     []refusal
	majority bool          // a majority currently refuses this member
	since    time.Duration // when the majority began to refuse this member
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

// Dialled records the result of an attempt to connect to peer. The refusal is nil if the peer accepted the connection
// or didn't respond. If the returned event is not nil, the driver must deliver it to the replica.
func (m *Monitor) Dialled(self Self, peer raft.NodeID, why *transport.Refusal) replica.Event {
	r := &m.refusals
	r.list = slices.DeleteFunc(r.list, func(x refusal) bool { return x.peer == peer })
	if why == nil {
		return nil
	}
	r.list = append(r.list, refusal{peer, why})
	m.noteExclusion(&self, peer, why.Code)
	switch {
	case why.Code == transport.RefusedRemoved:
		return replica.PeerRefusedEvent{Peer: peer}
	case why.Code == transport.RefusedCopy:
		return replica.PeerRefusedEvent{Peer: peer, Other: why.Reason}
	case why.Code == transport.RefusedIncarnation && !m.set.NeverRejoin:
		return replica.OtherDiskEvent{By: peer}
	case why.Code == transport.RefusedConflict:
		// The peer may be unable to dial this member, so its refusal can be the only evidence of the conflict.
		return self.conflictAlarm(peer)
	}
	return nil
}

// noteExclusion handles a refusal that shows that the peer has committed this member's removal, or the replacement of
// its disk. If this member is still starting and its log lacks that change, noteExclusion keeps it out of elections.
// This prevents members on outdated disks from electing a leader among themselves.
func (m *Monitor) noteExclusion(self *Self, peer raft.NodeID, code transport.RefusalCode) {
	st := &self.Raft
	own, listed := st.Config.Config.Find(st.ID)
	removed := code == transport.RefusedRemoved && listed
	// A member whose own configuration doesn't list its current disk may be catching up on a new disk that the peer
	// doesn't know yet. For such a member, RefusedIncarnation doesn't prove that the disk was replaced.
	replaced := code == transport.RefusedIncarnation && own.Incarnation == st.Incarnation
	if (removed || replaced) && !self.Serving {
		report := raft.PeerReport{ID: peer, Excludes: true}
		m.reports = append(m.reports, replica.PeerReportEvent{Report: report})
	}
}

// checkRefusals stops this member once a majority has refused its connections for longer than a timeout. It applies
// only to a member that has no leader and has not served clients yet. If the peers have recorded a different disk for
// the member and automatic rejoin is allowed, the member restarts and rejoins. In all other cases it exits with
// ErrRefused. Refusals due to a different history don't count, because peers with this member's history may return.
//
// One peer counts as a refusing majority if it has committed a configuration that replaces this member's disk,
// because a majority agreed to that configuration. A member on an old copy of a disk needs this rule: the voters that
// the copy lists may have been replaced since, leaving too few of them to refuse.
func (m *Monitor) checkRefusals(self *Self, a *Actions) {
	r, config := &m.refusals, &self.Raft.Config.Config
	r.list = slices.DeleteFunc(r.list, func(x refusal) bool { _, listed := config.Find(x.peer); return !listed })
	why := r.byMajority(config)
	wrongDisk := why != nil && why.Code == transport.RefusedIncarnation
	if !wrongDisk && slices.ContainsFunc(m.accepted, func(c contact) bool { return c.replacedDiskOf(&self.Raft) }) {
		why = &transport.Refusal{Code: transport.RefusedIncarnation, Reason: "the cluster has since registered a different disk for this member"}
	}
	if self.Serving || self.Raft.Leader != 0 || why == nil {
		r.majority = false
		return
	}
	if !r.majority {
		r.majority, r.since = true, self.Now
	}
	replaced, timeout := why.Code == transport.RefusedIncarnation, refusalTimeoutLong
	if self.Raft.Last == 0 || replaced {
		timeout = refusalTimeoutShort
	}
	switch dissent := m.describeDissent(&self.Raft); {
	case self.Now-r.since < timeout:
	case why.Code == transport.RefusedCluster && dissent != "":
		a.Exit = fmt.Errorf("%w: %s. Next, %s", ErrRefused, dissent, reason.AlignFounders)
	case replaced && !m.set.NeverRejoin:
		r.majority = false
		// This event makes the replica exit. The next start asks the cluster to readmit this member.
		a.Events = append(a.Events, replica.OtherDiskEvent{})
	default:
		a.Exit = fmt.Errorf("%w: %s. %s", ErrRefused, why.Reason, m.adviseRefused(why.Code))
	}
}

// replacedDiskOf reports whether the peer c has committed a configuration that replaces this member's disk. The
// result is false unless this member's configuration, st.Config, lists its current disk and is older than the peer's.
// Without these conditions, a member that is catching up on a new disk would appear replaced whenever a peer still
// lists its previous disk.
func (c *contact) replacedDiskOf(st *raft.Status) bool {
	own, _ := st.Config.Config.Find(st.ID)
	if c.history == nil || !c.history.Established || c.history.Lineage != st.Config.Config.Lineage.ID || own.Incarnation != st.Incarnation {
		return false
	}
	newer, committed := c.hello.Config > st.Config.At.Index, c.hello.Config <= c.history.Commit.Index
	return newer && committed && c.history.listsOtherDisk(st)
}

// byMajority returns one of the peers' refusals if a majority refuses this member for a reason that only an operator
// or a rejoin can resolve: a wrong version, cluster ID or disk. Otherwise it returns nil. The result has the code
// RefusedIncarnation (wrong disk) exactly if the refusals with that code are a majority by themselves, so that one peer
// of another cluster doesn't prevent a rejoin.
func (r *refusals) byMajority(config *raft.Configuration) *transport.Refusal {
	wrongDisk := r.from(transport.RefusedIncarnation)
	all := slices.Concat(r.from(transport.RefusedVersion), r.from(transport.RefusedCluster), wrongDisk)
	for _, peers := range [][]raft.NodeID{wrongDisk, all} {
		if len(peers) > 0 && config.Quorum(func(id raft.NodeID) bool { return slices.Contains(peers, id) }) {
			return r.of(peers[0])
		}
	}
	return nil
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
			"run `holdfast member add` and start with --initial-cluster-state=existing", m.dirs, m.cfg.Dir)
	default:
		return fmt.Sprintf("Check that every member has its own volume mounted. Start this member with its original disk; "+
			"or remove it from the cluster, move %s away, and add it as a new member: holdfast member remove %v; holdfast member add …", m.cfg.Dir, m.cfg.Member)
	}
}
