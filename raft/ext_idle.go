package raft

// IdleTicks returns how many of the next ticks are certain to cause no output, unless other input
// arrives first. A driver that has collected all output may sleep through that many ticks, and call
// [Node.Tick] for each of them when it wakes up, before it passes any other input.
//
// The result is 0 while the member has no leader. A follower is idle for at most half of the
// silence that makes it give up on its leader. With this margin, a driver that wakes up late still
// processes the queued heartbeats in time.
func (n *Node) IdleTicks() int {
	if n.leader == 0 || !n.identity.announced || n.halted() || n.needsPersist() {
		return 0
	}
	next := min(n.patience()/2, n.electionTimeout) - n.electionElapsed
	if n.role == Leader {
		next = n.leaderIdleTicks() + 1
	}
	if n.log.commit > n.writer.issuedState.Commit { // see tickCommit
		next = min(next, n.cfg.HeartbeatTicks-n.writer.idleTicks)
	}
	if reads := n.reads.forwarded; len(reads) > 0 { // see tickReads
		next = min(next, n.cfg.ElectionTicks-reads[0].ticks)
	}
	return max(next-1, 0)
}

// leaderIdleTicks returns the number of upcoming ticks during which tickLeader has nothing to do.
func (n *Node) leaderIdleTicks() int {
	l := n.leaderState
	if l.transferee != 0 || l.reads.current.number != 0 || !n.quorumActive() {
		return 0
	}
	next := n.cfg.HeartbeatTicks - l.heartbeatElapsed
	for _, p := range l.progress {
		if p.departing || p.state == SnapshotTransfer || p.state == Replicate && p.commitSent < n.log.commit {
			return 0
		}
		if p.active(n.cfg.ElectionTicks) { // CheckQuorum may fail once this follower counts as silent
			next = min(next, n.cfg.ElectionTicks-p.silentTicks)
		}
	}
	return next - 1
}
