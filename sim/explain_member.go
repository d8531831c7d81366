package sim

import (
	"slices"
	"sort"

	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/raft"
)

// reasonRules explain the reasons of a member's decisions.
var reasonRules = []struct {
	reason raft.Reason
	rule
}{
	{raft.ReasonStarted, rule{"A member starts as a follower, with the term, vote and log that are on its disk.", "§5.2", "raft/node.go"}},
	{raft.ReasonElectionTimeout, rule{"Its election timeout elapsed without a message from a leader.", "§5.2", "raft/election.go"}},
	{raft.ReasonPreVoteWon, rule{"A majority granted its pre-vote request, so it incremented its term and voted for itself.", "thesis §9.6", "raft/election.go"}},
	{raft.ReasonElectionWon, rule{"A majority voted for it in that term.", "§5.2", "raft/election.go"}},
	{raft.ReasonElectionLost, rule{"So many voters refused that it could not reach a majority. Giving up is an addition to Raft, whose candidate waits for its timeout.", "", "raft/election.go"}},
	{raft.ReasonHigherTerm, rule{"A message carried a higher term. A member adopts that term and becomes a follower.", "§5.1", "raft/dispatch.go"}},
	{raft.ReasonLeaderHeard, rule{"It received a message from the leader of its term.", "§5.2", "raft/append.go"}},
	{raft.ReasonLogBehind, rule{"A candidate's log must be at least as up-to-date as the voter's, or the candidate could lack a committed entry. Holdfast also compares it with the last committed entry that other members have reported.", "§5.4.1", "raft/vote.go"}},
	{raft.ReasonLeaseHeld, rule{"A member refuses to vote while it leads, or within the minimum election timeout of hearing from a leader, unless the leader has asked for the election.", "thesis §4.2.3", "raft/vote.go"}},
	{raft.ReasonAlreadyVoted, rule{"It had already voted for another candidate in that term, or knew the term's leader. The second reason is an addition to Raft.", "§5.2", "raft/vote.go"}},
	{raft.ReasonQuorumLost, rule{"A leader steps down if a majority has not responded for an election timeout.", "thesis §6.2", "raft/replicate.go"}},
	{raft.ReasonConflict, rule{"Its log and the leader's had entries of different terms at the same index.", "§5.3", "raft/append.go"}},
	{raft.ReasonMissing, rule{"Its log lacked the entry that precedes the leader's new entries.", "§5.3", "raft/append.go"}},
	{raft.ReasonTimeoutNow, rule{"The leader transferred leadership by asking it to start an election at once.", "thesis §3.10", "raft/transfer.go"}},
	{raft.ReasonAsked, rule{"The scenario or an operator requested that.", "", "raft/election.go"}},
}

// awaitsReportsRule explains ReasonStarted as the reason for a refused vote.
var awaitsReportsRule = rule{"After a start, a member grants no vote until the other voters have reported their last committed entries, a leader is known, or a timeout has elapsed. This is an addition to Raft.", "", "raft/ext_peer_reports.go"}

// explainedDecisions are the decisions about a member's own role, vote and log.
var explainedDecisions = []string{
	raft.EventBecameFollower.String(), raft.EventBecamePreCandidate.String(), raft.EventBecameCandidate.String(),
	raft.EventBecameLeader.String(), raft.EventVoteGranted.String(), raft.EventVoteRefused.String(), raft.EventPreVoteRefused.String(),
	raft.EventAppendRejected.String(), raft.EventTruncated.String(), raft.EventSnapshotInstalled.String(),
}

// member explains the checks that have failed on a member, and then its state.
func (x *explainer) member(id raft.NodeID) *Explanation {
	state := x.memberState(id)
	e := &Explanation{Title: state.Title, Paper: state.Paper, Code: state.Code}
	x.violationsOf(e, id)
	e.Text = append(e.Text, state.Text...)
	return e
}

// memberState explains a member's role, and the latest of its explainedDecisions.
func (x *explainer) memberState(id raft.NodeID) *Explanation {
	e := &Explanation{Title: "n" + id.String(), Paper: "§5.1", Code: "raft/node.go"}
	m := x.view(id)
	if m == nil {
		e.say("n%d is not running yet.", id)
		return e
	}
	x.role(e, m)
	for _, f := range memberFaults {
		if slices.Contains(m.Faults, f.label) {
			e.say("%s", f.effect)
		}
	}
	if raft.NodeID(m.Vote) == id {
		e.say("It voted for itself in term %d.", m.Term)
	} else if m.Vote != 0 {
		e.say("It voted for n%d in term %d.", m.Vote, m.Term)
	}
	if !m.Up {
		return e
	}
	if m.Paused {
		e.say("Its process is paused, so it handles no messages or timeouts.")
	}
	e.say("Its log ends at index %d, and its commit index is %d.", m.last(), m.Commit)
	if m.Applied < m.Commit {
		e.say("It has applied the log only up to index %d.", m.Applied)
	}
	x.suspicion(e, m)
	note := x.lastNote(id, func(n *Note) bool { return n.Kind == NoteDecision && slices.Contains(explainedDecisions, n.What) })
	if note == nil {
		return e
	}
	decision := note.What
	if note.Reason != "" {
		decision += " (" + note.Reason + ")"
	}
	e.say("At %s, in term %d: %s.", micros(note.At), note.Term, decision)
	if note.Reason == raft.ReasonStarted.String() && note.What != raft.EventBecameFollower.String() {
		e.quote(awaitsReportsRule)
		return e
	}
	for _, r := range reasonRules {
		if r.reason.String() == note.Reason {
			e.quote(r.rule)
		}
	}
	return e
}

