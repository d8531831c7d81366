package raft

import (
	"errors"
	"math/rand/v2"
)

// Role is a member's state in the sense of Raft §5.1. Learner is not a role: a learner is a
// Follower that never campaigns.
type Role uint8

const (
	Follower Role = iota
	PreCandidate
	Candidate
	Leader
)

// Config holds the settings of a Node, which cannot change after New. All limits must be positive,
// except those on proposals.
type Config struct {
	ID NodeID
	// Boot is the number of times that this member has started, counting the current start. It is part of
	// every [ReadID] and [Epoch], which keeps them distinct across restarts.
	Boot uint64

	// ElectionTicks is the minimum election timeout. Each timeout is chosen at random from
	// [ElectionTicks, 2×ElectionTicks) (Raft §5.2, §9.3).
	ElectionTicks int
	// ElectionSpreadTicks, if not 0, changes the range of election timeouts to [ElectionTicks,
	// ElectionTicks+ElectionSpreadTicks). A narrow range causes split votes, and 1 removes the
	// randomness. It is meant for experiments.
	ElectionSpreadTicks int
	// HeartbeatTicks is the interval between heartbeats. It must be less than ElectionTicks.
	HeartbeatTicks int
	// ReadTimeoutTicks is how long a follower waits for the response to a ReadIndex request
	// before the read fails. It is raised to ElectionTicks if it is lower.
	ReadTimeoutTicks int
	// DisablePreVote turns PreVote off (thesis §9.6). A partitioned member then forces an election
	// when it reconnects. CheckQuorum still applies, and voters with a live leader still refuse
	// votes. A member that has observed slow disks during an election uses PreVote regardless
	// (ext_slow_disk.go).
	DisablePreVote bool
	// DisableCheckQuorum lets a leader keep its role without a quorum, and lets voters grant
	// votes while they have a live leader, as in etcd's Raft without CheckQuorum. Safety is
	// unaffected, but partial partitions disrupt the cluster. It is for experiments.
	DisableCheckQuorum bool
	// Rand is the only source of randomness.
	Rand *rand.Rand

	// MessageEntriesMax and MessageBytesMax bound one AppendEntries.
	MessageEntriesMax int
	MessageBytesMax   int
	// InflightMessagesMax and InflightBytesMax bound the AppendEntries that the leader has
	// pipelined to one follower and that the follower has not acknowledged yet.
	InflightMessagesMax int
	InflightBytesMax    int
	// UncommittedBytesMax bounds the payload of the leader's uncommitted entries. It separately
	// bounds the payload that is not yet durable on the leader, because followers can commit
	// entries before the leader has written them. At either limit, Propose returns ErrOverloaded.
	UncommittedBytesMax int
	// TailBytesMax and TailEntriesMax bound the applied entries that stay in memory for slightly
	// lagging followers. memory.go describes the bound on all entries in memory.
	TailBytesMax   int
	TailEntriesMax int

	// EntryBytesMax and ConfigurationBytesMax make the leader refuse a proposal that the driver could not send or store,
	// with ErrTooLarge. They don't apply to entries from the disk or from peers. 0 means no limit. Packages transport
	// and wal have constants with these names.
	//
	// EntryBytesMax bounds each command. ConfigurationBytesMax bounds the encoded configuration, with room reserved for
	// a lineage and for at least 64 bytes of context. A change that doesn't increase that size is always allowed, so
	// that an oversized configuration can shrink.
	EntryBytesMax         int
	ConfigurationBytesMax int

	// Extensions:

	// Incarnation is the ID of this member's disk. It must not be 0.
	Incarnation Incarnation
	// Nonce is a random number that the driver chooses at each start. Peers use it to detect that this
	// member's disk was rolled back, that is, replaced with an older copy (see [Epoch]). If Nonce is 0, peers
	// cannot detect a rollback of this member.
	Nonce uint64
	// Lineages gives the cluster a [Lineage], a random ID that distinguishes it from other clusters bootstrapped
	// with the same settings. The first election then needs every voter's vote, the first entry records the lineage
	// and the voters' disks, and Propose returns ErrNotReady until that entry is committed. If Lineages
	// is set, the driver must store and restore the Stamps fields of SnapshotMeta and DiskState.
	Lineages bool
	// FoundingVotes, if positive, is how many votes the first election needs with Lineages, in place of every voter's.
	// The election still needs a quorum. The first entry then records only the disks that the leader has seen, and
	// that many empty disks can found a second cluster while the other voters are unreachable.
	FoundingVotes int
	// RevisionFloor is the lowest revision at which this member's state machine may continue after the
	// cluster was restored from a backup. Raft does not interpret the value. If this member becomes the
	// restored cluster's first leader, it records at least this value in Lineage.RevisionFloor.
	RevisionFloor uint64
	// Format is the highest [Format] that this member reads. With Lineages, a new cluster starts in that format.
	Format Format
	// ReportTicks is the longest time that a starting member waits for the other voters to report their last
	// committed entries ([Node.Report]) before it votes or campaigns. If ReportTicks is 0, the member does
	// not wait.
	ReportTicks int
	// PeerClosedTicks staggers the campaigns that start when the leader's process exits
	// ([Node.PeerClosed]). The first voter in the order of succession campaigns immediately. The k-th voter after
	// it waits k × PeerClosedTicks, plus a random delay of up to PeerClosedTicks. 0 disables these
	// early campaigns, which is required if the driver serves reads from a leader lease.
	PeerClosedTicks int
	// SuspectTicks, if not 0, lets a follower campaign before the election timeout if its leader falls silent. The
	// follower waits for SuspectTicks, or for three times the longest recent silence if that is longer. SuspectTicks
	// should be a few heartbeat intervals. It has no effect without PreVote, or if PeerClosedTicks is 0.
	SuspectTicks int
	// Priority orders the successors of a leader, the highest first. A leader also transfers leadership to a voter
	// with a higher priority that has been healthy for at least 30 election timeouts. Members learn their peers'
	// priorities from [Node.Report].
	Priority int32
}

