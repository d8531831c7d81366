package raft

import "fmt"

// EventKind is the type of an [Event]. The comments on the constants give the meaning of Event.Peer
// and Event.Index.
type EventKind uint8

const (
	EventNone EventKind = iota
	// EventBecameFollower: the member became a follower. Peer is the leader, or 0 if unknown.
	EventBecameFollower
	EventBecamePreCandidate
	EventBecameCandidate
	// EventBecameLeader: the member won an election. Index is the index of its no-op entry.
	EventBecameLeader
	// EventLeaderLost: the member no longer regards Peer as the leader.
	EventLeaderLost
	// EventTermAdvanced: a message from Peer raised the member's term to Term.
	EventTermAdvanced
	// EventCampaignRefused: this member may not campaign.
	EventCampaignRefused
	// EventVoteGranted, EventVoteRefused: this member responded to a vote request from Peer. Index
	// is the last index of Peer's log.
	EventVoteGranted
	EventVoteRefused
	// EventPreVoteGranted, EventPreVoteRefused: this member responded to a pre-vote request from
	// Peer (thesis §9.6). Index is the last index of Peer's log.
	EventPreVoteGranted
	EventPreVoteRefused
	// EventAppendRejected: this member rejected an AppendEntries, because its log does not match
	// the leader's at Index.
	EventAppendRejected
	// EventMatchLost: the leader no longer knows how much of Peer's log matches its own, and is searching for
	// the last matching entry again, starting at Index.
	EventMatchLost
	// EventTruncated: the entries at and after Index conflicted with the leader's, and were
	// removed.
	EventTruncated
	// EventConfigAppended, EventConfigCommitted: the configuration entry at Index was appended or
	// committed.
	EventConfigAppended
	EventConfigCommitted
	// EventConfigRolledBack: the configuration entry at Index was truncated.
	EventConfigRolledBack
	// EventSnapshotNeeded: Peer needs the entry at Index, which the leader has compacted, or the driver has
	// called [Node.OfferSnapshot].
	EventSnapshotNeeded
	// EventSnapshotSent, EventSnapshotFailed: the driver reported the outcome of a snapshot
	// transfer to Peer.
	EventSnapshotSent
	EventSnapshotFailed
	// EventSnapshotInstalled: a snapshot whose last index is Index replaced the log.
	EventSnapshotInstalled
	// EventSnapshotIgnored: a snapshot whose last index is Index was not installed, because this
	// member already has those entries.
	EventSnapshotIgnored
	// EventRoundFailed: a ReadIndex request failed. Peer is the leader, or 0 if unknown.
	EventRoundFailed
	// EventMessageDropped: a message from Peer was discarded.
	EventMessageDropped
	// EventTransferStarted, EventTransferAborted: a leadership transfer to Peer was started or
	// aborted. ReasonLeaderChanged means that the leader stepped down, as it also does in a successful transfer.
	EventTransferStarted
	EventTransferAborted
	// EventTimeoutNowSent: the leader asked Peer to campaign immediately.
	EventTimeoutNowSent
	// EventPeerClosed: the driver reported that the process of the leader, Peer, has exited.
	EventPeerClosed
	// EventIncarnationsBound: the leader appended a configuration entry at Index that records which disk
	// ([Incarnation]) each member uses.
	EventIncarnationsBound
	// EventWriteSuperseded: a write completed, but its entries at and after Index were replaced in
	// memory while the write was in flight. Those indexes do not count as durable.
	EventWriteSuperseded
	// EventMemberDropped: the leader stopped replicating to Peer, a removed member.
	EventMemberDropped
	// EventMemberLostState: Peer's disk was rolled back to an older copy, so its votes and
	// acknowledgements no longer count. Index is the last index that Peer had acknowledged.
	EventMemberLostState
	// EventDisowned: Peer has detected that this member's disk was rolled back. The member halts.
	EventDisowned
	// EventConflict: the log of the leader Peer contradicts this member's, which is
	// committed up to Index. The member halts.
	EventConflict
	// EventLeaderSuspected: the leader, Peer, has been silent for unusually long (Config.SuspectTicks).
	EventLeaderSuspected
	eventKinds
)

var eventNames = [eventKinds]string{
	"none", "became follower", "became pre-candidate", "became candidate", "became leader",
	"leader lost", "term advanced", "campaign refused", "vote granted", "vote refused",
	"pre-vote granted", "pre-vote refused", "append rejected", "match lost", "truncated",
	"config appended", "config committed", "config rolled back", "snapshot needed",
	"snapshot sent", "snapshot failed", "snapshot installed", "snapshot ignored",
	"round failed", "message dropped", "transfer started", "transfer aborted",
	"TimeoutNow sent", "peer closed", "incarnations bound", "write superseded",
	"member dropped", "member forgot", "disowned", "history conflict", "leader suspected",
}

// String names the kind in words.
func (k EventKind) String() string { return name(eventNames[:], int(k), "event") }

// Reason is the cause of an [Event].
type Reason uint8

