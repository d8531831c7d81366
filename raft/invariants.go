package raft

import "fmt"

// Checkpoint is a cheap copy of a Node's terms, indexes and role. [CheckStep] compares the
// checkpoints taken before and after a call.
type Checkpoint struct {
	ID        NodeID
	Role      Role
	Term      Term
	Vote      NodeID
	Leader    NodeID
	Commit    Index
	Delivered Index
	Applied   Index
	Prev, End EntryID
	Config    EntryID
	Durable   HardState
	Issued    Write
}

// Checkpoint returns a Checkpoint of the Node's current state.
func (n *Node) Checkpoint() Checkpoint {
	return Checkpoint{
		ID: n.cfg.ID, Role: n.role, Term: n.term, Vote: n.vote, Leader: n.leader,
		Commit: n.log.commit, Delivered: n.applier.delivered, Applied: n.applier.applied,
		Prev: n.log.terms.prev, End: n.log.end(), Config: n.configs.active().At,
		Durable: n.writer.durable, Issued: n.writer.issued,
	}
}

// failure is the description of the first violated invariant, or "" if there is none.
type failure string

// unless records the given invariant as violated if ok is false. Only the first violation is kept. The method
// is small enough to be inlined, which matters because the simulator checks every invariant after every step.
func (f *failure) unless(ok bool, invariant string) {
	if !ok && *f == "" {
		*f = failure(invariant)
	}
}

func violated(id NodeID, what string, numbers any) error {
	return fmt.Errorf("raft: n%s: invariant violated: %s: %+v", id, what, numbers)
}

// CheckStep verifies the invariants that relate a Node's state before and after one method call,
// for example that the term never decreases. It is modeled on LogCabin's checkDelta.
func CheckStep(before, after Checkpoint) error {
	sameTerm := before.Term == after.Term
	led := sameTerm && before.Role == Leader && after.Role == Leader
	var failed failure
	failed.unless(before.ID == after.ID, "the member ID is constant")
	failed.unless(after.Term >= before.Term, "the term never decreases")
	failed.unless(!sameTerm || before.Vote == 0 || after.Vote == before.Vote, "one vote per term")
	failed.unless(!sameTerm || before.Leader == 0 || after.Leader == 0 || after.Leader == before.Leader, "one leader per term")
	failed.unless(after.Commit >= before.Commit, "the commit index never decreases")
	failed.unless(after.Delivered >= before.Delivered && after.Applied >= before.Applied, "the applied index never decreases")
	failed.unless(after.Prev.Index >= before.Prev.Index, "the first index never decreases")
	failed.unless(!led || after.End.Index >= before.End.Index, "a leader only appends (Leader Append-Only)")
	failed.unless(after.End.Index >= before.Commit, "committed entries are never removed")
	failed.unless(after.Durable.Term >= before.Durable.Term, "the durable term never decreases")
	failed.unless(after.Issued >= before.Issued, "write numbers never decrease")
	failed.unless(after.Role != Leader || before.Role == Leader && sameTerm || after.End.Term == after.Term, "a new leader appends an entry of its term")
	if failed == "" {
		return nil
	}
	return violated(after.ID, string(failed), [2]Checkpoint{before, after})
}