// suspicion says that a member without a leader has given up on its last leader early (raft/ext_suspicion.go).
func (x *explainer) suspicion(e *Explanation, m *memberView) {
	suspected := raft.EventLeaderSuspected.String()
	note := x.lastNote(m.id, func(n *Note) bool {
		return n.Kind == NoteDecision && (n.What == suspected || n.Reason == raft.ReasonLeaderHeard.String() ||
			n.Reason == raft.ReasonElectionWon.String() || n.Reason == raft.ReasonStarted.String())
	})
	if m.Leader == 0 && note != nil && note.What == suspected {
		e.say("At %s, it suspected that its leader, n%d, had failed, because the leader had been silent for unusually long. It therefore shortened its election timeout. This is an addition to Raft.", micros(note.At), note.Peer)
	}
}

func (x *explainer) role(e *Explanation, m *memberView) {
	self, listed := x.ledger.configAt(m.id, x.now).Find(m.id)
	switch l := x.leader(); {
	case m.Removed:
		e.say("n%d is not running: it was removed from the cluster.", m.id)
	case m.Awaits == string(reason.Starting):
		e.say("n%d is not running Raft yet: its disk is empty, so it asks its peers whether their cluster already knows it.", m.id)
		e.say("If so, it repeats that check for 5 s before it concludes that it has lost its data. It then asks the cluster to readmit it.")
		e.cite("", "member/recovery/found.go")
	case m.Awaits == string(reason.Rejoining):
		x.rejoin(e, m)
	case m.Awaits == string(reason.Repairing):
		e.say("n%d is not running Raft yet: it has found damaged data on its disk, and waits for intact copies from its peers.", m.id)
		e.cite("", "member/recovery/repair.go")
	case m.Recovering:
		e.say("n%d is starting, and is not running Raft yet: it must first recover its data or join the cluster.", m.id)
	case !m.Up:
		e.say("n%d is not running. Its disk holds term %d and the log up to index %d.", m.id, m.Term, m.last())
		if end := x.lastNote(m.id, func(n *Note) bool {
			return n.Kind == NoteEnd || n.Kind == NoteDecision && n.Reason == raft.ReasonStarted.String()
		}); end != nil && end.Kind == NoteEnd {
			e.say("Its process exited: %s.", end.Reason)
		}
	case m.leads() && l.Term > m.Term:
		e.say("n%d still acts as the leader of term %d, but n%d has been elected in term %d.", m.id, m.Term, l.id, l.Term)
	case m.leads():
		e.say("n%d is the leader of term %d.", m.id, m.Term)
		if others := x.names(func(o *memberView) bool { return o != m && o.leads() && o.Term == m.Term }); others != "" {
			e.say("So is %s, which violates Election Safety.", others)
		}
	case m.Role == raft.PreCandidate.String():
		e.say("n%d is a pre-candidate in term %d: it asks whether a majority would vote for it before it increments its term.", m.id, m.Term)
	case listed && !self.Voter && !self.OldVoter:
		e.say("n%d is a learner in term %d: it receives entries, but does not count toward a majority.", m.id, m.Term)
	default:
		e.say("n%d is a %s in term %d.", m.id, m.Role, m.Term)
	}
}

// rejoin explains the wait of a member that has lost its durable state.
func (x *explainer) rejoin(e *Explanation, m *memberView) {
	e.say("n%d is not running Raft yet: it has lost durable state, so it may have forgotten votes and acknowledgements.", m.id)
	e.say("It waits until a leader and a majority of the voters, not counting n%d, readmit it. It then catches up as a learner, and becomes a voter again.", m.id)
	if down := x.names(func(o *memberView) bool { return o != m && !o.Up && !o.Removed }); down != "" {
		e.say("Not running Raft now: %s.", down)
	}
	if x.leader() == nil {
		e.say("There is no leader now.")
	}
	e.cite("", "member/recovery/rejoin.go")
}

// lastNote returns a member's latest note that passes a test, or nil.
func (x *explainer) lastNote(id raft.NodeID, test func(*Note) bool) *Note {
	notes := x.film.Notes
	for i := sort.Search(len(notes), func(i int) bool { return notes[i].At > x.now }) - 1; i >= 0; i-- {
		if n := &notes[i]; raft.NodeID(n.Node) == id && test(n) {
			return n
		}
	}
	return nil
}
