package raft

// A write that finds no room waits, and all later ones behind it. Votes must not
// wait with them, or a full disk could keep a cluster without a leader. The driver
// has a place for term and vote that takes no room (Promise), and what rests on
// nothing else leaves once they are there (Promised).

// Promise returns term and vote if they aren't durable yet. The driver asks while the
// write under way can't be finished for want of room.
func (n *Node) Promise() (h HardState, due bool) {
	d := n.writer.durable
	return HardState{Term: n.term, Vote: n.vote}, d.Term != n.term || d.Vote != n.vote
}

// Promised is called when a term and a vote are durable apart from any write. Entries
// are not: acknowledgements go on waiting.
func (n *Node) Promised(h HardState) {
	w := &n.writer
	w.durable, w.issuedState = w.durable.withNewerVote(h), w.issuedState.withNewerVote(h)
	if _, due := n.Promise(); due {
		return
	}
	after, held := w.after, w.held
	w.after, w.held = nil, nil
	for _, m := range after {
		if m.acknowledgesEntries() {
			w.after = append(w.after, m)
			continue
		}
		n.out.Send = append(n.out.Send, m)
	}
	for _, h := range held {
		if h.message.acknowledgesEntries() {
			w.held = append(w.held, h)
			continue
		}
		n.out.Send = append(n.out.Send, h.message)
	}
	n.countOwnVote()
}

// withNewerVote returns h with the term and vote of o where these are newer.
func (h HardState) withNewerVote(o HardState) HardState {
	if o.Term > h.Term || o.Term == h.Term && h.Vote == 0 {
		h.Term, h.Vote = o.Term, o.Vote
	}
	return h
}

// acknowledgesEntries reports whether a message promises more than a term and a vote.
func (m *Message) acknowledgesEntries() bool { return m.Type == AppendEntriesReply && !m.Reject }
