package raft

// Lazy commit notification is an optimization. Normally the leader sends a new commit index to each
// follower immediately, because a client of that follower may be waiting for its own command or
// watching a key. A follower without such clients can opt out. It then learns the commit index with
// the next entries, or on the leader's next tick. With a single writing client, this halves the
// number of messages:
//
//	leader ── entries 7, commit 6 ─▶ member ── match 7, commit 6 ─▶ leader: 7 is committed
//	leader ── entries 8, commit 7 ─▶ member

// SetLazyCommit sets whether the leader may delay commit index updates to this member. The member
// signals the setting in each successful AppendEntriesReply, whose Commit field is non-zero only if
// lazy is true.
func (n *Node) SetLazyCommit(lazy bool) { n.lazyCommit = lazy }

// sendCommit sends an empty AppendEntries to a follower in state Replicate, if the follower has not
// been sent the current commit index.
func (n *Node) sendCommit(p *progress) {
	if p.state == Replicate && p.commitSent < n.log.commit && p.next >= n.log.first() {
		n.sendAppend(p, nil)
	}
}

// sendCommitUnlessLazy calls sendCommit, unless the follower accepts delayed updates and has no
// read waiting for the commit index.
func (n *Node) sendCommitUnlessLazy(p *progress) {
	if !p.lazyCommit || p.commitSent < p.readIndex {
		n.sendCommit(p)
	}
}