// DiskState is the durable state that a member finds at startup. For a new member, all fields are
// zero except the initial configuration in Snapshot.Config.
type DiskState struct {
	HardState HardState
	// Snapshot describes the snapshot from which the driver restored the state machine. The applied
	// index starts at Snapshot.Last.
	Snapshot SnapshotMeta
	// First and Last are the first and last index of the log on disk. In an empty log, First is
	// Last+1. First must not exceed Snapshot.Last.Index+1.
	First, Last Index
	// Prev is the index and term of the entry before First.
	Prev EntryID
	// Terms lists the first entry of each term in [First, Last], in order. From this list the Node
	// derives the term of every index without loading the entries.
	Terms []EntryID
	// Configs lists the configuration entries after Snapshot.Config, in order.
	Configs []ConfigAt
	// Tail holds the newest entries, which must be contiguous and end at Last. It may be empty.
	Tail []Entry

	// Extensions:

	// Peers records how much durable state each peer is known to have had, so that this member can detect a
	// peer that restarts with less. It is the last result of [Node.HighWaterMarks] that the driver stored.
	Peers []HighWaterMark
	// Stamps lists the stamps stored in the snapshot and in the entries after it. A [Stamp] is a random value
	// that identifies the leader of a term.
	Stamps Stamps
}

// Credit tells [Node.Output] how much work the driver can accept now. The Node keeps any further
// work for a later call.
type Credit struct {
	// Persist is true if the driver can start a write to its log.
	Persist bool
	// ApplyBytes bounds the payload of Output.Apply. If it is positive, at least one entry is
	// allowed, whatever its size.
	ApplyBytes int
}

