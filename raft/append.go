package raft

// heardLeader records the sender of m as the leader of the current term, and resets the election timer. It returns
// false if this term already has a different leader, which violates Election Safety; the caller must then ignore m.
func (n *Node) heardLeader(m *Message) bool {
	switch {
	case n.leader == m.From:
		n.extSilenceEnded()
		n.resetElectionTimer()
	case n.leader != 0:
		n.drop(m, ReasonTwoLeaders)
		return false
	case !n.extLeaderExited(m.From):
		n.becomeFollower(n.term, m.From, ReasonLeaderHeard, m.From)
	}
	n.extHeardLeader(m)
	return true
}

// onAppendEntries appends the leader's entries if this log contains the preceding entry (Raft
// Figure 2, "AppendEntries RPC"). The acknowledgement is sent once the entries are durable.
func (n *Node) onAppendEntries(m *Message) {
	if !n.heardLeader(m) {
		return
	}
	last := m.Prev.Index + Index(len(m.Entries))
	if last <= n.log.commit {
		n.acknowledge(m.From, n.log.commit) // nothing new; committed entries always match
		return
	}
	if len(m.Entries) > 0 && n.writer.waitingBytes >= 2*n.cfg.UncommittedBytesMax {
		n.drop(m, ReasonOverloaded) // backpressure: bound memory while the disk is stalled
		return
	}
	es := m.Entries
	switch {
	case m.Prev.Index < n.log.commit:
		// The message starts below the commit index. Skip the committed entries: they
		// always match, and may already be compacted.
		es = es[n.log.commit-m.Prev.Index:]
	case !n.log.terms.contains(m.Prev):
		n.rejectAppend(m)
		return
	}
	if !n.appendReceived(m, es) {
		return
	}
	n.advanceCommit(min(m.Commit, last))
	n.acknowledge(m.From, last)
}

// appendReceived appends the entries of es that the log does not contain yet. It truncates the log
// only if an existing entry conflicts with a new one, because a delayed message must not remove
// entries that were appended after it was sent (Raft §5.3). It returns false, and changes nothing,
// if the conflicting entry is committed.
func (n *Node) appendReceived(m *Message, es []Entry) bool {
	k := n.log.firstConflict(es)
	if k == len(es) {
		return true
	}
	if from := es[k].Index; from <= n.log.last() {
		if from <= n.log.commit {
			n.drop(m, ReasonBelowCommit)
			return false
		}
		n.truncate(from)
	}
	for _, e := range es[k:] {
		n.append(e)
		if e.Type == EntryConfig {
			n.pushConfig(mustDecode(e))
		}
	}
	return true
}

func (n *Node) truncate(from Index) {
	n.event(EventTruncated, ReasonConflict, n.leader, from)
	n.log.truncate(from)
	n.writer.truncated(from)
	n.recountWaitingBytes()
	n.rollBackConfigs(from)
}

// acknowledge tells the leader that this log matches the leader's up to the given index. The response is held
// until those entries are durable.
func (n *Node) acknowledge(leader NodeID, match Index) {
	n.sendDurable(Message{Type: AppendEntriesReply, To: leader, Match: match})
}

// rejectAppend rejects an AppendEntries whose preceding entry, m.Prev, is not in this log. The
// response includes a hint: the last local entry that could still match the leader's log, which is
// the last entry whose index and term do not exceed those of m.Prev.
func (n *Node) rejectAppend(m *Message) {
	why := ReasonConflict
	if m.Prev.Index > n.log.last() {
		why = ReasonMissing
	}
	n.event(EventAppendRejected, why, m.From, m.Prev.Index)
	n.sendInTerm(Message{
		Type: AppendEntriesReply, To: m.From, Reject: true, RejectedPrev: m.Prev,
		Hint: n.log.terms.highest(m.Prev.Index, m.Prev.Term),
	})
}

// onHeartbeat processes a heartbeat from the leader: it resets the election timer, advances the commit index,
// and responds with the heartbeat's round number.
//
// The leader never sends a commit index beyond the entries that this member has acknowledged. But a disk that has lost
// data may hold other entries at those indexes. The commit index therefore counts only if this log ends in the leader's
// term, which makes it a prefix of the leader's log (Log Matching). Until then, AppendEntries carries the commit index.
func (n *Node) onHeartbeat(m *Message) {
	if m.Commit > n.log.last() {
		n.drop(m, ReasonMalformed)
		n.extCommitBeyondLog(m)
		return
	}
	if !n.heardLeader(m) {
		return
	}
	if n.log.end().Term == m.Term {
		n.advanceCommit(m.Commit)
	}
	n.sendInTerm(Message{Type: HeartbeatReply, To: m.From, Round: m.Round})
}
