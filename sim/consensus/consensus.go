// Package consensus is the interface between a replicated log and the simulator. Implement [Node] with Raft,
// Multi-Paxos, Viewstamped Replication or another protocol, and package harness runs the implementation under faults
// and checks it. docs/lab/protocols.md is the manual.
//
// A Node is a deterministic state machine. The host calls one method at a time, never from inside another method, and
// no simulated time passes during a call. A Node must not start goroutines, read a clock, use a global random source or
// a global variable, or act in the iteration order of a map.
//
// A scenario's settings "bandwidth" and "cpu" charge time for each message, before and after the calls.
//
// [Snapshotter], [Reader], [Viewer], [Campaigner] and [Sizer] are optional.
//
// # Design
//
// These protocols have their own driver, sim/consensus/internal/world, because the network, disk and checks of package
// sim know Holdfast's frames, files and actors. Package sim keeps the only parser of scenarios, and both drivers return
// a sim.Result, so sweeps and the explorer serve both. The cost is that a user's test compiles sim once.
//
//   - A protocol in another language is a process that exchanges JSON lines with the simulator
//     (sim/laboratory/external). The simulator imports only the seam sim/laboratory/remote. A search compares such
//     nodes by dumps or inputs, because a view omits state.
//   - Messages and records are Go values. The host copies them deeply, so a protocol needs no encoding and members
//     share no memory.
//   - The host owns the state machine. It compares each applied command with one common log. That log is also the order
//     of a linearization, so a stale read is reported when it is served, without a search.
//   - The interface has fixed members. Changes and transfers are an internal extension (sim/internal/membership) that
//     only the adapter of raft has, for manual steps and searches. Random changes run in sim, with the whole member.
//   - Checks see only consequences. The driver can't know which message is a vote, or which record must precede it. A
//     vote before its sync fails only when a term gets two leaders. Flexible quorums and unusual designs therefore
//     pass.
//   - Faults are timed. Such a consequence needs several faults in a row, so random runs time their faults to elections
//     and commits. A run records the faults with their times, and replays as an ordinary scenario.
package consensus

import (
	"math/rand/v2"
	"time"
)

// Protocol describes an implementation.
type Protocol struct {
	// Name identifies the protocol in reports and plots.
	Name string
	// New returns an empty Node. The host calls New at every start of a member, so only the disk survives a crash.
	New func() Node
	// Params lists the protocol's own parameters, such as quorum sizes, with their default values. A scenario
	// changes a parameter with "set Protocol.NAME VALUE", and the Node finds the value in [Config.Params].
	Params map[string]int
	// Validate, if not nil, refuses parameters or a cluster size before a run. It receives the Config of member 1.
	Validate func(Config) error
	// Quorum returns the number of connected members that the protocol needs for progress. Nil means a majority.
	// Only the liveness check uses that number.
	Quorum func(Config) int
	// NotRaft turns off the checks of Raft's invariants, so that another protocol can implement [Viewer].
	NotRaft bool
	// Majorities states that this Raft elects and commits with majorities, and that its [View] has the vote. A run then
	// fails as soon as a majority lacks a committed entry or the vote for a leader, before an election does the harm.
	Majorities bool
}

// ID identifies a member. The members of a cluster are numbered from 1; 0 means no member.
type ID int

// Command is a client's request. A protocol stores and transmits commands without interpreting them. Each request
// has a different command.
type Command string

// NoOp is the command that has no effect. A protocol may add it to the log at any time.
const NoOp Command = ""

// Node is one member of a cluster, from a start until the next crash.
type Node interface {
	// Start is the first call. records holds the member's durable records in the order of their writes, and is
	// empty at the first start. The state machine is empty after every start.
	Start(host Host, config Config, records []any)
	// Tick reports that [Config.Tick] has passed on the member's clock.
	Tick()
	// Receive delivers a message. The network may lose, delay, reorder and duplicate messages, and may deliver a
	// message after its sender or receiver has restarted. The network never alters a message.
	Receive(from ID, message any)
	// Propose asks the member to add a command to the log. If Propose returns false, the client tries another
	// member. If Propose returns true, the client gets its response when this member applies the command. An
	// accepted command may be forwarded to another member, and may be lost during a fault.
	Propose(command Command) bool
	// Synced reports that the write with this number and all earlier writes are durable. One call may cover
	// several writes.
	Synced(write uint64)
}

