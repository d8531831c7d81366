package raft

import "slices"

// This file tracks which members are low on disk space. It is an extension to Raft.
//
// A member whose disk is nearly full keeps voting and appending entries for as long as it can. It
// reports the condition to the leader in each HeartbeatReply (Message.LowSpace). The leader can then
// transfer leadership to a member with free space, and can tell when no quorum is able to store
// more entries. In return, each Heartbeat to such a member says whether the other members form a quorum that
// has space (Message.QuorumHasSpace).

// SetLowSpace sets whether this member's disk is nearly full.
func (n *Node) SetLowSpace(lowSpace bool) { n.diskHealth.lowSpace = lowSpace }

// QuorumLacksSpace reports whether commits will soon stall for lack of disk space. That is the case if some
// member's disk is nearly full, and the reachable members with free space do not form a quorum. Only a leader
// knows about its peers' disks, from their heartbeat responses. Any other member considers only its own disk.
func (n *Node) QuorumLacksSpace() bool {
	full := n.diskHealth.lowSpace || n.role == Leader && slices.ContainsFunc(n.leaderState.progress, func(p *progress) bool { return p.lowSpace })
	return full && !n.spaceForQuorum(!n.diskHealth.lowSpace, func(*progress) bool { return true })
}

// PeersHaveQuorum reports whether this member is the leader and its reachable peers with free space
// form a quorum without it. Entries can then be committed without the leader's disk.
func (n *Node) PeersHaveQuorum() bool { return n.spaceForQuorum(false, (*progress).replied) }

// QuorumHasSpace reports whether this member is a follower whose disk is nearly full, and the leader's last heartbeat said
// that a quorum has space. Entries can then be committed without this member's disk.
func (n *Node) QuorumHasSpace() bool {
	return n.role == Follower && n.leader != 0 && n.diskHealth.quorumHasSpace
}

// quorumHasSpaceWithout reports whether the follower p has a nearly full disk, and other members form a quorum that has space.
func (n *Node) quorumHasSpaceWithout(p *progress) bool {
	return p.lowSpace && n.spaceForQuorum(!n.diskHealth.lowSpace, (*progress).replied)
}

// spaceForQuorum reports whether the members with free disk space form a quorum. This member is included if
// `own` is true. A peer p is included if it is active (see progress.active), has free space, and satisfies
// counts(p). Only a leader tracks its peers, so in any other role no peer is included.
func (n *Node) spaceForQuorum(own bool, counts func(*progress) bool) bool {
	return n.config().quorum(func(id NodeID) bool {
		if id == n.cfg.ID {
			return own
		}
		if n.role != Leader {
			return false
		}
		p := n.leaderState.find(id)
		return p != nil && !p.lowSpace && p.active(n.cfg.ElectionTicks) && counts(p)
	})
}

// replied reports whether the follower has responded to a heartbeat in this term.
func (p *progress) replied() bool { return p.ackedRound > 0 }

// MatchMax returns the highest log index acknowledged by any other voter that has responded within the last
// election timeout. It returns 0 if this member is not the leader.
func (n *Node) MatchMax() (most Index) {
	if n.role != Leader {
		return 0
	}
	for _, p := range n.leaderState.progress {
		if p.voter && p.active(n.cfg.ElectionTicks) {
			most = max(most, p.match)
		}
	}
	return most
}

// HeldByOthers returns an index up to which the log is durable on at least one other member, provided that this
// member is not the only voter. The driver compares the result with [Node.PersistedIndex] to detect that the
// leader's disk is slower than its followers' disks.
//
// Normally the result is the commit index. While a responsive voter waits for old entries to be read from the
// leader's disk, a slow disk can hold back the commit index too, and the comparison would show no lag. The
// result is then the greater of the commit index and [Node.MatchMax].
func (n *Node) HeldByOthers() Index {
	loading := func(p *progress) bool { return p.voter && p.loading != LoadRequest{} && p.active(n.cfg.ElectionTicks) }
	if n.role == Leader && slices.ContainsFunc(n.leaderState.progress, loading) {
		return max(n.log.commit, n.MatchMax())
	}
	return n.log.commit
}

// Successor returns the best target for a leadership transfer, or 0 if there is none. It chooses the voter
// with the highest match index among those that have responded recently, have free disk space, and are
// receiving entries normally (state [Replicate]), unless such a voter has a higher [Config.Priority] and keeps up.
// Voters for which passOver returns true are skipped.
func (n *Node) Successor(passOver func(NodeID) bool) NodeID {
	if n.role != Leader {
		return 0
	}
	fits := func(p *progress) bool {
		return p.active(n.cfg.ElectionTicks) && p.replied() && !p.lowSpace && p.state == Replicate && !passOver(p.id)
	}
	if p := n.preferredTo(n.leaderState.mostUpToDate(n.config(), fits), fits); p != nil {
		return p.id
	}
	return 0
}