// Output is the work that the driver must do now. The driver must process each list in order, but
// the lists are independent of each other. The driver owns the lists. Entries are shared with the
// Node's log and must not be modified.
type Output struct {
	// Persist is the next write, or nil. It is set only if Credit.Persist was true.
	Persist *Persist
	// Send lists messages to send immediately, without waiting for Persist. In particular, the
	// leader replicates entries while it writes them to its own disk (thesis §10.2.1).
	Send []Message
	// Apply lists contiguous committed entries for the state machine. Each entry is returned once.
	Apply []Entry
	// Restore, if set, is a snapshot from the leader whose installation is now durable. The driver
	// must replace the state machine with this snapshot before it processes Apply.
	Restore *SnapshotMeta
	// Reads lists the results of [Node.ReadIndex] calls.
	Reads []ReadReady
	// Load requests log entries that are no longer in memory. The driver reads them from disk and
	// calls [Node.Loaded].
	Load []LoadRequest
	// SendSnapshot lists the members to which the driver must stream its newest snapshot. The
	// driver reports the outcome with [Node.SnapshotSent].
	SendSnapshot []NodeID
	// Events describes state changes and their reasons, for logs and metrics. The Node does no
	// logging of its own.
	Events []Event

	// Extensions:

	// Fenced, if set, means that a peer has found that this member's disk lost votes or entries that it once
	// held. The driver must shut the member down. Fenced is never set if Config.Nonce is 0.
	Fenced *FenceNotice
}

// Persist is one write to the log. The driver must make all of it durable before it calls
// [Node.Persisted]. If the write fails, the driver must stop the member.
type Persist struct {
	Write Write
	// HardState is the complete current hard state, even if it has not changed.
	HardState HardState
	// Reset, if set, tells the driver to discard the whole log and continue after the snapshot's
	// last entry. The driver has already made the snapshot file durable.
	Reset *SnapshotMeta
	// Truncate, if not 0, tells the driver to remove the entries at and after this index before it
	// appends Entries.
	Truncate Index
	Entries  []Entry
	// Configs are the configurations among Entries, decoded.
	Configs []ConfigAt
	// MustSync is false if only HardState.Commit has changed. The driver may then acknowledge the
	// write without performing it, because the next write includes the commit index again.
	MustSync bool
	// After lists the messages that depend on this write, such as votes and acknowledgements. Once
	// the write is durable, the driver sends them and then calls [Node.Persisted]. If the write
	// fails, they must never be sent. The Node itself holds any dependent message that it creates
	// while the write is in flight, and returns that message in the first Output after Persisted.
	After []Message
}

// ReadReady is the result of [Node.ReadIndex]. If Err is nil, the read may be served once the state
// machine has applied Index. Otherwise Err is ErrNoLeader or ErrLeaderChanged.
type ReadReady struct {
	ID    ReadID
	Index Index
	// Term is the term of the leader that confirmed the read.
	Term Term
	Err  error
}

// LoadRequest asks the driver to read the log entries in [From, To]. The driver may return a prefix
// of them, to stay within BytesMax of payload, but must return at least one entry. Member is the
// follower that needs the entries, or 0 if the local state machine needs them. The Node waits for
// one request per member at a time. The driver must respond to every request with [Node.Loaded].
type LoadRequest struct {
	Member   NodeID
	From, To Index
	BytesMax int
}

// Loaded holds the log entries that the driver has read from disk in response to a [LoadRequest].
type Loaded struct {
	// Request is the request, unchanged.
	Request LoadRequest
	// Entries begin at Request.From.
	Entries []Entry
	// Compacted is true if the requested entries have been compacted. Entries is then empty.
	Compacted bool
}

// ConfigChange describes a membership change. Members that it does not list are unchanged. No
// member may be listed twice.
type ConfigChange struct {
	// Set lists the members to add or update. The Node ignores their OldVoter and Leaving fields, which it
	// manages itself. If Member.Incarnation, the ID of the member's disk, is 0, the current value is kept. A
	// voter's incarnation cannot be changed. If Member.Address is empty, the current address is kept.
	Set []Member
	// Remove removes members.
	Remove []NodeID
	// Context is opaque to raft, and is stored in the new configuration.
	Context []byte

	// Extensions:

	// Format raises the cluster's format. The change fails with [ErrFormatUnread] unless all members read that format.
	Format Format
}

