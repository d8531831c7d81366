package raft

import (
	"fmt"
	"slices"
)

// ballot records the responses to a vote or pre-vote request. Each member is counted once.
type ballot struct {
	granted, refused []NodeID
	extBallot
}

// record adds a member's response, unless the member has already responded.
func (b *ballot) record(id NodeID, granted bool) {
	if slices.Contains(b.granted, id) || slices.Contains(b.refused, id) {
		return
	}
	if granted {
		b.granted = append(b.granted, id)
	} else {
		b.refused = append(b.refused, id)
	}
}

// clearRefusal forgets the given voter's refusal, so that the voter's next response is counted. A voter can
// change its response: after refusing a pre-vote because it had a live leader, it may grant the pre-vote once it has
// lost that leader.
func (b *ballot) clearRefusal(id NodeID) {
	b.refused = slices.DeleteFunc(b.refused, func(other NodeID) bool { return other == id })
}

// won reports whether a quorum has granted its votes.
func (b *ballot) won(c *Configuration) bool {
	return c.quorum(func(id NodeID) bool { return slices.Contains(b.granted, id) }) && !b.extNeedsMoreVotes(c)
}

// lost reports whether so many voters have refused that the others cannot form a quorum.
func (b *ballot) lost(c *Configuration) bool {
	return !c.quorum(func(id NodeID) bool { return !slices.Contains(b.refused, id) }) || b.extConcedes()
}

// Campaign starts an election without waiting for the election timeout. It is useful in
// single-member clusters and in tests. It has no effect on a leader.
func (n *Node) Campaign() {
	if n.role != Leader {
		n.campaign(ReasonAsked)
	}
}

// electionTimedOut starts a campaign, if this member may campaign. It is called after an election
// timeout without a message from a leader.
func (n *Node) electionTimedOut(why Reason) {
	if n.mayCampaign() != ReasonNone || n.extSkipsCampaign() {
		n.setLeader(0)
		n.resetElectionTimer()
		n.extCampaignSkipped()
		return
	}
	n.campaign(why)
}

// mayCampaign returns the reason why this member must not campaign, or ReasonNone if it may.
// Learners and removed members must not campaign. A voter whose removal is not yet committed must
// still campaign, because its log may be the only one that can win, and committing the removal
// requires a leader (thesis §4.2.2). Its own vote does not count in that election.
//
// The bug of etcd #7280, a campaign while a committed configuration is not yet applied, cannot
// occur here, because a configuration takes effect when it is appended.
func (n *Node) mayCampaign() Reason {
	if why := n.extVetoesCampaign(); why != ReasonNone {
		return why
	}
	for k := len(n.configs.stack) - 1; k >= 0; k-- {
		c := &n.configs.stack[k]
		if m, ok := c.Config.Find(n.cfg.ID); ok && m.votes() {
			return ReasonNone
		}
		if c.At.Index <= n.log.commit {
			break // this configuration is committed, so earlier ones no longer apply
		}
	}
	return ReasonNotVoter
}

// campaign starts an election. The pre-vote phase first checks, without incrementing the term,
// whether the member could win, so that a partitioned member does not disrupt the leader when it
// reconnects (thesis §9.6).
func (n *Node) campaign(why Reason) {
	if no := n.mayCampaign(); no != ReasonNone {
		n.event(EventCampaignRefused, no, 0, 0)
		return
	}
	if n.cfg.DisablePreVote && !n.extRequiresPreVote() {
		n.becomeCandidate(why)
		return
	}
	n.becomePreCandidate(why)
}

// becomePreCandidate starts the pre-vote phase: it asks the voters whether they would vote for this member in
// the next term.
func (n *Node) becomePreCandidate(why Reason) {
	empty := ballot{extBallot: n.extNewPreVoteBallot()}
	n.leaveRole()
	n.role, n.ballot = PreCandidate, empty
	n.setLeader(0)
	n.resetElectionTimer()
	n.extBecamePreCandidate()
	n.event(EventBecamePreCandidate, why, 0, 0)
	n.ballot.record(n.cfg.ID, true) // a pre-vote is not binding, so it is not persisted
	for _, m := range n.config().Members {
		if m.votes() && m.ID != n.cfg.ID {
			n.send(Message{Type: RequestPreVote, To: m.ID, Term: n.term + 1, LogEnd: n.log.end()})
		}
	}
	n.tally()
}

