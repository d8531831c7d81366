package raft

import "fmt"

// Term is a Raft term (Raft §5.1). Terms start at 1; 0 means that no election has happened.
type Term uint64

// Index is a position in the log. Indexes start at 1; 0 is the position before the first entry.
type Index uint64

// NodeID identifies a member of the cluster. 0 means no member.
type NodeID uint64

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
	// Incarnation identifies the member's disk, for an extension. It is 0 until a configuration entry records it.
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

	// Extensions:

	// Lineage identifies the cluster's history. It is zero if the cluster has no lineage yet.
	Lineage Lineage
	// Format is the version of the driver's data that the cluster uses.
	Format Format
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

	// Extensions:

	// Stamps identifies the leaders that wrote the entries up to Last (see [Stamp] and Config.Lineages).
	Stamps Stamps
}

// ReadID identifies one ReadIndex request. It includes the requester's boot number,
// so it is unique across restarts, and a delayed response cannot be mistaken for the response to a
// newer request (etcd #20418).
type ReadID struct {
	Node NodeID
	Boot uint64
	Seq  uint64

	// Extensions:

	Incarnation Incarnation
}
