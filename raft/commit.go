package raft

import "fmt"

// advanceLeaderCommit raises the leader's commit index as far as the commit rule allows: an entry of the
// leader's current term is committed once it is durable on a quorum, and so are all entries before it. An
// entry of an earlier term is never committed by counting replicas (Raft §5.4.2, Figure 8).
//
// matchOf returns a member's highest durable index, known from its acknowledgements or, for the
// leader, from Persisted. quorumIndex returns the highest index that a quorum has reached.
func (n *Node) advanceLeaderCommit() {
	if n.role != Leader {
		return
	}
	i := n.config().quorumIndex(n.matchOf)
	if i <= n.log.commit {
		return
	}
	// Raft §5.4.2: only an entry of the current term is committed by counting replicas.
	if n.log.term(i) != n.term {
		if !n.omitted.commitRule { // the simulator can disable this rule to show why it is needed
			return
		}
	}
	from := max(n.log.commit+1, n.log.tail.first())
	if from <= i {
		n.leaderState.uncommittedBytes -= payloadBytes(n.log.tail.slice(from, i))
	}
	n.leaderState.dirty = true
	n.advanceCommit(i)
}

// advanceCommit raises the commit index to i, and ignores a lower index. A leader computes i in
// advanceLeaderCommit, and a follower learns i from the leader.
func (n *Node) advanceCommit(i Index) {
	if i <= n.log.commit {
		return
	}
	if i > n.log.last() {
		panic(fmt.Sprintf("raft: commit %d above the last entry %d", i, n.log.last()))
	}
	before := n.log.commit
	n.log.commit = i
	n.extCommitAdvanced()
	n.configsCommitted(before)
}