// CheckState verifies the invariants that hold between any two calls of a Node's methods. It does
// not scan the log.
func CheckState(n *Node) error {
	c := n.Checkpoint()
	w, t := &n.writer, &n.log.tail
	var failed failure
	failed.unless(c.Prev.Index <= c.Commit && c.Commit <= c.End.Index, "log start ≤ commit ≤ last")
	failed.unless(c.Applied <= c.Delivered && c.Delivered <= c.Commit, "applied ≤ handed ≤ commit")
	failed.unless(c.End.Term <= c.Term, "no entry of a later term")
	failed.unless(w.persisted < w.next && w.next <= n.log.last()+1, "persisted < next to write ≤ last+1")
	failed.unless(t.next == n.log.last()+1, "the tail ends with the log")
	failed.unless(t.first() >= n.log.first() || len(t.entries) == 0, "the tail is within the log")
	failed.unless(t.first() <= w.next, "unwritten entries are in memory")
	failed.unless(w.durable.Term <= w.issuedState.Term && w.issuedState.Term <= c.Term, "durable term ≤ issued term ≤ current term")
	failed.unless(w.durable.Term < c.Term || w.durable.Vote == 0 || w.durable.Vote == c.Vote, "the durable vote is unchanged within its term")
	failed.unless((n.role == Leader) == (n.leaderState != nil), "only a leader has progress")
	failed.unless(n.role != Leader || c.Leader == c.ID, "a leader follows itself")
	failed.unless(n.role != Leader || w.durable.Term == c.Term, "a leader's term is durable")
	failed.unless(n.role == Follower || n.role == Leader || c.Leader == 0, "a candidate has no leader")
	failed.unless(n.role != Candidate || c.Vote == c.ID, "a candidate votes for itself")
	failed.unless(c.Config.Index <= c.End.Index, "the configuration is in the log")
	failed.unless(n.configs.stack[0].At.Index <= c.Commit, "the lowest configuration is committed")
	failed.unless(w.waitingBytes >= 0, "the count of non-durable bytes is not negative")
	failed.unless(w.waitingBounded(), "messages that wait for the disk are bounded")
	if failed != "" {
		return violated(c.ID, string(failed), c)
	}
	if err := n.config().Check(); err != nil {
		return err
	}
	if n.role == Leader {
		return n.checkLeader()
	}
	return nil
}

// waitingBounded reports whether each list of waiting messages has, after the first waitingMax, no earlier message of
// the same kind as its last message.
func (w *writer) waitingBounded() bool {
	bounded := func(ms []Message) bool {
		for k := waitingMax; k < len(ms)-1; k++ {
			if ms[k].sameKind(&ms[len(ms)-1]) {
				return false
			}
		}
		return true
	}
	ok := bounded(w.after)
	for k := range w.inflight {
		ok = ok && bounded(w.inflight[k].held)
	}
	return ok
}

func (n *Node) checkLeader() error {
	l := n.leaderState
	var failed failure
	failed.unless(l.noop <= n.log.last(), "the no-op is in the log")
	failed.unless(n.log.commit < l.noop || n.config().quorumIndex(n.acknowledgedBy) >= l.noop || n.configs.active().At.Index > n.log.commit,
		"a quorum holds what the leader committed")
	failed.unless(l.uncommittedBytes >= 0, "the count of uncommitted bytes is not negative")
	failed.unless(l.reads.current.number <= l.round, "the read round has begun")
	failed.unless(len(l.reads.pipelined) < readRoundsMax, "read rounds in flight are bounded")
	previous := l.reads.current.number
	for _, r := range l.reads.pipelined {
		failed.unless(0 < previous && previous < r.number && r.number <= l.round, "a pipelined read round follows the round before it")
		previous = r.number
	}
	if failed != "" {
		return violated(n.cfg.ID, string(failed), n.Checkpoint())
	}
	for _, m := range n.config().Members {
		if m.ID != n.cfg.ID && l.find(m.ID) == nil {
			return fmt.Errorf("raft: n%s: invariant violated: no progress for n%s", n.cfg.ID, m.ID)
		}
	}
	for k, p := range l.progress {
		if err := n.checkProgress(k, p); err != nil {
			return err
		}
	}
	return nil
}

func (n *Node) checkProgress(k int, p *progress) error {
	bytes := 0
	for _, f := range p.inflight {
		bytes += f.bytes
	}
	var failed failure
	failed.unless(k == 0 || n.leaderState.progress[k-1].id < p.id, "progress is sorted")
	failed.unless(p.match < p.next && p.next <= n.log.last()+1, "match < next ≤ last+1")
	failed.unless(p.state == Replicate || len(p.inflight) == 0, "only a pipeline has messages in flight")
	failed.unless(bytes == p.inflightBytes, "bytes in flight are counted")
	failed.unless(len(p.inflight) <= n.cfg.InflightMessagesMax, "messages in flight are bounded")
	failed.unless(p.ackedRound <= n.leaderState.round, "no response to a future read round")
	if failed == "" {
		return nil
	}
	return violated(n.cfg.ID, string(failed), *p)
}
