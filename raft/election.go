package raft

import (
	"fmt"
	"slices"
)

// ballot holds the answers to a campaign. A member is counted once.
type ballot struct {
	granted, refused []NodeID
	// timedOut, on a pre-candidate, is its undecided election of the present term, or nil.
	timedOut *ballot
}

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

// clearRefusal takes back a refusal: a voter that learns of the leader's end grants the
// pre-vote that it refused before.
func (b *ballot) clearRefusal(id NodeID) {
	b.refused = slices.DeleteFunc(b.refused, func(other NodeID) bool { return other == id })
}

// won reports whether a quorum has granted its votes.
func (b *ballot) won(c *Configuration) bool {
	return c.quorum(func(id NodeID) bool { return slices.Contains(b.granted, id) })
}

// lost reports whether so many have refused that no quorum is left to win.
func (b *ballot) lost(c *Configuration) bool {
	return !c.quorum(func(id NodeID) bool { return !slices.Contains(b.refused, id) })
}

// Campaign starts an election at once: for a single member, which has no other to
// wait for, and for tests. A leader ignores it.
func (n *Node) Campaign() {
	if n.role != Leader {
		n.campaign(ReasonAsked)
	}
}

// electionTimedOut starts a campaign, if this member may campaign. It is called after an election
// timeout without a message from a leader, or when the leader is known to be gone.
func (n *Node) electionTimedOut(why Reason) {
	if n.mayCampaign() != ReasonNone || n.awaitsDisks() {
		n.setLeader(0)
		n.succession = succession{}
		n.resetElectionTimer()
		return
	}
	n.campaign(why)
}

// mayCampaign returns why this member must not campaign; ReasonNone if it may. A
// learner must not, nor a removed member. But a member whose removal isn't committed
// yet must: its log may be the only one that can win, and the commit that removes it
// may need a leader first (thesis §4.2.2). It doesn't count itself.
//
// etcd #7280 (a campaign while a committed configuration waits to be applied)
// can't happen: a configuration is in force when appended.
func (n *Node) mayCampaign() Reason {
	switch {
	case n.fence != nil:
		return ReasonForgotten
	case !n.ownIncarnationValid():
		return ReasonWrongIncarnation
	case n.conflict != 0:
		return ReasonBelowCommit
	case n.awaitsReports():
		return ReasonStarted
	case n.peerReports.lacksCommitted(n.log.end()), n.peerReports.bootstrapHeld && n.log.last() == 0:
		return ReasonLogBehind
	}
	for k := len(n.configs.stack) - 1; k >= 0; k-- {
		c := &n.configs.stack[k]
		if m, ok := c.Config.Find(n.cfg.ID); ok && m.votes() {
			return ReasonNone
		}
		if c.At.Index <= n.log.commit {
			break // older ones are over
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
	if n.cfg.DisablePreVote && !n.slow.seen {
		n.becomeCandidate(why)
		return
	}
	n.becomePreCandidate(why)
}

// becomePreCandidate requests pre-votes for the next term. A candidate that timed out keeps the
// votes of its current term, because late votes from slow disks still count (slow_disk.go).
func (n *Node) becomePreCandidate(why Reason) {
	timedOut := n.ballot.timedOut
	if n.role == Candidate {
		timedOut = &ballot{granted: n.ballot.granted, refused: n.ballot.refused}
	}
	n.leaveRole()
	n.role, n.ballot.timedOut = PreCandidate, timedOut
	n.setLeader(0)
	n.resetElectionTimer()
	n.retryCampaignSoon()
	n.event(EventBecamePreCandidate, why, 0, 0)
	n.ballot.record(n.cfg.ID, true) // a pre-vote is not binding, so it is not persisted
	for _, m := range n.config().Members {
		if m.votes() && m.ID != n.cfg.ID {
			n.send(Message{Type: RequestPreVote, To: m.ID, Term: n.term + 1, LogEnd: n.log.end()})
		}
	}
	n.tally()
}

// becomeCandidate increments the term and votes for this member (Raft §5.2). Neither takes effect
// until it is durable: sendInTerm holds back the vote requests, and Persisted counts the member's
// own vote (countOwnVote).
func (n *Node) becomeCandidate(why Reason) {
	n.leaveRole()
	n.writer.dropUnsent()
	n.role, n.term, n.vote = Candidate, n.term+1, n.cfg.ID
	n.setLeader(0)
	n.succession = succession{}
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
	n.noteVoteDurable()
	if d := n.writer.durable; n.role == Candidate && d.Term == n.term && d.Vote == n.cfg.ID {
		n.ballot.record(n.cfg.ID, true)
		n.tally()
	}
}

// tally advances the campaign once a quorum has granted its votes, or abandons it once no quorum
// can.
func (n *Node) tally() {
	switch {
	case n.ballot.won(n.config()):
		if n.role == PreCandidate {
			n.becomeCandidate(ReasonPreVoteWon)
			return
		}
		n.becomeLeader()
	case n.ballot.lost(n.config()):
		n.noteElectionLost()
		n.becomeFollower(n.term, 0, ReasonElectionLost, 0)
		n.retryCampaignSoon()
	}
}

// onPreVoteReply counts a pre-vote. It drops a grant for any term but the next.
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
func (n *Node) becomeLeader() {
	if n.writer.durable.Term != n.term {
		panic(fmt.Sprintf("raft: became leader before term %d was durable", n.term))
	}
	n.leaveRole()
	n.role = Leader
	n.setLeader(n.cfg.ID)
	n.electionElapsed = 0
	n.leaderState = newLeaderState(n.log.last() + 1)
	n.leaderState.uncommittedBytes = n.uncommittedInMemory()
	n.syncProgress()
	n.appendOwn(EntryNoop, n.termStamp())
	n.event(EventBecameLeader, ReasonElectionWon, 0, n.leaderState.noop)
}

func (n *Node) uncommittedInMemory() int {
	from := max(n.log.commit+1, n.log.tail.first())
	if from > n.log.last() {
		return 0
	}
	return payloadBytes(n.log.tail.slice(from, n.log.last()))
}

// ShortenFirstWait makes a member that knows of no leader wait only left ticks, and
// the random part, before it campaigns. It is for a start, once the other members
// can be reached: a leader would send a heartbeat soon, so left is some heartbeats.
// It never makes a wait longer, and does nothing to a member that follows, campaigns
// or leads: other members rely on how long a voter keeps to its leader.
func (n *Node) ShortenFirstWait(left int) {
	if n.role != Follower || n.leader != 0 || n.fence != nil {
		return
	}
	n.electionElapsed = max(n.electionElapsed, n.cfg.ElectionTicks-left)
}
