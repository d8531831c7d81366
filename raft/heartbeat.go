package raft

// Heartbeats are sent in numbered rounds, and each response repeats the round number. A response
// proves that the follower still recognized this leader after the round began.
//
// Every Config.HeartbeatTicks, the leader sends a round to all members. The additional rounds that
// confirm reads (read.go) go only to the followers that last responded fastest, and only to enough
// of them for a quorum, like the "thrifty" mode of EPaxos. Contacting the other followers would add
// load without changing the outcome. If a read round is still unconfirmed after two ticks, the
// leader sends a new round to all members.

// broadcastHeartbeat starts a new heartbeat round and sends it to all peers.
func (n *Node) broadcastHeartbeat() {
	n.leaderState.round++
	for _, p := range n.leaderState.progress {
		n.sendHeartbeat(p)
	}
}

// sendHeartbeat sends the current round's heartbeat to one follower. The commit index is capped at
// the follower's match index, because the follower's later entries may differ from the leader's.
func (n *Node) sendHeartbeat(p *progress) {
	commit := min(p.match, n.log.commit)
	p.sentRound = n.leaderState.round
	n.send(Message{Type: Heartbeat, To: p.id, Commit: commit, Round: p.sentRound})
	if p.departing && p.departRound == 0 && commit >= p.departAt {
		p.departRound = p.sentRound
	}
}

// heartbeatQuorum starts a new heartbeat round, and sends it to just enough voters to form a quorum
// with the leader.
func (n *Node) heartbeatQuorum() {
	n.leaderState.round++
	for !n.config().quorum(n.inLatestRound) {
		n.sendHeartbeat(n.leaderState.fastestRemaining())
	}
}

// inLatestRound reports whether a member has been sent the latest heartbeat round. The leader
// itself always counts.
func (n *Node) inLatestRound(id NodeID) bool {
	if id == n.cfg.ID {
		return true
	}
	p := n.leaderState.find(id)
	return p != nil && p.sentRound == n.leaderState.round
}

// fastestRemaining returns the voter that responded fastest to recent heartbeats, among the voters that have
// not yet been sent the current round's heartbeat. It returns nil if there is none.
func (l *leaderState) fastestRemaining() *progress {
	var best *progress
	for _, p := range l.progress {
		if p.voter && p.sentRound != l.round && (best == nil || p.fasterThan(best)) {
			best = p
		}
	}
	return best
}

// fasterThan reports whether follower p is more responsive than follower o: p has acknowledged a later
// heartbeat round, or acknowledged the same round sooner.
func (p *progress) fasterThan(o *progress) bool {
	switch {
	case p.heard != o.heard: // early in a term, no follower has acknowledged a round yet
		return p.heard
	case p.ackedRound != o.ackedRound:
		return p.ackedRound > o.ackedRound
	}
	return p.ackOrder < o.ackOrder
}

// onHeartbeatReply records which heartbeat round a follower has acknowledged, and completes any reads that a
// quorum has now confirmed. The response also shows that the follower is reachable, so the leader may
// repeat a probing AppendEntries that got no response.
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
	p.extResponded(m)
	if m.Round > p.ackedRound {
		p.ackedRound, p.ackOrder = m.Round, l.countAcks(m.Round)
	}
	n.resumeProbe(p)
	n.confirmReadRounds()
}

// resumeProbe lets the leader repeat a probing AppendEntries to the follower p.
func (n *Node) resumeProbe(p *progress) {
	if p.state == Probe && p.paused {
		p.paused = false
		n.leaderState.dirty = true
	}
}

// countAcks returns the number of followers that have acknowledged the given round or a later one.
func (l *leaderState) countAcks(round uint64) (count int) {
	for _, p := range l.progress {
		if p.ackedRound >= round {
			count++
		}
	}
	return count
}
