package raft

// Node is the Raft state machine of one member. The driver passes inputs to its methods, and
// collects the resulting work with [Node.Output]. The methods never block, and are not safe for
// concurrent use.
//
// Invariants (see [CheckState] and [CheckStep]):
//  1. The term never decreases, and the member votes for at most one candidate per term.
//  2. A message that depends on the term, the vote or acknowledged entries is sent only after that
//     state is durable.
//  3. applier.delivered ≤ commit index ≤ last index. The first two never decrease, and the last
//     index decreases only when the log is truncated or replaced by a snapshot.
//  4. leaderState is non-nil exactly if the role is Leader. ballot is empty unless the role is
//     PreCandidate or Candidate.
type Node struct {
	cfg  Config
	role Role
	term Term
	vote NodeID
	// leader is the leader of the current term, or 0 if unknown. Only setLeader changes it.
	leader NodeID

	log     entryLog
	configs configStack
	writer  writer
	applier applier
	reads   reads

	leaderState *leaderState // Leader only
	ballot      ballot       // PreCandidate and Candidate only

	electionElapsed int // ticks since the timer was reset
	electionTimeout int // a non-leader campaigns when electionElapsed reaches this value

	extNode

	// omitted disables individual Raft rules, so that the simulator can demonstrate what goes wrong without
	// them. Only sim/internal/omit sets the field, by reflection. In a server it is always zero.
	omitted struct{ commitRule, checkQuorum, jointConsensus, changeRule, readRule bool }

	received Message // the message being processed, stored here to avoid an allocation
	out      Output
}

// New creates a Node, as a follower, from the member's durable state. It returns an error if cfg is
// invalid or disk is inconsistent.
func New(cfg Config, disk DiskState) (*Node, error) {
	if err := cfg.check(); err != nil {
		return nil, err
	}
	if disk.First == 0 && disk.Last == 0 {
		disk.Prev = disk.Snapshot.Last
		disk.First, disk.Last = disk.Prev.Index+1, disk.Prev.Index
	}
	if err := disk.check(); err != nil {
		return nil, err
	}
	n := &Node{cfg: cfg, term: disk.HardState.Term, vote: disk.HardState.Vote}
	n.log.load(disk)
	n.configs.load(disk)
	n.extStarted(disk)
	n.writer.start(disk.HardState, disk.Last)
	n.applier = applier{delivered: disk.Snapshot.Last.Index, applied: disk.Snapshot.Last.Index}
	n.evictApplied()
	n.resetElectionTimer()
	n.event(EventBecameFollower, ReasonStarted, 0, 0)
	return n, nil
}

// Tick advances logical time by one tick. It drives the election, heartbeat and read timeouts.
func (n *Node) Tick() {
	if n.extHalted() {
		return
	}
	if !n.extPausesElectionTimer() {
		countTick(&n.electionElapsed)
	}
	n.tickReads()
	n.tickCommit()
	n.extTicked()
	if n.role == Leader {
		n.tickLeader()
		return
	}
	if n.electionElapsed >= n.electionTimeout && !n.extDelaysCampaign() {
		n.electionTimedOut(ReasonElectionTimeout)
	}
}

// resetElectionTimer restarts the election timer with a new random timeout (Raft §5.2, thesis
// §3.4).
func (n *Node) resetElectionTimer() {
	n.extTimerReset()
	n.electionElapsed = 0
	if spread := n.cfg.ElectionSpreadTicks; spread > 0 {
		n.electionTimeout = n.cfg.ElectionTicks + n.cfg.Rand.IntN(spread)
		return
	}
	n.electionTimeout = n.cfg.ElectionTicks + n.cfg.Rand.IntN(n.cfg.ElectionTicks)
}

