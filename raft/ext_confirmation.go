package raft

// A Confirmation lets a follower's own request to the leader, such as a lease renewal, take the place of a ReadIndex
// request (read.go). The Confirmation shows that the follower still recognized the leader of Term when it sent the
// request. The zero value confirms nothing.
type Confirmation struct {
	Term  Term
	Nonce uint64 // the follower's Config.Nonce
}

// Confirmation returns the Confirmation for the requests that have reached this member so far. The result is zero
// until this member's term is durable, and until the leader has reported ([Node.Report]).
func (n *Node) Confirmation() Confirmation {
	if n.halted() || !n.voteDurable() || !n.hasReported(n.leader) {
		return Confirmation{}
	}
	return Confirmation{Term: n.term, Nonce: n.identity.epoch.Nonce}
}

// ConfirmedBy returns a read index for the requests that a peer has sent with c. It returns false unless this member
// leads in c.Term, has committed an entry in that term, and forms a quorum with the peer. The requests then need
// [Node.ReadIndex].
//
// The requests bypass the checks of Node.screenSender, so they count only if a message of the same process has passed
// those checks.
func (n *Node) ConfirmedBy(peer NodeID, c Confirmation) (Index, bool) {
	if n.role != Leader || n.halted() || c.Term != n.term || n.log.commit < n.leaderState.noop {
		return 0, false
	}
	mark := n.identity.peerMarks.find(peer)
	if mark == nil || c.Nonce == 0 || c.Nonce != mark.Nonce || !n.acceptsIncarnation(peer, mark.Incarnation) {
		return 0, false
	}
	pair := func(id NodeID) bool { return id == n.cfg.ID || id == peer }
	return n.log.commit, n.config().quorum(pair)
}