// Host is a member's network, disk and state machine. No method blocks or calls the Node.
//
// A message or a record is any Go value that consists of booleans, numbers, strings, structs, arrays, slices, maps,
// interfaces and pointers without cycles. Unexported fields are allowed. The host makes a deep copy during the call, so
// members never share memory. Traces show the name of a message's type and its fields; the optional methods
// Kind() string and String() string replace them.
type Host interface {
	// Send sends a message at once, even if earlier writes are not durable yet. A message from a member to itself
	// is delivered in a later call, and only a crash loses it.
	Send(to ID, message any)
	// Write appends a record to the member's disk, and returns the number of the write: 1, 2, 3 and so on after
	// each start. The host syncs in the background, and then calls [Node.Synced]. A power cut keeps a prefix of the
	// unsynced writes, which may be empty. A record is never torn.
	Write(record any) uint64
	// Replace is like Write, but the record atomically replaces all earlier records.
	Replace(record any) uint64
	// Apply passes a committed command to the state machine. The index is 1 after each start, and grows by 1 with
	// each call, so no-ops must be applied too. A command that is in the log twice takes effect only once.
	Apply(index uint64, command Command)
	// Restore replaces the state machine with a state that [Snapshotter.Snapshot] gave to any member. The index
	// must not be below the last applied index. The next Apply has index+1.
	Restore(index uint64, state []byte)
	// ServeRead responds to a read that [Reader.Read] accepted, from the current state of the state machine. It
	// ignores a read that has been served or has timed out.
	ServeRead(id uint64)
	// Rand returns the member's random source, which the run's seed determines.
	Rand() *rand.Rand
	// Logf adds a line to the trace and to the explorer. It doesn't change the run.
	Logf(format string, args ...any)
}

// Config holds a member's settings. They are the same at every start, but can differ between members.
type Config struct {
	// ID is this member. Members lists all members in ascending order, including this member.
	ID      ID
	Members []ID
	// Tick is the interval between two calls of [Node.Tick].
	Tick time.Duration
	// A member should suspect its leader after ElectionTicks + Rand().IntN(ElectionSpreadTicks) ticks of silence,
	// and a leader should send a message to each member every HeartbeatTicks. All three are at least 1. The faults
	// and the time limits of the liveness checks assume timeouts of about these lengths.
	ElectionTicks, ElectionSpreadTicks, HeartbeatTicks int
	// PreVote and CheckQuorum are the scenario's settings "prevote" and "checkquorum". A protocol may ignore them.
	PreVote, CheckQuorum bool
	// Params has a value for each name in [Protocol.Params].
	Params map[string]int
}

// Snapshotter is a Node that compacts its log.
type Snapshotter interface {
	// Snapshot provides the state after the command at index, which is the member's last applied index. The member
	// may discard its log up to index. It then passes the state to [Host.Restore] after a restart, and sends the
	// state to members that need the discarded commands. The states of two members at one index can have different bytes.
	Snapshot(index uint64, state []byte)
}

// Reader is a Node that serves linearizable reads without adding them to the log. Any other Node receives reads as
// ordinary commands.
type Reader interface {
	// Read starts a read, whose id is unique in the run and not 0. If Read returns false, the client tries another
	// member. Otherwise the member calls [Host.ServeRead] once it has applied every command that was committed
	// before this call. An accepted read may be dropped during a fault.
	Read(id uint64) bool
}

// Sizer is a message or a record that states its size, for example to account for signatures or erasure coding. The
// host estimates the size of any other value: strings and byte slices by their lengths, and integers as varints.
type Sizer interface {
	// SimulatedSize returns the bytes of the whole value, from 0 to 1 GiB. The host calls the method only on the
	// value that the Node passes, not on its fields.
	SimulatedSize() int
}

// Campaigner is a Node that supports the scenario action "campaign". Random runs don't use that action.
type Campaigner interface {
	// Campaign makes the member try to become the leader, as if its election timeout had elapsed.
	Campaign()
}
