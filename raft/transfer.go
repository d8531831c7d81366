package raft

import "cmp"

// Transfer starts a leadership transfer to the given voter (thesis §3.10). If the ID is 0, it
// chooses the voter with the highest match index, preferring voters that have responded recently and
// have free disk space, unless a healthy voter has a higher [Config.Priority]. The leader refuses proposals until
// the target takes over or an election timeout elapses. A repeated call with the same target has no effect,
// and a call with a different target aborts the earlier transfer.
//
// Errors: ErrNotLeader, ErrBadTransferee.
func (n *Node) Transfer(to NodeID) error {
	if n.role != Leader {
		return ErrNotLeader
	}
	p := n.transferTarget(to)
	if p == nil {
		return ErrBadTransferee
	}
	if n.leaderState.transferee == p.id {
		return nil
	}
	if n.leaderState.transferee != 0 {
		n.abortTransfer(ReasonAsked)
	}
	n.startTransfer(p, ReasonAsked)
	return nil
}

func (n *Node) startTransfer(p *progress, why Reason) {
	n.leaderState.transferee, n.leaderState.transferElapsed = p.id, 0
	n.event(EventTransferStarted, why, p.id, 0)
	if p.match == n.log.last() {
		n.sendTimeoutNow(p)
		return
	}
	p.paused = false
	n.leaderState.dirty = true // replicate first; onAcknowledged sends TimeoutNow once the target has caught up
}

func (n *Node) transferTarget(to NodeID) *progress {
	if to == 0 {
		return n.extSuccessor(n.quickestSuccessor(), func(*progress) bool { return true })
	}
	if m, ok := n.config().Find(to); !ok || !m.Voter {
		return nil
	}
	return n.leaderState.find(to)
}

// quickestSuccessor returns the voter that can take over soonest, or nil.
func (n *Node) quickestSuccessor() *progress {
	// In an idle cluster, a crashed voter still has the highest match index.
	active := func(p *progress) bool { return p.active(n.cfg.ElectionTicks) }
	return cmp.Or(
		n.leaderState.mostUpToDate(n.config(), func(p *progress) bool { return active(p) && !p.extUnfitToLead() }),
		n.leaderState.mostUpToDate(n.config(), active),
		n.leaderState.mostUpToDate(n.config(), func(*progress) bool { return true }),
	)
}

// sendTimeoutNow tells a follower that has the leader's whole log to campaign immediately.
func (n *Node) sendTimeoutNow(p *progress) {
	n.event(EventTimeoutNowSent, ReasonNone, p.id, n.log.last())
	n.send(Message{Type: TimeoutNow, To: p.id})
}

// tickTransfer aborts a leadership transfer that has not completed within an election timeout. Until then, if
// the target has caught up, it resends TimeoutNow every heartbeat interval in case the message was lost.
func (n *Node) tickTransfer() {
	l := n.leaderState
	if l.transferee == 0 {
		return
	}
	if l.transferElapsed++; l.transferElapsed >= n.cfg.ElectionTicks {
		n.abortTransfer(ReasonTimeout)
		n.continueConfig() // a membership change may have been waiting for the transfer to end
		return
	}
	if p := l.find(l.transferee); l.transferElapsed%n.cfg.HeartbeatTicks == 0 && p != nil && p.match == n.log.last() {
		n.sendTimeoutNow(p)
	}
}

func (n *Node) abortTransfer(why Reason) {
	n.event(EventTransferAborted, why, n.leaderState.transferee, 0)
	n.leaderState.transferee, n.leaderState.transferElapsed = 0, 0
}

// onTimeoutNow starts an election immediately, at the leader's request. The member skips PreVote,
// and marks its vote requests as a transfer, so that voters grant them even though they have a live
// leader.
func (n *Node) onTimeoutNow(m *Message) {
	if !n.heardLeader(m) {
		return
	}
	if why := n.mayCampaign(); why != ReasonNone {
		n.event(EventCampaignRefused, why, m.From, 0)
		return
	}
	n.becomeCandidate(ReasonTimeoutNow)
}
