package raft

import "slices"

// This file lets elections finish on slow disks. It is an extension to Raft.
//
// An election needs two writes in sequence: first the candidate persists its term and vote, then
// each voter does. On a slow disk, each write may take many election timeouts, and new terms would
// keep interrupting the election. Four rules prevent this, without changing any timeout on fast
// disks:
//
//  1. While its term or vote is not durable, a member neither campaigns nor responds to pre-vote
//     requests for a later term. No new term can then begin while the election needs a voter that
//     is still writing.
//  2. A candidate whose own write was slow keeps following rule 1 for twice the duration of that
//     write, to give the voters time for theirs. Slow disks tend to produce several candidates at
//     once, which could otherwise grant each other pre-votes for the next term. The wait ends early
//     if every voter has responded. A voter that is down cannot be distinguished from a voter that
//     is still writing.
//  3. A candidate that has timed out and become a pre-candidate still counts late votes for its
//     current term.
//  4. A member that has observed a slow vote, or been warned of one, uses PreVote until a leader is
//     elected, even if Config.DisablePreVote is set. Otherwise a member with a fast disk would
//     raise the term before any slow voter could respond.
//
// If a member's disk hangs, rule 1 keeps that member silent, and the others elect a leader without
// it.

// slowVotes is the state for the slow-disk rules at the top of this file. It is reset whenever the
// known leader changes.
type slowVotes struct {
	writeTicks int // ticks for which the current term or vote has been waiting to become durable
	// waitTicks is how much longer this member, as a candidate in term waitTerm, gives the voters to persist
	// their votes before it campaigns again (rule 2 at the top of this file).
	waitTicks int
	waitTerm  Term
	seen      bool // a vote was slow to persist, so campaigns must use PreVote (rule 4)
}

// voterWaitMax is the longest time, in election timeouts, that a candidate with a slow disk gives the voters
// to persist their votes before it campaigns again.
const voterWaitMax = 40

// voteDurable reports whether the term and the vote are on this member's disk.
func (n *Node) voteDurable() bool {
	_, due := n.PendingVote()
	return !due
}

// awaitsDisks reports whether the current term's election is waiting for a disk write. Either this member's
// own term and vote are not durable yet, or this member is a candidate whose write was slow and is giving the
// voters time for their writes.
func (n *Node) awaitsDisks() bool {
	return !n.voteDurable() || n.diskHealth.slow.waitTicks > 0 && n.diskHealth.slow.waitTerm == n.term
}

// tickSlowVotes counts a tick in which a member without a leader waits for a disk. It reports whether the member waits,
// which pauses the election timer.
func (n *Node) tickSlowVotes() (waits bool) {
	switch {
	case n.leader != 0 || !n.awaitsDisks():
		return false
	case n.voteDurable():
		n.diskHealth.slow.waitTicks--
	default:
		countTick(&n.diskHealth.slow.writeTicks)
	}
	return true
}

// screenElection reports whether the caller should continue to process m. It applies rules 1, 3 and 4 to the messages
// of elections.
func (n *Node) screenElection(m *Message) bool {
	switch {
	case m.Type == RequestPreVote && m.Term > n.term && n.awaitsDisks():
		n.drop(m, ReasonAwaitsDisk)
		return false
	case m.Type == RequestVote && m.Term > n.term && n.ignoresElections(m) == ReasonNone:
		n.warnOfSlowVote(m)
	case m.Type == RequestVoteReply && m.Term < n.term:
		n.diskHealth.slow.seen = true // a late vote, or a voter's warning, suggests slow disks
	case m.Type == RequestVoteReply && m.Term == n.term && n.role == PreCandidate:
		n.onVoteAfterTimeout(m)
		return false
	}
	return true
}

// noteVoteDurable checks, after each completed write, how long the term and vote took to become durable. If
// that was at least half an election timeout, the disk is slow, and this member uses PreVote until a leader
// is elected. A candidate also gives the voters twice that time to persist their votes before it campaigns
// again.
func (n *Node) noteVoteDurable() {
	ticks := n.diskHealth.slow.writeTicks
	if ticks == 0 || !n.voteDurable() {
		return
	}
	n.diskHealth.slow.writeTicks = 0
	if 2*ticks < n.cfg.ElectionTicks {
		return
	}
	n.diskHealth.slow.seen = true
	if n.role == Candidate {
		n.diskHealth.slow.waitTicks, n.diskHealth.slow.waitTerm = min(2*ticks, voterWaitMax*n.cfg.ElectionTicks), n.term
	}
}

// noteElectionLost is called when this member has lost an election. If every voter has responded, no vote is
// still being written, so the member stops waiting for slow disks. If a voter is still silent, the member
// keeps postponing its next campaign, because a rival may still win with a vote that is being written.
func (n *Node) noteElectionLost() {
	silent := func(m Member) bool {
		return m.votes() && !slices.Contains(n.ballot.granted, m.ID) && !slices.Contains(n.ballot.refused, m.ID)
	}
	if n.role == Candidate && !slices.ContainsFunc(n.config().Members, silent) {
		n.diskHealth.slow.waitTicks = 0
	}
}

// warnOfSlowVote is called for a vote request m with a later term. If PreVote is disabled and votes are slow to
// persist, it warns the candidate to use PreVote anyway.
//
// The warning is a vote refusal that carries this member's last durable term, so it need not wait for the disk.
// That term is stale to the candidate, which therefore does not count the refusal (see screenElection).
func (n *Node) warnOfSlowVote(m *Message) {
	if n.cfg.DisablePreVote && (n.diskHealth.slow.seen || !n.voteDurable()) {
		warning := n.fillHeader(Message{Type: RequestVoteReply, To: m.From, Reject: true})
		warning.Term = n.writer.durable.Term
		n.out.Send = append(n.out.Send, warning)
	}
}

// onVoteAfterTimeout counts a vote that arrives after this member's election timed out and the member started
// a new pre-vote. The vote is still valid: the term is the same, and this member has followed no leader since
// it requested the vote, so its log is unchanged.
func (n *Node) onVoteAfterTimeout(m *Message) {
	b := n.ballot.timedOut
	if b == nil {
		n.drop(m, ReasonStale)
		return
	}
	b.record(m.From, !m.Reject)
	if b.won(n.config()) {
		n.becomeLeader()
	}
}