// becomeFollower makes this member a follower of the given leader (0 if unknown). The given term
// must be the current term or a later one.
//
// As in the paper's Figure 2, neither a higher term nor a lost election restarts the election timer. All
// members learn of a split vote at about the same time, so restarting their timers then would make another
// split vote more likely. Restarts would also let a candidate with a short log keep delaying the members
// that can win. A deposed leader has no running timer, so it starts one.
func (n *Node) becomeFollower(term Term, leader NodeID, why Reason, from NodeID) {
	was := n.role
	n.extBecomingFollower(why)
	n.leaveRole()
	if term > n.term {
		n.term, n.vote = term, 0
		n.writer.dropUnsent()
		n.extTermChanged()
		n.event(EventTermAdvanced, why, from, 0)
	}
	n.role = Follower
	n.setLeader(leader)
	// Reset the election timer, then undo the reset if the timer should keep running. Resetting consumes a
	// random number, and skipping that would change how existing simulator scenario files replay.
	elapsed, timeout := n.electionElapsed, n.electionTimeout
	n.resetElectionTimer()
	if leader == 0 && was != Leader {
		n.electionElapsed, n.electionTimeout = elapsed, timeout
	}
	n.extBecameFollower(was, why)
	if was != Follower || leader != 0 {
		n.event(EventBecameFollower, why, leader, 0)
	}
}

// leaveRole clears the state that is specific to the current role. On a leader, it also fails
// pending reads and aborts a leadership transfer.
func (n *Node) leaveRole() {
	n.ballot = ballot{extBallot: n.extNewBallot()}
	if n.role == Leader {
		n.failLeaderReads()
		if n.leaderState.transferee != 0 {
			n.abortTransfer(ReasonLeaderChanged)
		}
		n.leaderState = nil
	}
}

// setLeader records the leader of the current term, or 0 if the leader is unknown. A change of
// leader fails this member's pending reads, because a response from the previous leader would no
// longer be accepted.
func (n *Node) setLeader(leader NodeID) {
	if n.leader == leader {
		return
	}
	if n.leader != 0 {
		n.event(EventLeaderLost, ReasonNone, n.leader, 0)
	}
	n.leader = leader
	n.failForwardedReads(ErrLeaderChanged)
	n.extLeaderChanged()
}

// Output returns the work that the driver must do now. c says how much work the driver can accept; the rest
// is kept for a later call.
//
// Replication messages, read rounds and writes are built here rather than in the input methods, so
// all inputs since the last call are batched: many small proposals become one message per follower
// and one write.
func (n *Node) Output(c Credit) Output {
	n.forwardReads()
	if n.role == Leader {
		n.startReadRound()
		n.extAddReadRound()
		n.replicate()
	}
	if c.Persist {
		n.out.Persist = n.takePersist()
	}
	n.out.Restore = n.takeRestore()
	if c.ApplyBytes > 0 {
		n.out.Apply = n.takeApply(c.ApplyBytes)
	}
	out := n.out
	n.out = Output{}
	return out
}

// Reuse gives an Output.Send slice back to the Node once the driver has finished with the slice. The Node
// stores later messages in it, which saves an allocation.
func (n *Node) Reuse(sent []Message) {
	if n.out.Send == nil {
		clear(sent) // release the messages' entries to the garbage collector
		n.out.Send = sent[:0]
	}
}

// HasReady reports whether Output(c) would return anything.
func (n *Node) HasReady(c Credit) bool {
	o := &n.out
	return len(o.Send) > 0 || len(o.Reads) > 0 || len(o.Load) > 0 || len(o.SendSnapshot) > 0 || len(o.Events) > 0 ||
		n.readsWaiting() || n.role == Leader && n.leaderState.dirty || n.extHasOutput() ||
		c.Persist && n.needsPersist() ||
		n.applier.restoreReady() ||
		c.ApplyBytes > 0 && n.canApply()
}

// send queues m for the next Output, without waiting for the disk. A message that depends on state
// that may not be durable yet must use sendInTerm or sendDurable instead.
func (n *Node) send(m Message) {
	n.out.Send = append(n.out.Send, n.fillHeader(m))
}

// fillHeader sets the sender of m, and the term unless m has one.
func (n *Node) fillHeader(m Message) Message {
	m.From = n.cfg.ID
	if m.Term == 0 {
		m.Term = n.term
	}
	n.extSending(&m)
	return m
}