const (
	ReasonNone Reason = iota
	// ReasonStarted: the member has just started.
	ReasonStarted
	// ReasonElectionTimeout: the election timeout elapsed without a message from a leader.
	ReasonElectionTimeout
	// ReasonAsked: Node.Campaign or Node.Transfer was called.
	ReasonAsked
	// ReasonTimeoutNow: the leader is transferring leadership to this member.
	ReasonTimeoutNow
	// ReasonPreVoteWon, ReasonElectionWon, ReasonElectionLost: the outcome of a campaign.
	ReasonPreVoteWon
	ReasonElectionWon
	ReasonElectionLost
	// ReasonHigherTerm: a message carried a higher term.
	ReasonHigherTerm
	// ReasonLowerTerm: the message is from an older term.
	ReasonLowerTerm
	// ReasonLeaderHeard: a message arrived from the leader of the current term.
	ReasonLeaderHeard
	// ReasonQuorumLost: no quorum responded to the leader within an election timeout (CheckQuorum).
	ReasonQuorumLost
	// ReasonNotVoter: this member, or the peer, is not a voter.
	ReasonNotVoter
	// ReasonRemoved: this member is not a voter in the committed configuration.
	ReasonRemoved
	// ReasonLeaseHeld: this member is the leader, or has heard from the leader within an election
	// timeout.
	ReasonLeaseHeld
	// ReasonAlreadyVoted: this member has voted for another candidate in this term, or already
	// knows the term's leader.
	ReasonAlreadyVoted
	// ReasonLogBehind: the candidate's log is less up to date than the voter's (§5.4.1), or lacks
	// an entry that a peer has reported as committed.
	ReasonLogBehind
	// ReasonWrongIncarnation: the sender or this member has a different disk ID ([Incarnation]) than the one
	// recorded for it.
	ReasonWrongIncarnation
	// ReasonMalformed: the message has invalid or inconsistent fields.
	ReasonMalformed
	// ReasonMisrouted: the message is addressed to another member.
	ReasonMisrouted
	// ReasonUnexpected: no correct peer sends this message type to a member in this role.
	ReasonUnexpected
	// ReasonNotMember: the configuration does not list the sender.
	ReasonNotMember
	// ReasonStale: the message is outdated, such as a response that is no longer awaited.
	ReasonStale
	// ReasonTwoLeaders: a second member claims to lead the current term, which violates Election
	// Safety.
	ReasonTwoLeaders
	// ReasonBelowCommit: the message contradicts committed entries. This is possible only after
	// disks have lost data.
	ReasonBelowCommit
	// ReasonMissing: the log has no entry at the event's index.
	ReasonMissing
	// ReasonConflict: the entry at the event's index has a different term than the leader's entry.
	ReasonConflict
	// ReasonRejected: the follower refused the entries.
	ReasonRejected
	// ReasonUnreachable: the driver lost messages to the peer.
	ReasonUnreachable
	// ReasonCompacted: the required entries have been compacted.
	ReasonCompacted
	// ReasonTimeout: the operation did not complete in time.
	ReasonTimeout
	// ReasonLeaderChanged: the operation depended on a leader that has since lost its role.
	ReasonLeaderChanged
	// ReasonPeerClosed: the leader's process has exited.
	ReasonPeerClosed
	// ReasonOverloaded: accepting the message would exceed a memory limit.
	ReasonOverloaded
	// ReasonTold: the removed member has acknowledged its removal.
	ReasonTold
	// ReasonStateLost: a member's disk has lost state that the member had acknowledged, or the
	// message comes from an earlier run of the sender's process (see [Epoch]).
	ReasonStateLost
	// ReasonOtherLineage: the sender belongs to another cluster history (see [Lineage]).
	ReasonOtherLineage
	// ReasonAwaitsDisk: the current term's election is waiting for a disk write. This member, or a voter
	// whose vote it requested, may still be persisting the term and vote.
	ReasonAwaitsDisk
	// ReasonPriority: a healthy voter has a higher Config.Priority than the leader.
	ReasonPriority
	reasons
)

var reasonNames = [reasons]string{
	"", "started", "election timeout", "asked", "TimeoutNow", "pre-vote won", "election won",
	"election lost", "higher term", "lower term", "leader heard", "quorum lost", "not a voter",
	"removed", "leader's lease held", "already voted", "log behind", "wrong incarnation",
	"malformed", "misrouted", "unexpected", "not a member", "stale", "two leaders in a term",
	"below commit", "entry missing", "conflict", "rejected", "unreachable", "compacted",
	"timeout", "leader changed", "peer closed", "overloaded", "told",
	"forgotten", "other lineage", "waiting for a disk", "priority",
}

// String names the reason in words.
func (r Reason) String() string { return name(reasonNames[:], int(r), "reason") }

// Event describes an action of the Node and its reason, for logs, metrics and traces.
type Event struct {
	Kind   EventKind
	Reason Reason
	Term   Term
	// Peer and Index depend on Kind, and are 0 if they do not apply.
	Peer  NodeID
	Index Index
	// Message is the type of the discarded message in an EventMessageDropped.
	Message MessageType
}

// String formats the event on one line: the kind, the reason in parentheses, and the non-zero
// fields.
func (e Event) String() string {
	s := e.Kind.String()
	if e.Message != MessageNone {
		s += " " + e.Message.String()
	}
	if e.Reason != ReasonNone {
		s += " (" + e.Reason.String() + ")"
	}
	if e.Peer != 0 {
		s += fmt.Sprintf(" peer=n%s", e.Peer)
	}
	if e.Index != 0 {
		s += fmt.Sprintf(" index=%d", e.Index)
	}
	return fmt.Sprintf("%s term=%d", s, e.Term)
}

func (n *Node) event(k EventKind, r Reason, peer NodeID, i Index) {
	n.out.Events = append(n.out.Events, Event{Kind: k, Reason: r, Term: n.term, Peer: peer, Index: i})
}

// drop discards a message by emitting an EventMessageDropped.
func (n *Node) drop(m *Message, r Reason) {
	n.out.Events = append(n.out.Events, Event{
		Kind: EventMessageDropped, Reason: r, Term: n.term, Peer: m.From, Message: m.Type,
	})
}
