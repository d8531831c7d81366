package raft

// handler processes a message of the member's current term. Only a pre-vote request or a granted
// pre-vote can have a later term.
type handler func(*Node, *Message)

// handlers maps a role and a message type to the handler. A missing handler means that no correct
// peer sends that message to that role; the message is dropped and reported as an Event.
//
// The term rules run before a handler is chosen: Node.receive rejects a message of an earlier term, and
// Node.enterTerm adopts a later term.
var handlers = [4][messageTypes]handler{
	Follower: {
		RequestPreVote: (*Node).onRequestPreVote, RequestPreVoteReply: (*Node).onStale,
		RequestVote: (*Node).onRequestVote, RequestVoteReply: (*Node).onStale,
		AppendEntries: (*Node).onAppendEntries, AppendEntriesReply: (*Node).onStale,
		Heartbeat: (*Node).onHeartbeat, HeartbeatReply: (*Node).onStale,
		InstallSnapshot: (*Node).onInstallSnapshot, TimeoutNow: (*Node).onTimeoutNow,
		ReadIndex: (*Node).onReadIndexNotLeader, ReadIndexReply: (*Node).onReadIndexReply,
	},
	PreCandidate: {
		RequestPreVote: (*Node).onRequestPreVote, RequestPreVoteReply: (*Node).onPreVoteReply,
		RequestVote: (*Node).onRequestVote, RequestVoteReply: (*Node).onVoteAfterTimeout,
		AppendEntries: (*Node).onAppendEntries, AppendEntriesReply: (*Node).onStale,
		Heartbeat: (*Node).onHeartbeat, HeartbeatReply: (*Node).onStale,
		InstallSnapshot: (*Node).onInstallSnapshot, TimeoutNow: (*Node).onTimeoutNow,
		ReadIndex: (*Node).onReadIndexNotLeader, ReadIndexReply: (*Node).onStale,
	},
	Candidate: {
		RequestPreVote: (*Node).onRequestPreVote, RequestPreVoteReply: (*Node).onStale,
		RequestVote: (*Node).onRequestVote, RequestVoteReply: (*Node).onVoteReply,
		AppendEntries: (*Node).onAppendEntries, AppendEntriesReply: (*Node).onStale,
		Heartbeat: (*Node).onHeartbeat, HeartbeatReply: (*Node).onStale,
		InstallSnapshot: (*Node).onInstallSnapshot, TimeoutNow: (*Node).onStale,
		ReadIndex: (*Node).onReadIndexNotLeader, ReadIndexReply: (*Node).onStale,
	},
	Leader: {
		RequestPreVote: (*Node).onRequestPreVote, RequestPreVoteReply: (*Node).onStale,
		RequestVote: (*Node).onRequestVote, RequestVoteReply: (*Node).onStale,
		AppendEntriesReply: (*Node).onAppendEntriesReply,
		HeartbeatReply:     (*Node).onHeartbeatReply,
		ReadIndex:          (*Node).onReadIndex, ReadIndexReply: (*Node).onStale,
	},
}

// fromLeader reports whether only a leader sends messages of this type.
func (t MessageType) fromLeader() bool {
	switch t {
	case AppendEntries, Heartbeat, InstallSnapshot, TimeoutNow:
		return true
	}
	return false
}

// Receive processes a message from a peer. A malformed, misrouted or stale message is dropped and
// reported as an Event. The caller must not modify m.Entries afterwards.
func (n *Node) Receive(m Message) {
	if n.halted() {
		return
	}
	n.received = m
	n.receive(&n.received)
	n.received = Message{}
}

// receive validates a message, applies the paper's rules for terms (Raft Figure 2, "Rules for Servers"), and
// calls the handler for this member's role and the message type. The checks in screenSender, screenStall and
// screenLeader are not in the paper. They deal with disks that have lost data or hang, and with divergent histories.
func (n *Node) receive(m *Message) {
	if why := n.checkMessage(m); why != ReasonNone {
		n.drop(m, why)
		return
	}
	n.clearSuspicion(m)
	if !n.screenSender(m) || !n.screenStall(m) {
		return
	}
	if m.Term < n.term {
		n.onOldTerm(m)
		return
	}
	if !n.screenLeader(m) {
		return
	}
	if m.Term > n.term && !n.enterTerm(m) {
		return
	}
	if h := handlers[n.role][m.Type]; h != nil {
		h(n, m)
		return
	}
	n.drop(m, ReasonUnexpected)
}

// screenSender checks that the sender of m can be trusted, and reports whether the caller should continue to
// process m. It rejects m if the sender belongs to another cluster history (ext_lineage.go), or if the sender's
// disk was wiped (ext_incarnation.go) or replaced with an older copy (ext_rollback.go). It also consumes Announce and
// Disown messages, which exist only to detect such older copies. These checks are not in the paper.
func (n *Node) screenSender(m *Message) bool {
	if n.otherLineage(m) {
		n.drop(m, ReasonOtherLineage)
		return false
	}
	if m.Type == Disown {
		// A Disown message says that this member's own disk was replaced with an older copy. The sender's
		// disk is not checked, because the message only passes on evidence about this member.
		n.onDisown(m)
		return false
	}
	// Check that the sender has the disk (incarnation) recorded for its ID. A leader's message is accepted
	// even if the disk differs: a quorum elected that leader, possibly under a configuration that this member
	// has not received yet.
	switch accepted := n.acceptsIncarnation(m.From, m.Incarnation); {
	case !accepted && !m.Type.fromLeader() && !n.mayBeRebound(m):
		n.onWrongIncarnation(m)
		return false
	case accepted && !n.checkEpoch(m):
		n.disown(m)
		return false
	}
	return m.Type != Announce // an Announce needs nothing beyond checkEpoch above
}

