package raft

// This file lets a member vote while its disk is full. It is an extension to Raft.
//
// A log write that fails for lack of space blocks all later writes. If votes were blocked too, a
// full disk could leave the cluster without a leader. The driver therefore has preallocated space
// for the term and the vote. It reads them with PendingVote, writes them there, and calls VotePersisted,
// which releases the messages that depend only on the term and the vote.

// PendingVote returns the current term and vote, and whether they have yet to be made durable. The driver calls
// PendingVote while a log write is blocked by a full disk. It then writes the term and vote to preallocated space
// and calls [Node.VotePersisted], so that the member can still vote.
func (n *Node) PendingVote() (h HardState, due bool) {
	d := n.writer.durable
	return HardState{Term: n.term, Vote: n.vote}, d.Term != n.term || d.Vote != n.vote
}

// VotePersisted tells the Node that the driver has made the term and vote in h durable outside the log, because a
// full disk blocks the log write (see [Node.PendingVote]). The Node then sends the messages that were waiting
// only for the term and vote. Acknowledgements of entries keep waiting for [Node.Persisted].
func (n *Node) VotePersisted(h HardState) {
	w := &n.writer
	w.durable, w.issuedState = w.durable.withNewerVote(h), w.issuedState.withNewerVote(h)
	if _, due := n.PendingVote(); due {
		return
	}
	w.removeWaiting(func(m Message) bool {
		if m.acknowledgesEntries() {
			return false
		}
		n.out.Send = append(n.out.Send, m)
		return true
	})
	n.noteVoteDurable()
	n.countOwnVote()
}

// withNewerVote returns h, with its term and vote replaced by o's if those are newer. A higher term is newer.
// Within a term, a vote is newer than no vote.
func (h HardState) withNewerVote(o HardState) HardState {
	if o.Term > h.Term || o.Term == h.Term && h.Vote == 0 {
		h.Term, h.Vote = o.Term, o.Vote
	}
	return h
}
