package raft

// MessageType is the type of a [Message].
type MessageType uint8

// The message types. The table lists the fields that each type uses in addition to Type, From, To and Term.
// ext_message.go lists the additions of the extensions.
//
//	message             from → to          fields
//	RequestPreVote      any → voter        LogEnd                    (thesis §9.6)
//	RequestPreVoteReply voter → any        Reject
//	RequestVote         candidate → voter  LogEnd, Transfer          (Raft §5.2)
//	RequestVoteReply    voter → candidate  Reject
//	AppendEntries       leader → member    Prev, Entries, Commit     (Raft §5.3)
//	AppendEntriesReply  member → leader    Match; or Reject, RejectedPrev, Hint
//	Heartbeat           leader → member    Commit (≤ the member's match), Round
//	HeartbeatReply      member → leader    Round
//	InstallSnapshot     leader → member    Snapshot: the file was received by the driver (Raft §7)
//	TimeoutNow          leader → voter     —                         (thesis §3.10)
//	ReadIndex           member → leader    Read                      (thesis §6.4)
//	ReadIndexReply      leader → member    Read, and ReadIndex() or Reject
const (
	MessageNone MessageType = iota
	RequestPreVote
	RequestPreVoteReply
	RequestVote
	RequestVoteReply
	AppendEntries
	AppendEntriesReply
	Heartbeat
	HeartbeatReply
	InstallSnapshot
	TimeoutNow
	ReadIndex
	ReadIndexReply

	// Extensions:

	Announce
	Disown
)

// messageTypes is the number of message types.
const messageTypes = Disown + 1

// IsResponse reports whether messages of this type are responses to requests.
func (t MessageType) IsResponse() bool {
	switch t {
	case RequestPreVoteReply, RequestVoteReply, AppendEntriesReply, HeartbeatReply, ReadIndexReply:
		return true
	}
	return false
}

// Message is a request or response between members. All types share one flat struct, which keeps
// encoding and tracing simple. The table at [MessageNone] lists the fields that each type uses.
type Message struct {
	Type     MessageType
	From, To NodeID
	Term     Term // the sender's term; in a pre-vote request or grant, the proposed term

	// LogEnd is the candidate's last log entry, in a vote or pre-vote request: the paper's lastLogIndex and lastLogTerm.
	LogEnd EntryID
	// Transfer is true in a vote request that results from a leadership transfer. Voters consider
	// such a request even if they have a live leader.
	Transfer bool

	// Prev is the entry just before Entries: the paper's prevLogIndex and prevLogTerm.
	Prev    EntryID
	Entries []Entry
	// Commit is the leader's commit index: the paper's leaderCommit. A Heartbeat caps it at the recipient's match index.
	Commit Index

	// Reject is true in a response that refuses the request. It negates the paper's voteGranted and success.
	Reject bool
	// Match, in an AppendEntriesReply, is the index up to which the follower's log is durable and matches the leader's.
	Match Index
	// RejectedPrev is the Prev field of the rejected AppendEntries.
	RejectedPrev EntryID
	// Hint, in a rejection, is the follower's last entry that could still match the leader's log.
	Hint EntryID

	// Round is the number of a heartbeat round within the leader's term (heartbeat.go).
	Round uint64
	// Read identifies the request in a ReadIndex message and in its response.
	Read ReadID

	// Snapshot describes a snapshot file that the receiver's driver has already stored.
	Snapshot *SnapshotMeta

	// Extensions:

	Incarnation Incarnation // ID of the sender's disk
	Epoch       Epoch       // the sender's boot number and startup state
	Lineage     uint64      // ID of the sender's cluster history (see Lineage), or 0
	// Stamp, in an AppendEntries, is the value of the last [Stamp] (the random ID of a term's leader) at or
	// before Prev in the sender's log, or 0. The follower uses it to detect a divergent history.
	Stamp uint64
	// Unsynced marks a message whose term or entries may not be durable on the sender, and which therefore counts toward
	// no quorum. Only an AppendEntriesReply, HeartbeatReply or ReadIndex can be unsynced (ext_stalled_disk.go).
	Unsynced bool
	// Fence, in a Disown message, is the evidence that the receiver's disk was rolled back.
	Fence *Fence
}

// ReadIndex returns the read index of a ReadIndexReply. The field Commit carries that index.
func (m *Message) ReadIndex() Index { return m.Commit }

func (m *Message) setReadIndex(i Index) { m.Commit = i }
