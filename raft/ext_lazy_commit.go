package raft

// Lazy commit notification is an optimization. Normally the leader sends a new commit index to each
// follower immediately, because a client of that follower may be waiting for its own command or
// watching a key. A follower without such clients can opt out. It then learns the commit index with
// the next entries, or on the leader's next tick. With a single writing client, this halves the
// number of messages:
//
//	leader ── entries 7, commit 6 ─▶ member ── match 7, commit 6 ─▶ leader: 7 is committed
//	leader ── entries 8, commit 7 ─▶ member

// SetLazyCommit sets whether this member accepts delayed commit index updates. The leader then saves messages
// by sending a new commit index with its next entries or on its next tick. This member passes the setting to
// the leader in each successful AppendEntriesReply, whose Commit field is non-zero only if lazy is true.
func (n *Node) SetLazyCommit(lazy bool) { n.lazyCommit = lazy }

// sendCommit sends the current commit index to the follower p, in an empty AppendEntries. It does nothing if
// that index was already sent, or if the leader is not pipelining entries to the follower.
func (n *Node) sendCommit(p *progress) {
	if p.state == Replicate && p.commitSent < n.log.commit && p.next >= n.log.first() {
		n.sendAppend(p, nil)
	}
}

// sendCommitUnlessLazy sends the current commit index to the follower p, if the follower needs it now. A
// follower that accepts delayed updates (see Node.SetLazyCommit) needs it now only if one of its reads is
// waiting for that index.
func (n *Node) sendCommitUnlessLazy(p *progress) {
	if !p.lazyCommit || p.commitSent < p.readIndex {
		n.sendCommit(p)
	}
}
