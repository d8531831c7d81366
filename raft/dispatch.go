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
		RequestVote: (*Node).onRequestVote, RequestVoteReply: (*Node).onStale,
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
	if n.extHalted() {
		return
	}
	n.received = m
	n.receive(&n.received)
	n.received = Message{}
}

// receive validates a message, applies the paper's rules for terms (Raft Figure 2, "Rules for Servers"), and
// calls the handler for this member's role and the message type.
func (n *Node) receive(m *Message) {
	if why := n.checkMessage(m); why != ReasonNone {
		n.drop(m, why)
		return
	}
	if n.extIntercepts(m) {
		return
	}
	if m.Term < n.term {
		n.onOldTerm(m)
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

// enterTerm is called for a message whose term is higher than this member's, and normally makes this member a
// follower in that term (Raft Figure 2, "Rules for Servers"). It reports whether the caller should continue
// to process the message.
func (n *Node) enterTerm(m *Message) bool {
	switch m.Type {
	case RequestPreVote:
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
	default:
		n.drop(m, ReasonLowerTerm)
	}
}

// onStale drops a message that is obsolete in this member's current role, such as a late reply.
func (n *Node) onStale(m *Message) { n.drop(m, ReasonStale) }
