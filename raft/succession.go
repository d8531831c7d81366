package raft

// succession is what a member knows of the end of its leader's process. It is empty once
// another member leads, and in a later term.
type succession struct {
	// closed is the leader, until a second campaign has begun: messages that it sent before
	// its end may still come, and don't make this member wait for more.
	closedLeader NodeID
	campaigned   bool // the first campaign has begun
	// early is the last request for a vote or a pre-vote in the next term that was refused
	// because this member followed a leader, which has sent nothing since. Its type is
	// MessageNone if there is none.
	deferred Message
}

// PeerClosed is called when a member's process is gone, or seems to be, as package
// transport/tcp finds out. If it led this term the wait for its next heartbeat is over;
// what is promised to clients depends on quorums, not on that wait. The voters
// then campaign in the order of their ids: the first at once, the others
// PeerClosedTicks apart, so that the first usually wins alone. Off if
// Config.PeerClosedTicks is 0.
func (n *Node) PeerClosed(id NodeID) {
	if n.role == Leader {
		n.PeerUnreachable(id)
		return
	}
	if id == 0 || id != n.leader || n.cfg.PeerClosedTicks == 0 {
		return
	}
	n.event(EventPeerClosed, ReasonNone, id, 0)
	early := n.succession.deferred
	n.setLeader(0)
	turn := n.rank(n.cfg.ID, id)
	switch early.Type {
	case RequestVote:
		n.becomeFollower(early.Term, 0, ReasonHigherTerm, early.From)
		if n.onRequestVote(&early); n.vote != 0 {
			return
		}
	case RequestPreVote:
		if n.answerPreVote(&early) == ReasonNone {
			turn++ // that member is about to win
		}
	}
	if n.cfg.DisablePreVote { // to ask too early would depose a leader that was only slow
		n.campaignWithin(turn * n.cfg.PeerClosedTicks)
		return
	}
	n.succession.closedLeader = id
	n.awaitTurn(turn)
}

// PeerConnected is called when a member's process has answered. If the leader only seemed
// gone, its next message counts as before.
func (n *Node) PeerConnected(id NodeID) {
	if id == n.succession.closedLeader {
		n.succession = succession{}
	}
}

// rank counts the voters that campaign before a member once the leader is gone. A member
// whose removal isn't committed comes after the voter that has its place.
func (n *Node) rank(id, closed NodeID) int {
	rank := 1
	for _, m := range n.config().Members {
		switch {
		case !m.votes() || m.ID == closed:
		case m.ID == id:
			rank--
		case m.ID < id:
			rank++
		}
	}
	return rank
}

// awaitTurn makes this member campaign after so many others have had the time to.
func (n *Node) awaitTurn(others int) {
	if others <= 0 {
		n.electionTimedOut(ReasonPeerClosed)
		return
	}
	n.campaignWithin(others * n.cfg.PeerClosedTicks)
}

// campaignWithin shortens the wait to so many ticks and a random part. It never makes
// it longer.
func (n *Node) campaignWithin(ticks int) {
	wait := 1 + ticks + n.cfg.Rand.IntN(n.cfg.PeerClosedTicks)
	n.electionTimeout = min(n.electionTimeout, n.electionElapsed+wait)
}

// retryCampaignSoon follows the beginning of a campaign, and its loss. The first one after a
// leader's end may come before the others have noticed, or its messages may be lost.
func (n *Node) retryCampaignSoon() {
	s := &n.succession
	switch {
	case s.closedLeader == 0:
	case n.role == PreCandidate && s.campaigned:
		s.closedLeader = 0
	default:
		s.campaigned = true
		n.campaignWithin(0)
	}
}

// deferRequest keeps a request that was refused because this member follows a leader.
func (n *Node) deferRequest(m *Message, why Reason) {
	if why == ReasonLeaseHeld && n.role == Follower && m.Term == n.term+1 {
		n.succession.deferred = Message{Type: m.Type, From: m.From, Term: m.Term, LogEnd: m.LogEnd}
	}
}

// campaignInsteadOf is called when m asks for a pre-vote, and its sender's log is shorter than
// this member's. If it can't win without this member, then this one goes next.
func (n *Node) campaignInsteadOf(m *Message) {
	closed := n.succession.closedLeader
	if closed == 0 || n.role != Follower || n.config().quorum(func(id NodeID) bool { return id != closed && id != n.cfg.ID }) {
		return
	}
	n.awaitTurn(n.rank(n.cfg.ID, closed) - n.rank(m.From, closed) - 1)
}
