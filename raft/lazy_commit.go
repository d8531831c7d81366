package raft

// A leader tells the others at once what is committed, since a client may wait for it there: for a
// watched key, or for its own command. A member with no such client asks for less: it learns of a
// commit with the next entries, or with the leader's next tick. With a single client that writes,
// that is half of all messages.
//
//	leader ── entries 7, commit 6 ─▶ member ── match 7, commit 6 ─▶ leader: 7 is committed
//	leader ── entries 8, commit 7 ─▶ member

// SetLazyCommit says whether the leader may tell this member lazily what is committed. The leader
// learns that from each acknowledgement: only then it holds a commit index.
func (n *Node) SetLazyCommit(lazy bool) { n.lazyCommit = lazy }

// sendCommit sends a member the commit index, without entries, if it doesn't have that yet.
func (n *Node) sendCommit(p *progress) {
	if p.state == Replicate && p.commitSent < n.log.commit && p.next >= n.log.first() {
		n.sendAppend(p, nil)
	}
}

// sendCommitUnlessLazy does so unless the member can wait.
func (n *Node) sendCommitUnlessLazy(p *progress) {
	if !p.lazyCommit || p.commitSent < p.readIndex {
		n.sendCommit(p)
	}
}