// screenLeader reports whether the caller should continue to process m. It rejects a leader's message if the
// leader's log contradicts this member's (ext_conflict.go), or if a peer has reported a committed entry of a later
// term (ext_peer_reports.go). These checks are not in the paper.
func (n *Node) screenLeader(m *Message) bool {
	if n.haltOnConflict(m) {
		return false
	}
	if m.Type.fromLeader() && n.peerReports.deposed(m.Term) {
		n.drop(m, ReasonLowerTerm)
		return false
	}
	return true
}

// enterTerm is called for a message whose term is higher than this member's, and normally makes this member a
// follower in that term (Raft Figure 2, "Rules for Servers"). It reports whether the caller should continue
// to process the message.
func (n *Node) enterTerm(m *Message) bool {
	if m.Type == RequestPreVote && n.awaitsDisks() {
		n.drop(m, ReasonAwaitsDisk)
		return false
	}
	switch m.Type {
	case RequestPreVote:
		n.releaseDeposedLeader(m)
		return true // a pre-vote only proposes a term
	case RequestPreVoteReply:
		if !m.Reject {
			return true // a grant echoes the proposed term
		}
	case RequestVote:
		// Refuse the request if this member currently ignores elections, typically because it has a live
		// leader. This check precedes adopting the higher term, so that a refused candidate cannot force the
		// leader to step down.
		if why := n.ignoresElections(m); why != ReasonNone {
			n.refuseVote(m, why)
			return false
		}
		n.warnOfSlowVote(m)
	}
	leader := NodeID(0)
	if m.Type.fromLeader() {
		leader = m.From
	}
	n.becomeFollower(m.Term, leader, ReasonHigherTerm, m.From)
	return true
}

// onOldTerm rejects a message from an earlier term. It answers vote, pre-vote, heartbeat and replication
// requests with the current term, so that a deposed leader steps down and a stale candidate catches up. Without
// that response, a member with a higher term might never rejoin the cluster (etcd #8243, #8501).
func (n *Node) onOldTerm(m *Message) {
	switch m.Type {
	case RequestPreVote, RequestVote:
		n.refuseVote(m, ReasonLowerTerm)
	case Heartbeat:
		n.drop(m, ReasonLowerTerm)
		n.sendInTerm(Message{Type: HeartbeatReply, To: m.From})
	case AppendEntries, InstallSnapshot:
		n.drop(m, ReasonLowerTerm)
		n.sendInTerm(Message{Type: AppendEntriesReply, To: m.From, Reject: true, RejectedPrev: m.Prev})
	case RequestVoteReply:
		n.drop(m, ReasonLowerTerm)
		n.slow.seen = true // a late vote, or a voter's warning, suggests slow disks (ext_slow_disk.go)
	default:
		n.drop(m, ReasonLowerTerm)
	}
}

// onWrongIncarnation rejects a message from a sender whose disk ([Incarnation]) is not the one
// recorded for its member ID.
func (n *Node) onWrongIncarnation(m *Message) {
	if m.Type == RequestVote || m.Type == RequestPreVote {
		n.refuseVote(m, ReasonWrongIncarnation)
		return
	}
	n.drop(m, ReasonWrongIncarnation)
}

// onStale drops a message that is obsolete in this member's current role, such as a late reply.
func (n *Node) onStale(m *Message) { n.drop(m, ReasonStale) }

// Upper bounds on the indexes and terms in a message, so that arithmetic on them cannot overflow.
const (
	indexMax = Index(1) << 62
	termMax  = Term(1) << 62
)

// checkMessage returns the reason why m is misrouted or malformed, or ReasonNone. Handlers rely on
// these checks.
func (n *Node) checkMessage(m *Message) Reason {
	switch {
	case m.To != n.cfg.ID:
		return ReasonMisrouted
	case m.From == 0 || m.From == n.cfg.ID || m.Incarnation == 0,
		m.Type == MessageNone || m.Type >= messageTypes,
		m.Unsynced && !m.Type.mayBeUnsynced(),
		m.Term > termMax || m.LogEnd.Term > m.Term,
		max(m.LogEnd.Index, m.Prev.Index, m.Commit, m.Match, m.RejectedPrev.Index, m.Hint.Index) > indexMax,
		m.Epoch.Term > termMax || m.Epoch.Last > indexMax:
		return ReasonMalformed
	}
	ok := true
	switch m.Type {
	case RequestPreVote, RequestVote, Heartbeat, TimeoutNow:
		ok = m.Term > 0
	case AppendEntries:
		ok = m.Term > 0 && checkEntries(m)
	case InstallSnapshot:
		ok = m.Snapshot != nil && m.Snapshot.Last.Index > 0 && m.Snapshot.Last.Term <= m.Term &&
			m.Snapshot.Check() == nil
	case Disown:
		ok = m.Fence != nil
	case ReadIndex, ReadIndexReply:
		ok = m.Read != ReadID{}
	}
	if !ok {
		return ReasonMalformed
	}
	return ReasonNone
}

// checkEntries reports whether the entries of m are contiguous after m.Prev, their terms never
// decrease or exceed m.Term, and every configuration entry can be decoded.
func checkEntries(m *Message) bool {
	before := m.Prev
	for k := range m.Entries {
		e := &m.Entries[k]
		if e.Index != before.Index+1 || e.Term < before.Term || e.Term == 0 || e.Type > EntryConfig {
			return false
		}
		if e.Type == EntryConfig {
			if _, err := DecodeConfiguration(e.Data); err != nil {
				return false
			}
		}
		before = e.ID()
	}
	return before.Term <= m.Term
}