// Errors that the Node's methods return. A method that fails leaves the Node unchanged.
var (
	// ErrNotLeader means that the operation requires the leader. Status.Leader names the leader, if
	// known.
	ErrNotLeader = errors.New("raft: not the leader")
	// ErrNoLeader means that no leader is known, or that the leader did not respond in time.
	ErrNoLeader = errors.New("raft: no leader")
	// ErrLeaderChanged means that a read failed because this member's leader changed or was lost, or because
	// the leader had too many forwarded reads waiting. The caller may retry.
	ErrLeaderChanged = errors.New("raft: leader changed")
	// ErrTransferring means that a leadership transfer is in progress. The transfer completes or is
	// aborted within an election timeout.
	ErrTransferring = errors.New("raft: leadership is being transferred")
	// ErrOverloaded means that Config.UncommittedBytesMax has been reached. The caller may retry
	// later.
	ErrOverloaded = errors.New("raft: too much uncommitted data")
	// ErrTooLarge means that a proposal exceeds Config.EntryBytesMax or ConfigurationBytesMax.
	ErrTooLarge = errors.New("raft: proposal is too large")
	// ErrConfigPending means that another membership change is in progress. Only one is allowed at
	// a time (thesis §4.1).
	ErrConfigPending = errors.New("raft: a configuration change is in progress")
	// ErrNotReady means that the leader cannot change the membership yet, because it has not
	// committed an entry in its term. For a command, it means that the cluster's [Lineage] is not committed yet.
	ErrNotReady = errors.New("raft: the leader has not committed in its term yet")
	// ErrBadTransferee means that the target of a leadership transfer is not another voter.
	ErrBadTransferee = errors.New("raft: transferee is not a voter")
	// ErrBadConfiguration is wrapped by every error that reports an invalid configuration.
	ErrBadConfiguration = errors.New("raft: bad configuration")
	// ErrLearnerNotCaughtUp means that a learner cannot be promoted, because it has less than 90%
	// of the leader's log, or lacks the entry that records its new disk.
	ErrLearnerNotCaughtUp = errors.New("raft: learner is not in sync with the leader")
)

// ProgressState is the mode in which the leader replicates to one follower.
type ProgressState uint8

const (
	// Probe means that the leader is searching for the last matching entry, and sends one
	// AppendEntries at a time.
	Probe ProgressState = iota
	// Replicate means that the leader pipelines entries without waiting for acknowledgements.
	Replicate
	// SnapshotTransfer means that a snapshot is being sent. The leader sends no entries meanwhile.
	SnapshotTransfer
)

// Progress is a leader's view of one member.
type Progress struct {
	ID            NodeID
	Learner       bool
	State         ProgressState
	Match, Next   Index
	InflightBytes int
	// RecentActive is true if the member has responded within the last election timeout.
	RecentActive bool
	// ActiveTicks is the number of ticks for which RecentActive has been continuously true. Like SilentTicks, it
	// stops at math.MaxInt/2.
	ActiveTicks int
	// SilentTicks is the number of ticks since the member's last response or, if it has not
	// responded, since this leader began replicating to it.
	SilentTicks int
	// Round is the latest heartbeat round that the member has acknowledged. Rounds are numbered
	// from 1 in each term.
	Round uint64

	// Extensions:

	// LowSpace is true if the member has reported that its disk is nearly full.
	LowSpace bool
}

// Status is a copy of a Node's state, for diagnostics and metrics.
type Status struct {
	ID          NodeID
	Role        Role
	Term        Term
	Vote        NodeID
	Leader      NodeID
	Commit      Index
	Applied     Index // as last reported through Node.Applied
	First, Last Index
	Persisted   Index
	Config      ConfigAt
	Transferee  NodeID
	Progress    []Progress // on the leader, sorted by ID
	// Committed is the configuration in effect at index Commit. It must not be modified.
	Committed  ConfigAt
	CommitTerm Term

	// Extensions:

	Incarnation Incarnation
	Stamps      Stamps
	// Conflict, if not 0, is the ID of a leader whose log contradicted this member's history, which is
	// possible only after disks have lost data. This member has then halted: it sends and accepts no
	// messages.
	Conflict NodeID
}