// becomeCandidate increments the term, votes for this member, and requests the other members' votes (Raft
// §5.2). The new term and vote must be durable first, so sendInTerm delays the requests until the write
// completes, and countOwnVote counts this member's own vote only then.
func (n *Node) becomeCandidate(why Reason) {
	n.leaveRole()
	n.writer.dropUnsent()
	n.role, n.term, n.vote = Candidate, n.term+1, n.cfg.ID
	n.setLeader(0)
	n.extTermChanged()
	n.resetElectionTimer()
	n.event(EventBecameCandidate, why, 0, 0)
	transfer := why == ReasonTimeoutNow
	for _, m := range n.config().Members {
		if m.votes() && m.ID != n.cfg.ID {
			n.sendInTerm(Message{Type: RequestVote, To: m.ID, LogEnd: n.log.end(), Transfer: transfer})
		}
	}
}

// countOwnVote counts the candidate's vote for itself once it is durable.
func (n *Node) countOwnVote() {
	if d := n.writer.durable; n.role == Candidate && d.Term == n.term && d.Vote == n.cfg.ID {
		n.ballot.record(n.cfg.ID, true)
		n.tally()
	}
}

// tally acts on the votes or pre-votes received so far. If a quorum has granted them, a pre-candidate becomes
// a candidate, and a candidate becomes the leader. If too many voters have refused for a quorum to be
// possible, this member becomes a follower.
func (n *Node) tally() {
	switch {
	case n.ballot.won(n.config()):
		if n.role == PreCandidate {
			n.becomeCandidate(ReasonPreVoteWon)
			return
		}
		n.becomeLeader()
	case n.ballot.lost(n.config()):
		n.becomeFollower(n.term, 0, ReasonElectionLost, 0)
	}
}

// onPreVoteReply counts a pre-vote response. A grant counts only if it is for the next term.
func (n *Node) onPreVoteReply(m *Message) {
	if !m.Reject && m.Term != n.term+1 {
		n.drop(m, ReasonStale)
		return
	}
	if !m.Reject {
		n.ballot.clearRefusal(m.From)
	}
	n.ballot.record(m.From, !m.Reject)
	n.tally()
}

// onVoteReply counts a vote of the current term.
func (n *Node) onVoteReply(m *Message) {
	n.ballot.record(m.From, !m.Reject)
	n.tally()
}

// becomeLeader takes over as leader and appends a no-op entry. The leader knows which earlier
// entries are committed only after it has committed an entry of its own term (Raft §5.4.2, §8).
// syncProgress initializes nextIndex and matchIndex, and the next Output sends the first AppendEntries.
func (n *Node) becomeLeader() {
	if n.writer.durable.Term != n.term {
		panic(fmt.Sprintf("raft: became leader before term %d was durable", n.term))
	}
	if why := n.extVetoesLeadership(); why != ReasonNone {
		n.becomeFollower(n.term, 0, why, 0)
		return
	}
	n.leaveRole()
	n.role = Leader
	n.setLeader(n.cfg.ID)
	n.electionElapsed = 0
	n.leaderState = newLeaderState(n.log.last() + 1)
	n.leaderState.uncommittedBytes = n.uncommittedInMemory()
	n.syncProgress()
	n.extBecameLeader()
	n.appendOwn(EntryNoop, n.extNoopData())
	n.event(EventBecameLeader, ReasonElectionWon, 0, n.leaderState.noop)
}

func (n *Node) uncommittedInMemory() int {
	from := max(n.log.commit+1, n.log.tail.first())
	if from > n.log.last() {
		return 0
	}
	return payloadBytes(n.log.tail.slice(from, n.log.last()))
}
