package raft

import "slices"

// An election needs two writes in sequence: the candidate's term and vote, then the voters'.
// Each may take many election timeouts. These rules let the election finish, and change no
// timeout where disks are fast:
//
//  1. A member whose term or vote isn't durable neither campaigns nor answers pre-votes for a
//     later term. So no new term begins while the election needs a voter that is still writing.
//  2. A candidate whose own write was slow does the same for twice that time more. Slow disks
//     make several candidates at once, and those could be a quorum for the next pre-vote.
//     The wait ends when every voter has answered. A voter that is down looks like one that writes.
//  3. A candidate that has timed out and asks for pre-votes still counts the votes of its term.
//  4. A member that has seen or heard of a slow vote uses pre-votes until there is a leader, in
//     spite of Config.DisablePreVote. Otherwise a member with a fast disk would raise the term
//     before any slow voter could answer.
//
// A member whose disk hangs falls silent by rule 1, and the others elect without it.

// slowVotes is what a member has seen of slow disks since it last had a leader.
type slowVotes struct {
	writeTicks int // for which the pending term or vote has waited for the disk
	// waitTicks is what remains of the wait for the voters of waitTerm (rule 2).
	waitTicks int
	waitTerm  Term
	seen      bool // rule 4
}

// voterWaitMax bounds the wait of rule 2, in election timeouts.
const voterWaitMax = 40

// voteDurable reports whether the term and the vote are on this member's disk.
func (n *Node) voteDurable() bool {
	_, due := n.Promise()
	return !due
}

// awaitsDisks reports whether the election of this term waits for a disk, this member's or a voter's.
func (n *Node) awaitsDisks() bool {
	return !n.voteDurable() || n.slow.waitTicks > 0 && n.slow.waitTerm == n.term
}

// tickElection advances the election timer. The timer of a member without a leader stands still
// while the election waits for a disk.
func (n *Node) tickElection() {
	switch {
	case n.leader != 0 || !n.awaitsDisks():
		n.electionElapsed++
	case n.voteDurable():
		n.slow.waitTicks--
	default:
		n.slow.writeTicks++
	}
}

// noteVoteDurable is called after a write, which may have ended the wait for term and vote.
func (n *Node) noteVoteDurable() {
	ticks := n.slow.writeTicks
	if ticks == 0 || !n.voteDurable() {
		return
	}
	n.slow.writeTicks = 0
	if 2*ticks < n.cfg.ElectionTicks {
		return
	}
	n.slow.seen = true
	if n.role == Candidate {
		n.slow.waitTicks, n.slow.waitTerm = min(2*ticks, voterWaitMax*n.cfg.ElectionTicks), n.term
	}
}

// noteElectionLost ends the wait of rule 2 if every voter has answered. Otherwise a rival may still
// win with the vote that is being written.
func (n *Node) noteElectionLost() {
	silent := func(m Member) bool {
		return m.votes() && !slices.Contains(n.ballot.granted, m.ID) && !slices.Contains(n.ballot.refused, m.ID)
	}
	if n.role == Candidate && !slices.ContainsFunc(n.config().Members, silent) {
		n.slow.waitTicks = 0
	}
}

// warnOfSlowVote tells the candidate of a later term that votes are slow (rule 4). The warning is
// a refusal in the last durable term, so it needn't wait for the disk, and decides no election.
func (n *Node) warnOfSlowVote(m *Message) {
	if n.cfg.DisablePreVote && (n.slow.seen || !n.voteDurable()) {
		warning := n.fillHeader(Message{Type: RequestVoteReply, To: m.From, Reject: true})
		warning.Term = n.writer.durable.Term
		n.out.Send = append(n.out.Send, warning)
	}
}

// onVoteAfterTimeout counts a vote that reaches a pre-candidate which stood in this term. Its
// log is unchanged since, because it has followed no leader.
func (n *Node) onVoteAfterTimeout(m *Message) {
	b := n.ballot.timedOut
	if b == nil {
		n.drop(m, ReasonStale)
		return
	}
	if b.record(m.From, !m.Reject); b.won(n.config()) {
		n.becomeLeader()
	}
}
