package raft

import "slices"

// A member whose disk is nearly full still votes and takes entries as long as it
// can. It tells its leader with each HeartbeatReply (Reject), so that leadership
// goes to a member with room, and a leader knows when no quorum can store more.
// Releases that don't know of this ignore it, and never say it themselves.

// SetNoRoom says whether this member's disk is nearly full.
func (n *Node) SetNoRoom(noRoom bool) { n.noRoom = noRoom }

// ShortOfRoom reports whether full disks leave no quorum that can be reached and has
// room: then entries can't be committed for long. Only a leader knows of others, from
// their first reply on.
func (n *Node) ShortOfRoom() bool {
	full := n.noRoom || n.role == Leader && slices.ContainsFunc(n.leaderState.progress, func(p *progress) bool { return p.noRoom })
	return full && !n.quorumHasRoom(!n.noRoom, func(*progress) bool { return true })
}

// OthersSuffice reports whether the leader knows that the other members are a quorum
// that can be reached and has room: then they can do without its disk.
func (n *Node) OthersSuffice() bool { return n.quorumHasRoom(false, (*progress).replied) }

func (n *Node) quorumHasRoom(own bool, counts func(*progress) bool) bool {
	return n.config().quorum(func(id NodeID) bool {
		if id == n.cfg.ID {
			return own
		}
		if n.role != Leader {
			return false
		}
		p := n.leaderState.find(id)
		return p != nil && !p.noRoom && p.active(n.cfg.ElectionTicks) && counts(p)
	})
}

// replied reports whether the member has answered a heartbeat of this term.
func (p *progress) replied() bool { return p.ackedRound > 0 }

// MatchMax is how much of the leader's log another voter that can be reached holds at
// least, durably; 0 on other members.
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

// HeldByOthers is the last entry that doesn't need the leader's disk to be committed: the commit
// index, or MatchMax while a voter waits for entries that only the leader's disk can supply.
func (n *Node) HeldByOthers() Index {
	loading := func(p *progress) bool { return p.voter && p.loading != LoadRequest{} && p.active(n.cfg.ElectionTicks) }
	if n.role == Leader && slices.ContainsFunc(n.leaderState.progress, loading) {
		return max(n.log.commit, n.MatchMax())
	}
	return n.log.commit
}

// Successor returns the voter that could take over best from this leader: one that
// is there, has room and isn't passed over, with the most of the log. 0: none.
func (n *Node) Successor(passOver func(NodeID) bool) NodeID {
	if n.role != Leader {
		return 0
	}
	fits := func(p *progress) bool {
		return p.active(n.cfg.ElectionTicks) && p.replied() && !p.noRoom && p.state == Replicate && !passOver(p.id)
	}
	if p := n.leaderState.mostUpToDate(n.config(), fits); p != nil {
		return p.id
	}
	return 0
}
