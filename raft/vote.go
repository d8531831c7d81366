package raft

// leaseHeld reports whether this member has a live leader: either it is the leader, or it has heard
// from the leader within the minimum election timeout. Such a member refuses votes (thesis §4.2.3),
// because the candidate is probably partitioned or removed, and would only disrupt the cluster.
// CheckQuorum ensures that a leader without a quorum steps down, so that it cannot block elections
// forever. This "lease" affects only votes; no read depends on it.
func (n *Node) leaseHeld() bool {
	if n.cfg.DisableCheckQuorum {
		return false
	}
	return n.role == Leader || n.leader != 0 && n.electionElapsed < n.cfg.ElectionTicks
}

// ignoresElections returns the reason to refuse the vote or pre-vote request m without even
// adopting its term, or ReasonNone if the request should be considered.
func (n *Node) ignoresElections(m *Message) Reason {
	why := ReasonNone
	if n.leaseHeld() && !m.Transfer {
		why = ReasonLeaseHeld
	}
	return n.extVetoesVote(m, why)
}

// onRequestPreVote tells the sender of a pre-vote request whether this member would vote for it. The
// response is not binding. Learners respond too, because the candidate may know of a learner's promotion
// before the learner does (etcd #10998).
func (n *Node) onRequestPreVote(m *Message) {
	if why := n.judgePreVote(m); why != ReasonNone {
		n.refuseVote(m, why)
		return
	}
	n.event(EventPreVoteGranted, ReasonNone, m.From, m.LogEnd.Index)
	n.send(Message{Type: RequestPreVoteReply, To: m.From, Term: m.Term})
}

// judgePreVote returns the reason to refuse a pre-vote request, or ReasonNone. The rules are those of onRequestVote.
func (n *Node) judgePreVote(m *Message) Reason {
	why := n.ignoresElections(m)
	switch {
	case why != ReasonNone:
	case m.Term == n.term && n.vote != m.From && (n.vote != 0 || n.leader != 0):
		why = ReasonAlreadyVoted
	case !n.log.upToDate(m.LogEnd):
		why = ReasonLogBehind
	}
	return why
}

// onRequestVote grants at most one vote per term, and only to a candidate whose log is at least as up to date
// as this member's (Raft §5.2, §5.4.1). m.Term must equal this member's term.
//
// A request that arrived in the current term has bypassed Node.enterTerm, so ignoresElections is checked here
// too.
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

// refuseVote refuses a vote or pre-vote request. The response carries this member's term, so that a
// candidate with a stale term catches up. Explicit refusals also let a candidate see early that it
// cannot win.
func (n *Node) refuseVote(m *Message, why Reason) {
	kind, reply := EventVoteRefused, RequestVoteReply
	if m.Type == RequestPreVote {
		kind, reply = EventPreVoteRefused, RequestPreVoteReply
	}
	n.event(kind, why, m.From, m.LogEnd.Index)
	n.sendInTerm(Message{Type: reply, To: m.From, Reject: true})
	n.extVoteRefused(m, why)
}
