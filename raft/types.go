package raft

import "fmt"

// Term is a Raft term (Raft §5.1). Terms start at 1; 0 means that no election has happened.
type Term uint64

// Index is a position in the log. Indexes start at 1; 0 is the position before the first entry.
type Index uint64

// NodeID identifies a member of the cluster. 0 means no member.
type NodeID uint64

// Incarnation is the ID of a member's disk, chosen at random when the member first starts with
// empty storage. A member that loses its disk returns with a new incarnation, so peers can tell
// that it no longer has its earlier votes and entries. The leader records ("binds") each member's
// incarnation in the configuration, where 0 means that none is recorded yet.
type Incarnation uint64

// Write is the sequence number of a [Persist]. Numbers start at 1 and increase strictly. The driver
// acknowledges writes in order.
type Write uint64

// String prints the id in hexadecimal, as etcd does.
func (id NodeID) String() string { return fmt.Sprintf("%x", uint64(id)) }

// EntryID identifies an entry by its term and index. Two logs that contain the same EntryID are
// identical up to that entry (Log Matching, Raft §5.3).
type EntryID struct {
	Term  Term
	Index Index
}

// String prints index@term, as the traces do.
func (id EntryID) String() string { return fmt.Sprintf("%d@%d", id.Index, id.Term) }

// EntryType determines how an entry's data is interpreted.
type EntryType uint8

const (
	// EntryNoop is the first entry that a leader appends in its term (Raft §8), unless a [Lineage] precedes it. Its data is empty
	// or a [Stamp].
	EntryNoop EntryType = iota
	// EntryCommand holds commands of the replicated state machine.
	EntryCommand
	// EntryConfig holds an encoded Configuration, effective when appended.
	EntryConfig
)

// Entry is a log entry. Its Data and CRC are computed once, and are written to the log and sent to
// peers unchanged.
//
// Invariants:
//  1. Index and Term never change after the leader has created the entry.
//  2. CRC covers Type, Index, Term and Data (see [EntryCRC]).
//  3. Data is immutable, so it may be shared.
type Entry struct {
	Index Index
	Term  Term
	Type  EntryType
	Data  []byte
	CRC   uint32
}

// ID returns the entry's term and index.
func (e Entry) ID() EntryID { return EntryID{Term: e.Term, Index: e.Index} }

// HardState is the state that must survive a crash, besides the log (Raft Figure 2, "Persistent
// state"). Commit is stored only as an optimization, and may be stale.
type HardState struct {
	Term   Term
	Vote   NodeID
	Commit Index
}

// Member describes one member of a Configuration.
type Member struct {
	ID NodeID
	// Incarnation identifies the member's disk. It is 0 until a configuration entry records it.
	Incarnation Incarnation
	// Voter is true if the member votes in this configuration or, if the configuration is joint, in
	// its new half (C-new).
	Voter bool
	// OldVoter is true if the member votes in the old half (C-old) of a joint configuration.
	OldVoter bool
	// Leaving is true, in a joint configuration, for a member that the final configuration removes.
	// It distinguishes removal from demotion to learner.
	Leaving bool
	// Joining is true for a member that was added as a voter, but remains a learner until it has caught up.
	// The driver then promotes it. Raft treats the member like any other learner.
	Joining bool
	// Address is opaque to raft: the member's peer URLs, comma-separated.
	Address string
}

// Learner reports whether the member receives the log but does not count toward any quorum.
func (m Member) Learner() bool { return !m.Voter && !m.OldVoter }

// Configuration is the cluster's membership (Raft §6). It takes effect when its entry is appended,
// not when the entry is committed, and is rolled back if the entry is truncated.
//
// Invariants:
//  1. Members is sorted by ID, without duplicates.
//  2. The configuration is joint exactly if some member is an OldVoter.
//  3. A member that is being removed remains listed, as Leaving, while the configuration is joint.
//  4. At least one member is a Voter, unless Members is empty. A joining member has an empty
//     configuration until it receives the cluster's.
type Configuration struct {
	Members []Member
	// Context is opaque to raft. The driver uses it to identify the request for the change. It is
	// copied from the joint configuration to the final configuration.
	Context []byte
	// Lineage identifies the cluster's history. It is zero if the cluster has no lineage yet.
	Lineage Lineage
}

// ConfigAt is a configuration together with the ID of the log entry that contains it. The initial
// configuration, which is the same on all members, has the zero EntryID.
type ConfigAt struct {
	At     EntryID
	Config Configuration
}

// SnapshotMeta describes a snapshot, which covers all entries up to and including Last.
type SnapshotMeta struct {
	Last   EntryID
	Config ConfigAt
	// Stamps identifies the leaders that wrote the entries up to Last (see [Stamp] and Config.Lineages).
	Stamps Stamps
}

