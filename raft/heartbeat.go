package raft

// A round is a heartbeat whose number members echo. It proves that those who echo it
// still followed this leader when the round began. Every HeartbeatTicks one goes to all.
// Those that reads need in between go to a quorum only (read.go), as thrifty replicas of
// EPaxos do: the rest would cost leader and members as much again, for answers that decide
// nothing.
//
//	reads ── round 7 ─▶ the one that was quickest ── echo ─▶ a quorum of three: answered
//	                    late by a tick or two? ── round 8 ─▶ all

// broadcastHeartbeat begins a round with all members.
func (n *Node) broadcastHeartbeat() {
	n.leaderState.round++
	for _, p := range n.leaderState.progress {
		n.sendHeartbeat(p)
	}
}

// sendHeartbeat renews a member's lease, carries the commit index as far as the member
// certainly has the log, and asks for the round's echo.
func (n *Node) sendHeartbeat(p *progress) {
	commit := min(p.match, n.log.commit)
	p.sentRound = n.leaderState.round
	n.send(Message{Type: Heartbeat, To: p.id, Commit: commit, Round: p.sentRound, Match: n.writer.persisted})
	if p.departing && p.departRound == 0 && commit >= p.departAt {
		p.departRound = p.sentRound
	}
}

// heartbeatQuorum begins a round with as many members as a quorum needs.
func (n *Node) heartbeatQuorum() {
	n.leaderState.round++
	for !n.config().quorum(n.inLatestRound) {
		n.sendHeartbeat(n.leaderState.fastestRemaining())
	}
}

// inLatestRound reports whether a member is asked for the echo of the last round.
func (n *Node) inLatestRound(id NodeID) bool {
	if id == n.cfg.ID {
		return true
	}
	p := n.leaderState.find(id)
	return p != nil && p.sentRound == n.leaderState.round
}

// fastestRemaining returns the voter that echoed the latest round, and that before others, of
// those that aren't asked yet.
func (l *leaderState) fastestRemaining() *progress {
	var best *progress
	for _, p := range l.progress {
		if p.voter && p.sentRound != l.round && (best == nil || p.fasterThan(best)) {
			best = p
		}
	}
	return best
}

func (p *progress) fasterThan(o *progress) bool {
	switch {
	case p.heard != o.heard: // in a new term nobody has echoed a round
		return p.heard
	case p.ackedRound != o.ackedRound:
		return p.ackedRound > o.ackedRound
	}
	return p.ackOrder < o.ackOrder
}

// onHeartbeatReply counts the echo, and wakes what waited for the member.
func (n *Node) onHeartbeatReply(m *Message) {
	l := n.leaderState
	p := l.find(m.From)
	if p == nil {
		n.drop(m, ReasonNotMember)
		return
	}
	if m.Round > l.round {
		n.drop(m, ReasonMalformed)
		return
	}
	p.heardFrom()
	p.noRoom = m.Reject
	if m.Round > p.ackedRound {
		p.ackedRound, p.ackOrder = m.Round, l.countAcks(m.Round)
	}
	if p.state == Probe && p.paused {
		p.paused = false
		l.dirty = true
	}
	n.confirmReads()
}

// countAcks counts the members that have echoed a round, or a later one.
func (l *leaderState) countAcks(round uint64) (count int) {
	for _, p := range l.progress {
		if p.ackedRound >= round {
			count++
		}
	}
	return count
}
