package raft

import "slices"

// Status returns a copy of the Node's current state.
func (n *Node) Status() Status {
	s := Status{
		ID: n.cfg.ID, Role: n.role, Term: n.term, Vote: n.vote, Leader: n.leader,
		Commit: n.log.commit, Applied: n.applier.applied,
		First: n.log.first(), Last: n.log.last(), Persisted: n.writer.persisted,
		Config: ConfigAt{At: n.configs.active().At, Config: n.config().Clone()},

		Incarnation: n.cfg.Incarnation, Committed: n.configs.at(n.log.commit), CommitTerm: n.log.term(n.log.commit),
		Stamps: n.log.stamps, Conflict: n.identity.conflict,
	}
	if n.role != Leader {
		return s
	}
	s.Transferee = n.leaderState.transferee
	s.Progress = slices.Grow(s.Progress, len(n.leaderState.progress))
	for _, p := range n.leaderState.progress {
		s.Progress = append(s.Progress, Progress{
			ID: p.id, Learner: !p.voter, State: p.state, Match: p.match, Next: p.next,
			InflightBytes: p.inflightBytes, ActiveTicks: p.activeTicks, SilentTicks: p.silentTicks, LowSpace: p.lowSpace, Round: p.ackedRound,
			RecentActive: p.heard && p.active(n.cfg.ElectionTicks),
		})
	}
	return s
}

// The following methods return frequently used parts of Status, without the cost of a full copy.

// Role returns the member's current role.
func (n *Node) Role() Role { return n.role }

// Term returns the current term.
func (n *Node) Term() Term { return n.term }

// Leader returns the leader of the current term, or 0 if it is unknown.
func (n *Node) Leader() NodeID { return n.leader }

// Commit returns the commit index.
func (n *Node) Commit() Index { return n.log.commit }

// TermAt returns the term of the entry at index i, and whether that term is known. The term is known if
// i is in the log or immediately precedes the log's first entry.
func (n *Node) TermAt(i Index) (Term, bool) { return n.log.terms.at(i) }

// ConfigAt returns the index and term of the active configuration's entry.
func (n *Node) ConfigAt() EntryID { return n.configs.active().At }

// PersistedIndex returns the last index known to be durable on this member's disk.
func (n *Node) PersistedIndex() Index { return n.writer.persisted }

// FirstIndex returns the first index that has not been compacted.
func (n *Node) FirstIndex() Index { return n.log.first() }

// ElectionTimer returns the ticks since the election timer was reset, and the randomized timeout at which a member
// that is not the leader starts an election.
func (n *Node) ElectionTimer() (elapsed, timeout int) { return n.electionElapsed, n.electionTimeout }

// Votes returns the members whose votes a candidate has counted, or whose pre-votes a pre-candidate has counted.
func (n *Node) Votes() []NodeID { return slices.Clone(n.ballot.granted) }

// ReportedCommit returns the latest entry that a peer has reported as committed ([Node.Report]), or zero. This
// member votes only for a candidate that has the entry.
func (n *Node) ReportedCommit() EntryID { return n.identity.peerReports.highestCommit }

// Pending returns the messages, read results and events that have accumulated for the next [Node.Output], so that a tracer
// can attribute them to one call. The lists must not be modified or kept.
func (n *Node) Pending() Output { return n.out }

// Transferee returns the target of the leadership transfer in progress, or 0 if there is none.
func (n *Node) Transferee() NodeID {
	if n.role != Leader {
		return 0
	}
	return n.leaderState.transferee
}
