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
// the leader in each successful AppendEntriesReply ([Message.LazyCommit]).
func (n *Node) SetLazyCommit(lazy bool) { n.lazyCommit = lazy }

// commitMayWait reports whether the follower p accepts delayed updates of the commit index (see Node.SetLazyCommit), and
// has no read that waits for such an update.
func (p *progress) commitMayWait() bool { return p.lazyCommit && p.commitSent >= p.readIndex }
