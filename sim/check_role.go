package sim

import (
	"slices"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/replica"
)

// termOfLeaderHeard returns a candidate's term if the batch has a message of
// that term's leader: then the election is over and the candidate has to
// follow. Otherwise it returns 0.
func (n *Node) termOfLeaderHeard(batch []replica.Event) raft.Term {
	node := raftOf(n.rep)
	if node.Role() != raft.Candidate {
		return 0
	}
	for _, ev := range batch {
		m := replica.MessageOf(ev)
		if m == nil || m.To != n.id || m.Term != node.Term() || n.w.elected.leaders[m.Term] != m.From {
			continue
		}
		if (m.Type == raft.AppendEntries || m.Type == raft.Heartbeat) && !late(m, node, batch) && !n.heardOfCommitAfter(m.Term) {
			return m.Term
		}
	}
	return 0
}

// late reports whether a member hears of a later start of the message's sender before, or with, the
// message, which counts no more then: the leader has died since.
func late(m *raft.Message, node *raft.Node, batch []replica.Event) bool {
	marks, _, _ := node.PeerMarks()
	for _, p := range marks {
		if p.ID == m.From && p.Boot > m.Life.Boot {
			return true
		}
	}
	return slices.ContainsFunc(batch, func(ev replica.Event) bool {
		o := replica.MessageOf(ev)
		return o != nil && o.From == m.From && o.Life.Boot > m.Life.Boot
	})
}

// checkFollowsLeader is a part of V1: a candidate that gets a message of its
// term's leader becomes its follower (Raft §5.2), and doesn't go on with an
// election that is decided.
func (n *Node) checkFollowsLeader(heard raft.Term, role raft.Role, term raft.Term) {
	if heard != 0 && role == raft.Candidate && term == heard {
		n.w.fail(Stuck, "V1 a candidate that hears the leader follows it", uint8(n.id), "n%d is still a candidate in term %d, though it got a message of that term's leader", n.id, term)
	}
}

// checkLeads is R9 for leaders: once the configuration without it is committed,
// a leader that was removed or demoted leads no longer (thesis §4.2.2). And a
// voter that it makes out of a learner has nearly all that it has itself, or
// commits would have to wait for the newcomer (thesis §4.2.1).
func (n *Node) checkLeads(role raft.Role, commit raft.Index) {
	if role != raft.Leader {
		return
	}
	node := raftOf(n.rep)
	at := node.ConfigAt()
	changed, committed := at != n.configAt, n.last.commit < at.Index && at.Index <= commit
	if !changed && !committed && n.last.role == role {
		return
	}
	config := node.Status().Config.Config
	me, _ := config.Find(n.id)
	if at.Index <= commit && !me.Voter && !me.OldVoter {
		n.w.unsafe("R9 a leader is a voter", uint8(n.id), "n%d leads in term %d under the committed %v", n.id, node.Term(), config)
	}
	if changed && at.Term == node.Term() && n.last.role == role {
		n.checkPromoted(&config)
	}
}

// promotionLag: the part of the leader's log, as 1/n, that a learner may lack.
const promotionLag = 10

func (n *Node) checkPromoted(next *raft.Configuration) {
	mine := n.last.persisted // what was written in this turn may have come after the leader's decision
	for _, m := range next.Members {
		before, known := n.config0.Find(m.ID)
		if !m.Voter || !known || !before.Learner() {
			continue
		}
		o := n.w.node(m.ID)
		if has := o.shadow.last(); has < mine-mine/promotionLag && !o.forgetful() { // the leader may not have heard yet that a disk was exchanged
			n.w.unsafe("R9 only caught-up learners are promoted", uint8(n.id), "n%d becomes a voter with its log at %d, the leader's is at %d", m.ID, has, mine)
		}
	}
}
