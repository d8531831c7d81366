package raft

// This file tells a follower that is catching up whether the cluster commits without that follower. It is an extension to
// Raft. The driver of such a follower may delay its writes, for example until a snapshot has made room on a small disk.
//
// Each AppendEntries carries the leader's commit index and the end of the leader's durable log, and the leader sends
// one every heartbeat interval to a follower that acknowledges nothing. If the commit index keeps reaching the end that
// an earlier message named, the other members form a working quorum.

// catchUp is a follower's view of the current leader's progress.
type catchUp struct {
	// target is the leader's commit index in the last message that didn't bring all committed entries.
	target Index
	// awaited is an end of the leader's durable log, which the commit index must reach next.
	awaited Index
	// ticksLeft is the time for which the last sign of a working quorum still counts.
	ticksLeft int
}

// noteLeaderProgress updates n.diskHealth.catchUp from the leader's AppendEntries.
func (n *Node) noteLeaderProgress(m *Message) {
	last := m.Prev.Index + Index(len(m.Entries))
	c := &n.diskHealth.catchUp
	if m.Commit > max(last, n.log.last()) {
		c.target = m.Commit
	}
	if c.awaited == 0 {
		c.awaited = m.LeaderDurableIndex()
	}
	if m.Commit >= c.awaited {
		c.awaited = m.LeaderDurableIndex()
		c.ticksLeft = max(n.cfg.ElectionTicks/2, 3*n.cfg.HeartbeatTicks)
	}
}

// CatchingUp reports whether this member is a follower that has yet to store entries which were committed before they were
// sent to it, while the other members keep committing the leader's entries. No commit then waits for this member's disk.
// Once a commit does, the result is false within half an election timeout or three heartbeat intervals, whichever is more.
func (n *Node) CatchingUp() bool {
	return n.diskHealth.catchUp.ticksLeft > 0 && n.writer.persisted < min(n.diskHealth.catchUp.target, n.log.commit)
}
