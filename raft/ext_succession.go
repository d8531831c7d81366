package raft

import "cmp"

// succession is the state of the fast election that follows the exit of the leader's process (see
// Node.PeerClosed). It is an extension to Raft. It is cleared when the leader or the term changes.
type succession struct {
	// closedLeader is the leader whose process has exited. Messages that it sent before exiting may
	// still arrive, and must not reset the election timer. The field is cleared when this member
	// starts its second campaign.
	closedLeader NodeID
	campaigned   bool // this member has started its first campaign since the exit
	// deferred is the latest vote or pre-vote request for the next term that this member refused because it had
	// a live leader. The candidate may have noticed the leader's exit first, so PeerClosed reconsiders the
	// request. Resetting the election timer, as a heartbeat does, discards the request. Type is MessageNone if
	// there is none.
	deferred Message
}

// PeerClosed reports that a member's process appears to have exited, which package transport/tcp
// can detect. If that member was the leader, this member campaigns without waiting for the election
// timeout. A false report does not affect safety, which depends on quorums and not on timeouts.
//
// The voters campaign in the order of their priorities (Config.Priority) and then of their IDs, the first
// immediately and the others Config.PeerClosedTicks apart, so that the first usually wins unopposed. Early
// campaigns are disabled if PeerClosedTicks is 0.
func (n *Node) PeerClosed(id NodeID) {
	if n.role == Leader {
		n.PeerUnreachable(id)
		return
	}
	if id == 0 || id != n.leader || n.cfg.PeerClosedTicks == 0 {
		return
	}
	n.event(EventPeerClosed, ReasonNone, id, 0)
	n.beginSuccession()
}

// beginSuccession gives up on the leader, which has exited or is suspected (ext_suspicion.go). It reconsiders a deferred
// request, and schedules this member's campaign.
func (n *Node) beginSuccession() {
	id := n.leader
	early := n.failover.succession.deferred
	n.setLeader(0)
	turn := n.rank(n.cfg.ID, id)
	switch early.Type {
	case RequestVote:
		n.becomeFollower(early.Term, 0, ReasonHigherTerm, early.From)
		n.onRequestVote(&early)
		if n.vote != 0 {
			return
		}
	case RequestPreVote:
		if n.judgePreVote(&early) == ReasonNone {
			turn++ // let the candidate that gets this pre-vote go first
		}
		n.onRequestPreVote(&early)
	}
	if n.cfg.DisablePreVote { // without PreVote, an immediate campaign could depose a live leader
		n.campaignWithin(turn * n.cfg.PeerClosedTicks)
		return
	}
	n.failover.succession.closedLeader = id
	n.awaitTurn(turn)
}

// PeerConnected tells the Node that the given peer's process is reachable. This cancels an earlier
// [Node.PeerClosed] report about that peer, so that if the peer is still the leader, its next message is
// accepted normally.
func (n *Node) PeerConnected(id NodeID) {
	if id == n.failover.succession.closedLeader {
		n.failover.succession = succession{}
	}
}

// rank returns the given member's position, from 0, in the order of campaigns after the leader's process has
// exited. Equal voters (see compareSuccessors) campaign in ID order. The order skips `closed`, the leader that exited.
//
// A member whose removal is not yet committed may still campaign, although it is no longer listed as a voter.
// Its rank is one higher than it would be as a voter.
func (n *Node) rank(id, closed NodeID) int {
	rank := 1
	for _, m := range n.config().Members {
		switch {
		case !m.votes() || m.ID == closed:
		case m.ID == id:
			rank--
		case cmp.Or(n.compareSuccessors(m.ID, id), cmp.Compare(m.ID, id)) < 0:
			rank++
		}
	}
	return rank
}

// awaitTurn schedules this member's campaign after the leader's exit. The argument is the number of
// voters that should get to campaign first; if there are none, this member campaigns immediately.
//
// After a suspicion, a turn lasts a heartbeat interval. The voters' suspicions begin at different ticks, and between
// distant voters a shorter turn would end before the preceding voter's request has arrived, which splits the vote.
func (n *Node) awaitTurn(others int) {
	why := ReasonPeerClosed
	turnTicks := n.cfg.PeerClosedTicks
	if n.failover.suspicion.suspect == n.failover.succession.closedLeader {
		why = ReasonElectionTimeout
		turnTicks = max(turnTicks, n.cfg.HeartbeatTicks)
	}
	if others <= 0 {
		n.electionTimedOut(why)
		return
	}
	n.campaignWithin(others * turnTicks)
}

// campaignWithin shortens the election timeout so that it expires after the given number of ticks
// plus a random delay. It never extends the timeout.
func (n *Node) campaignWithin(ticks int) {
	wait := 1 + ticks + n.cfg.Rand.IntN(n.cfg.PeerClosedTicks)
	n.electionTimeout = min(n.electionTimeout, n.electionElapsed+wait)
}

// retryCampaignSoon shortens the election timeout during this member's first campaign after the leader's
// process has exited. That campaign may fail because the other voters have not noticed the exit yet, or
// because requests are lost. Later campaigns use the normal timeout. retryCampaignSoon is called when a
// pre-vote starts and when a campaign is lost.
func (n *Node) retryCampaignSoon() {
	s := &n.failover.succession
	switch {
	case s.closedLeader == 0:
	case n.role == PreCandidate && s.campaigned:
		if s.closedLeader == n.failover.suspicion.suspect {
			n.electionTimeout -= n.patience() // other voters may wait for the election timeout, which began with the silence
		}
		s.closedLeader = 0
	default:
		s.campaigned = true
		n.campaignWithin(0)
	}
}

// deferRequest saves a vote or pre-vote request that was refused because this member has a live
// leader. PeerClosed reconsiders the request if that leader turns out to have exited.
func (n *Node) deferRequest(m *Message, why Reason) {
	if why == ReasonLeaseHeld && n.role == Follower && m.Term == n.term+1 {
		n.failover.succession.deferred = Message{Type: m.Type, From: m.From, Term: m.Term, LogEnd: m.LogEnd}
	}
}

// campaignInsteadOf is called after this member has refused the pre-vote request m because the
// candidate's log is behind. If the leader has exited and no quorum is possible without this
// member, the candidate cannot win, so this member moves its own campaign forward.
func (n *Node) campaignInsteadOf(m *Message) {
	closed := n.failover.succession.closedLeader
	if closed == 0 || n.role != Follower || n.config().quorum(func(id NodeID) bool { return id != closed && id != n.cfg.ID }) {
		return
	}
	n.awaitTurn(n.rank(n.cfg.ID, closed) - n.rank(m.From, closed) - 1)
}

// ShortenFirstWait speeds up the first election after startup. It advances the election timer so that at most
// `left` ticks remain, plus the timeout's random part. The driver calls it once the peers are reachable, and
// should allow a few heartbeat intervals, long enough to hear from an existing leader.
//
// ShortenFirstWait has no effect unless this member is a follower that knows no leader. The other members
// rely on a voter not campaigning for a full election timeout after it has heard from its leader.
func (n *Node) ShortenFirstWait(left int) {
	if n.role != Follower || n.leader != 0 || n.identity.fence != nil {
		return
	}
	n.electionElapsed = max(n.electionElapsed, n.cfg.ElectionTicks-left)
}