// ReadID identifies one ReadIndex request. It includes the requester's incarnation and boot number,
// so it is unique across restarts, and a delayed response cannot be mistaken for the response to a
// newer request (etcd #20418).
type ReadID struct {
	Node        NodeID
	Incarnation Incarnation
	Boot        uint64
	Seq         uint64
}

// MessageType is the type of a [Message].
type MessageType uint8

// The message types. The table lists the fields that each type uses in addition to the header
// (Type, From, To, Incarnation, Term, Epoch and Lineage).
//
//	message             from → to          fields
//	RequestPreVote      any → voter        LogEnd                    (thesis §9.6)
//	RequestPreVoteReply voter → any        Reject
//	RequestVote         candidate → voter  LogEnd, Transfer          (Raft §5.2)
//	RequestVoteReply    voter → candidate  Reject
//	AppendEntries       leader → member    Prev, Stamp, Entries, Commit, Match (Raft §5.3)
//	AppendEntriesReply  member → leader    Match, Commit (only with lazy commit, see ext_lazy_commit.go);
//	                                       on rejection: Reject, RejectedPrev, Hint
//	Heartbeat           leader → member    Commit (≤ the member's match), Round, Match, Reject
//	HeartbeatReply      member → leader    Round; Reject: the member's disk is nearly full (ext_disk_space.go)
//	InstallSnapshot     leader → member    Snapshot: the file was received by the driver (Raft §7)
//	TimeoutNow          leader → voter     —                         (thesis §3.10)
//	ReadIndex           member → leader    Read                      (thesis §6.4)
//	ReadIndexReply      leader → member    Read, Commit; Reject
//	Announce            any → member       — (announces the sender's Epoch, see ext_rollback.go)
//	Disown              any → member       Fence: the receiver's disk was rolled back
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
	Announce
	Disown
	messageTypes // count
)

// Answers reports whether messages of this type are responses to requests.
func (t MessageType) Answers() bool {
	switch t {
	case RequestPreVoteReply, RequestVoteReply, AppendEntriesReply, HeartbeatReply, ReadIndexReply:
		return true
	}
	return false
}

// Message is a request or response between members. All types share one flat struct, which keeps
// encoding and tracing simple. The table at [MessageNone] lists the fields that each type uses; the
// other fields are zero.
type Message struct {
	Type        MessageType
	From, To    NodeID
	Incarnation Incarnation // the sender's
	Term        Term        // the sender's term; in a pre-vote request or grant, the proposed term
	Epoch       Epoch       // the sender's boot number and startup state
	Lineage     uint64      // ID of the sender's cluster history (see Lineage), or 0

	// LogEnd is the candidate's last log entry, in a vote or pre-vote request.
	LogEnd EntryID
	// Transfer is true in a vote request that results from a leadership transfer. Voters consider
	// such a request even if they have a live leader.
	Transfer bool

	// Prev is the entry just before Entries.
	Prev    EntryID
	Entries []Entry
	// Stamp, in an AppendEntries, is the value of the last [Stamp] (the random ID of a term's leader) at or
	// before Prev in the sender's log, or 0. The follower uses it to detect a divergent history.
	Stamp uint64
	// Commit is the sender's commit index. A Heartbeat caps it at the recipient's match index. In a
	// ReadIndexReply, it is the read index.
	Commit Index

	// Reject is true in a response that refuses the request. In a HeartbeatReply, it means instead
	// that the sender's disk is nearly full. In a Heartbeat to such a member, it means that a quorum has space.
	Reject bool
	// Match, in an AppendEntriesReply, is the index up to which the follower's log is durable and matches the
	// leader's. In a message from the leader, Match is the leader's own last durable index. Followers record
	// that index, so that they can detect if the leader's disk later loses entries (ext_rollback.go).
	Match Index
	// RejectedPrev is the Prev field of the rejected AppendEntries.
	RejectedPrev EntryID
	// Hint, in a rejection, is the follower's last entry that could still match the leader's log.
	Hint EntryID

	// Round is the number of a heartbeat round within the leader's term (heartbeat.go).
	Round uint64
	Read  ReadID

	// Unsynced marks a message whose term or entries may not be durable on the sender, and which therefore counts toward
	// no quorum. Only an AppendEntriesReply, HeartbeatReply or ReadIndex can be unsynced (ext_stalled_disk.go).
	Unsynced bool

	// Snapshot describes a snapshot file that the receiver's driver has already stored.
	Snapshot *SnapshotMeta

	// Fence, in a Disown message, is the evidence that the receiver's disk was rolled back.
	Fence *Fence
}
