package raft

// leaseHeld reports whether a live leader is known: this member leads, or a message
// of its leader came within an election timeout. While the lease holds, elections
// are ignored (thesis §4.2.3): the candidate has lost touch with the leader, or was
// removed, and would only disturb. CheckQuorum makes sure that a leader whose quorum
// is gone stops renewing the lease.
func (n *Node) leaseHeld() bool {
	if n.cfg.DisableCheckQuorum {
		return false
	}
	return n.role == Leader || n.leader != 0 && n.electionElapsed < n.cfg.ElectionTicks
}

// ignoresElections returns why m, a request for votes, must not even raise the term
// here; ReasonNone if it may.
func (n *Node) ignoresElections(m *Message) Reason {
	switch {
	case !n.ownIncarnationValid():
		return ReasonWrongIncarnation
	case n.leaseHeld() && !m.Transfer:
		return ReasonLeaseHeld
	case n.awaitsReports():
		return ReasonStarted
	case n.peerReports.lacksCommitted(m.LogEnd):
		return ReasonLogBehind
	}
	return ReasonNone
}

// onRequestPreVote responds with whether this member would grant its vote. The response is not
// binding. Learners respond too, because the candidate may know of a learner's promotion before the
// learner does (etcd #10998).
func (n *Node) onRequestPreVote(m *Message) {
	if n.answerPreVote(m) == ReasonLogBehind {
		n.campaignInsteadOf(m)
	}
}

// answerPreVote sends the response. It returns the reason for a rejection, or ReasonNone for a
// grant.
func (n *Node) answerPreVote(m *Message) Reason {
	why := n.ignoresElections(m)
	switch {
	case why != ReasonNone:
	case m.Term == n.term && n.vote != m.From && (n.vote != 0 || n.leader != 0):
		why = ReasonAlreadyVoted
	case !n.log.upToDate(m.LogEnd):
		why = ReasonLogBehind
	}
	if why != ReasonNone {
		n.refuseVote(m, why)
		return why
	}
	n.event(EventPreVoteGranted, ReasonNone, m.From, m.LogEnd.Index)
	n.send(Message{Type: RequestPreVoteReply, To: m.From, Term: m.Term})
	return ReasonNone
}

// onRequestVote grants at most one vote per term, and only to a candidate whose log is at least as
// up to date as this member's (Raft §5.2, §5.4.1). The message is of the current term.
// ignoresElections is checked again here, because enterTerm checks it only for a higher term.
func (n *Node) onRequestVote(m *Message) {
	why := n.ignoresElections(m)
	switch {
	case why != ReasonNone:
	case n.vote != 0 && n.vote != m.From || n.leader != 0 && n.vote != m.From:
		why = ReasonAlreadyVoted
	case !n.log.upToDate(m.LogEnd):
		why = ReasonLogBehind
	}
	if why != ReasonNone {
		n.refuseVote(m, why)
		return
	}
	n.vote = m.From
	n.resetElectionTimer()
	n.event(EventVoteGranted, ReasonNone, m.From, m.LogEnd.Index)
	n.sendInTerm(Message{Type: RequestVoteReply, To: m.From})
}

// refuseVote answers with this member's own term, so that a candidate that is
// behind catches up, and one that waits in vain stops waiting.
func (n *Node) refuseVote(m *Message, why Reason) {
	kind, reply := EventVoteRefused, RequestVoteReply
	if m.Type == RequestPreVote {
		kind, reply = EventPreVoteRefused, RequestPreVoteReply
	}
	n.event(kind, why, m.From, m.LogEnd.Index)
	n.sendInTerm(Message{Type: reply, To: m.From, Reject: true})
	n.deferRequest(m, why)
}
