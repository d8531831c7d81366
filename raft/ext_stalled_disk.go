package raft

// This file lets a follower serve its clients while its disk hangs. It is an extension to Raft.
//
// A follower can apply a committed entry from memory, because a quorum has that entry on disk. It only needs the
// leader to keep sending entries and read indexes. Two rules would prevent that: the leader stops sending when
// InflightMessagesMax messages are unacknowledged, and a member sends nothing in a term that is not on its disk.
//
// A stalled follower therefore also sends its responses at once, marked as Unsynced. Such a message promises nothing,
// because a power loss may erase the state that the message describes. The leader uses the message only to choose the
// next entries to send. The message counts toward no quorum, and raises no HighWaterMark:
//
//	leader ── entry 7, commit 6 ──▶ stalled member ── match 7, unsynced ─▶ leader: send more; 7 is not durable there
//	leader ── entry 8, commit 7 ──▶ stalled member applies 7

// stall is the state of a member whose write is overdue. It is zero at other times.
type stall struct {
	active bool
	// behind is true if the last heartbeat showed that this member can't serve clients at present.
	behind bool
}

// entryOverheadBytes estimates the memory that a received entry needs beyond its payload.
const entryOverheadBytes = 192

// SetStalled sets whether the write in flight is overdue. While it is, this member sends unsynced responses to a leader
// that has reported ([Node.Report]), and so keeps receiving committed entries and read indexes. The driver's transport
// must then preserve Message.Unsynced.
func (n *Node) SetStalled(stalled bool) {
	if stalled != n.diskHealth.stall.active {
		n.diskHealth.stall = stall{active: stalled}
	}
}

// NeedsDisk reports whether this member is stalled ([Node.SetStalled]) and lags behind the cluster. The result can be
// true briefly, for example while a new leader probes this member's log. If it stays true, the member can't catch up
// without its disk: it has reached its memory bound, needs older entries or a snapshot, or must first persist a term.
func (n *Node) NeedsDisk() bool {
	a := &n.applier
	return n.diskHealth.stall.active && (a.pendingLoad != LoadRequest{} || a.restore != nil || n.role != Leader && (n.diskHealth.stall.behind || n.backlogFull()))
}

// backlogFull reports whether the entries that wait for the disk have reached a follower's memory bound (memory.go).
func (n *Node) backlogFull() bool {
	entries := int(n.log.last() - n.writer.persisted)
	return n.writer.waitingBytes+entries*entryOverheadBytes >= 2*n.cfg.UncommittedBytesMax
}

// screenStall reports whether the caller should continue to process m. It consumes an unsynced message. On a stalled
// member, it also records whether a heartbeat shows that this member lags behind the sender.
func (n *Node) screenStall(m *Message) bool {
	switch {
	case m.Unsynced:
		n.onUnsynced(m)
		return false
	case !n.diskHealth.stall.active || m.Type != Heartbeat:
	case m.Term >= n.term:
		end := n.log.end()
		n.diskHealth.stall.behind = end.Term < m.Term || end.Index < m.LeaderDurableIndex() || !n.voteDurable() && !n.hasReported(m.From)
	case n.leader == 0:
		n.diskHealth.stall.behind = true // this member has entered a later term, which it can't announce
	}
	return true
}

func (n *Node) hasReported(id NodeID) bool {
	_, ok := n.identity.peerReports.find(id)
	return ok
}

// sendUnsynced is called with a message that must wait for the disk. If this member is stalled, sendUnsynced sends the
// leader an unsynced copy of a response or ReadIndex request. It reports whether that copy makes the original
// unnecessary. Acknowledgements and heartbeat responses are still needed, because only the originals count.
func (n *Node) sendUnsynced(m Message) (replaced bool) {
	if !n.diskHealth.stall.active || !m.Type.mayBeUnsynced() || m.To != n.leader || !n.hasReported(m.To) || n.backlogFull() {
		return false
	}
	m.Unsynced = true
	n.out.Send = append(n.out.Send, m)
	return m.Type != HeartbeatReply && !m.acknowledgesEntries()
}

func (t MessageType) mayBeUnsynced() bool {
	return t == AppendEntriesReply || t == HeartbeatReply || t == ReadIndex
}

// onUnsynced handles an unsynced message. The sender may forget its term and support an earlier leader, so the message
// changes no term, confirms no read, and doesn't count for CheckQuorum.
func (n *Node) onUnsynced(m *Message) {
	if n.role != Leader || m.Term != n.term {
		n.drop(m, ReasonStale)
		return
	}
	switch p := n.leaderState.find(m.From); {
	case p == nil:
		n.drop(m, ReasonNotMember)
	case m.Match > n.log.last():
		n.drop(m, ReasonMalformed)
	case m.Type == ReadIndex:
		n.queueUnsyncedRead(m)
	case m.Type == HeartbeatReply:
		n.resumeProbe(p)
	case m.Reject:
		n.onRejected(p, m)
	case p.state != SnapshotTransfer:
		p.receive(m.Match)
		p.lazyCommit = m.LazyCommit()
		n.leaderState.dirty = true
	}
}

// queueUnsyncedRead makes a read wait for a round of heartbeats, which the other members must confirm. The sender
// repeats a request that is dropped.
func (n *Node) queueUnsyncedRead(m *Message) {
	r := &n.leaderState.reads
	if len(r.waiting) >= remoteReadsMax {
		n.drop(m, ReasonOverloaded)
		return
	}
	r.waiting = append(r.waiting, remoteRead{m.From, m.Read})
}

// receive records that the follower has the leader's log up to the given index, although not durably, and resumes
// pipelining.
func (p *progress) receive(last Index) {
	p.received = max(p.received, last)
	p.release(last)
	if p.state == Probe {
		p.startPipeline()
	}
}
