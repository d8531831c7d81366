package replica

import (
	"errors"
	"math/rand/v2"

	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/auth"
	"github.com/holdfast-db/holdfast/server/state"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/vfs"
	"github.com/holdfast-db/holdfast/wal"
)

// Config is fixed for the life of a Replica. Times are in ticks; the driver
// says how long a tick is (TickMicros) and sends a TickEvent when some have passed.
type Config struct {
	// FS is the file system. Here and in every function of this package, nil means [vfs.OS].
	FS  vfs.FS
	Dir string // holds snapshots, and LOCK, super and segments unless LogDir is set
	// LogDir, if set, holds the log, for a disk of its own.
	LogDir string

	Member  raft.NodeID
	Cluster uint64
	// Initial is the first configuration of a new cluster, alike on all its
	// members. A joining member starts with the configuration that the cluster
	// gives it: the one that includes the member, at index 0, is never used to vote.
	Initial raft.Configuration
	// Incarnation is that of a new member; 0: drawn. A readmitted one has asked for its own.
	Incarnation raft.Incarnation
	// Lineages says that the driver sends a PeerReportEvent for each connection. The cluster
	// then gets a lineage, and a starting member waits for the reports before it votes.
	Lineages bool
	// RevisionFloor is the revision at which a restored cluster continues if this member is
	// its first leader. It must exceed every revision of earlier restores of the same backup.
	RevisionFloor int64
	// Rand is the only source of randomness: incarnation, salts, timeouts.
	Rand *rand.Rand

	TickMicros int64
	// LateTicks is by how many ticks an actor's clock may lag behind true time when
	// it takes an event: one for the grid, and those that the driver may hold back. A
	// lease gets them on top of its TTL, so that it never ends early.
	LateTicks      int
	ElectionTicks  int
	HeartbeatTicks int
	PeerClosedTick int // ticks of delay per rank after PeerClosed; 0: off
	// DisablePreVote lets campaigns begin without asking whether they can be won.
	DisablePreVote bool
	// ElectionSpreadTicks and DisableCheckQuorum are raft.Config's, for the simulator's experiments.
	ElectionSpreadTicks int
	DisableCheckQuorum  bool
	// ShortFirstWait shortens the first election timeout to two heartbeats and
	// its random part once a quorum can be reached.
	ShortFirstWait bool
	// RequestTimeoutTicks bounds how long a request waits for its answer.
	RequestTimeoutTicks int

	Sync         wal.Policy
	SegmentBytes int64

	// BatchPolicy names a policy of package batch; "" is the default. Sync applies in addition.
	BatchPolicy string
	// Clock returns the member's monotonic time in microseconds. Only a BatchPolicy other than the
	// default reads it. If Clock is nil, that policy's time advances in ticks.
	Clock func() int64

	// BatchCommandsMax and BatchBytesMax bound one log entry.
	BatchCommandsMax int
	BatchBytesMax    int
	// PendingMax bounds the requests that wait on this member.
	PendingMax int
	// ApplyGapMax: with more committed entries than this not yet applied, new
	// requests are refused with ErrTooManyRequests.
	ApplyGapMax int
	// CheckpointTicks is the time between two checkpoints of a lease; 0: none are
	// made. Those that others made count all the same.
	CheckpointTicks int
	// PriorityRevoke lets revocations of leases pass up to twice that.
	PriorityRevoke bool
	// ApplyBytesMax bounds what the apply actor was handed and hasn't applied.
	ApplyBytesMax int

	// A snapshot is taken when the log since the last one exceeds
	// max(SnapshotLogBytesMin, a quarter of the last snapshot's size), or the changes since then, as the
	// quota counts them, max(SnapshotLogBytesMin, a quarter of the state). While little is written, much
	// less is enough now and then (snapshots.go).
	SnapshotLogBytesMin int64
	// SnapshotBenches may be shared by replicas that one goroutine runs; nil: the
	// replica's own.
	SnapshotBenches *snapshot.Benches
	// CatchUpEntries are kept in the log below a snapshot for slow followers, as far as they
	// fit into half of QuotaBytes or into SnapshotLogBytesMin.
	CatchUpEntries int

	// Raft's own limits.
	MessageEntriesMax, MessageBytesMax    int
	InflightMessagesMax, InflightBytesMax int
	UncommittedBytesMax                   int
	TailBytesMax, TailEntriesMax          int

	// HashEntries: members compare their states after each entry whose index is a multiple
	// of it. It must be the same on all; 0: never.
	HashEntries int

	// ScrubTicks is the time between two scrub passes, in which cold segments of the log
	// and snapshots are read once through; 0: never. A piece of 256 KiB is read each
	// ScrubPauseTicks.
	ScrubTicks, ScrubPauseTicks int

	// AuthChanged, if set, is called whenever users, roles or permissions have
	// changed, on the apply actor's turn, before anything that is applied later
	// shows; TokenAssigned with each login.
	AuthChanged   func(*auth.View)
	TokenAssigned func(state.Token)

	// LoadRunner, if set, lets snapshots be decoded in parallel when they are
	// loaded; nil: one block after the other. What is loaded is the same.
	LoadRunner snapshot.Runner

	// WatchFragmentBytes splits large watch responses of watchers that ask for it.
	WatchFragmentBytes int
	// RemovalTicks is how long a member that one other refuses as removed waits for a
	// third that still counts it (see removal).
	RemovalTicks int
	// WatchProgressTicks is the period of progress notifications.
	WatchProgressTicks int

	// HistoryChunkBytes is the size of a full-grown chunk of history; what lies
	// scattered in old ones is rewritten by compaction.
	HistoryChunkBytes int
	// WatchStepEvents and CompactStepKeys bound what the apply actor does for
	// watchers that are behind, and for compaction, between two looks at its queue.
	WatchStepEvents, CompactStepKeys int
	// QuotaBytes is the size that clients may fill; 0: no limit. It changes no result. Compactions and snapshots
	// hurry when the memory that they will free is a large part of it.
	QuotaBytes int64
}

// Actor is one of the three state machines of a Replica. The driver gives it
// events one at a time, then Flush once its queue is drained: that is where
// batches form. Neither blocks, and neither may run concurrently with itself;
// different actors may run concurrently.
type Actor interface {
	Step(ev Event, out *Output)
	Flush(out *Output)
}

// ActorID names an actor within its Replica.
type ActorID uint8

const (
	ToCore ActorID = iota
	ToLog
	ToApply
)

// Event is an input of an actor: one of the types whose name ends in Event.
type Event interface{ actor() ActorID }

// Output collects what the driver must do, in order within each list. Events
// to actors must be delivered in order and exactly once, for as long as the
// process lives.
type Output struct {
	// Events to other actors (or the same).
	Events []Event
	// Frames to send; may be lost.
	Frames []OutFrame
	// Jobs to run, each to its end or to the process's.
	Jobs []Job
	// Timers to run down, then to deliver their event.
	Timers []Timer
	// Snapshots to stream to members; each ends with a SnapshotSentEvent.
	Snapshots []SnapshotOrder
	// Peers, if not nil, is the new address book.
	Peers *raft.Configuration
	// Removed: the other members have removed this one, which must end. (A member
	// that has applied its removal finds it in its state.)
	Removed bool
	// HandOver: this leader began to hand leadership over by itself, for this reason.
	HandOver HandOverReason
	// Damage lists places on this member's disk that it has found damaged while it
	// runs. Healed tells when a new snapshot stands for all that was found.
	Damage []Damage
	Healed Healed
	// PolicyError reports the batching policy's first invalid decision, which was ignored.
	PolicyError error
	// Trace is what raft decided and why.
	Trace []raft.Event
	// Fatal stops the process: a failed disk, or data that can't be trusted.
	Fatal error
}

// Reset empties the output and keeps its memory, for the next turn. What it held
// must have been carried out or copied.
func (o *Output) Reset() {
	events, frames, jobs, timers, snapshots, trace := o.Events, o.Frames, o.Jobs, o.Timers, o.Snapshots, o.Trace
	clear(events)
	clear(frames)
	clear(jobs)
	clear(timers)
	clear(snapshots)
	*o = Output{} // faster than copying a literal
	o.Events, o.Frames, o.Jobs, o.Timers, o.Snapshots, o.Trace = events[:0], frames[:0], jobs[:0], timers[:0], snapshots[:0], trace[:0]
}

// OutFrame is an encoded frame on its way to a member.
type OutFrame struct {
	To    raft.NodeID
	Frame []byte
	// Answers: the frame answers one of the receiver's.
	Answers bool
}

// Job is work that takes long. Step does a slice of it, on no actor's state,
// and reports when all is done; then the driver delivers JobDoneEvent to Owner.
type Job struct {
	Name  string
	Owner ActorID
	Step  func() (done bool, err error)
	// Finish runs on the owner, by JobDoneEvent.
	Finish func(err error, out *Output)
	// Urgent, if set, may be called between two Steps. It reports that the job holds so much memory or
	// disk space that it should not pause for other work.
	Urgent func() bool
}

// Timer asks for Event after Micros microseconds.
type Timer struct {
	Micros int64
	Event  Event
}

// SnapshotOrder asks the driver to stream the member's snapshot file Last
// (OpenSnapshot) to a member.
type SnapshotOrder struct {
	To   raft.NodeID
	Term raft.Term
	Last raft.EntryID
}

// Events to the core.
type (
	// TickEvent: time has passed, by the clock; Ticks says how much (0: one tick).
	// Every actor gets its own, before the events that came by then.
	TickEvent struct {
		To    ActorID
		Ticks int
	}
	// FrameEvent: a frame has arrived from a member. Made by DecodeFrame.
	FrameEvent struct {
		from    raft.NodeID
		message *raft.Message
		forward *forwardBatch
		answers *answerBatch
	}
	// SubmitEvent: requests of this member's clients.
	SubmitEvent struct{ Requests []*Request }
	// PersistedEvent: the write and all before it are durable.
	PersistedEvent struct {
		Write raft.Write
		Stats wal.Stats
	}
	// LoadedEvent answers a load of older entries.
	LoadedEvent struct {
		Loaded raft.Loaded
		damage *wal.CorruptError // why they can't be read; nil: they can, or are compacted
	}
	// AppliedEvent: the state machine stands at Index; Bytes of credit return;
	// no own request below PendingFrom still waits for its outcome; of the reads that
	// the core has passed on, about so many were answered since the start. Watched:
	// clients watch keys here, or have lately read what is applied here. ManyChanges:
	// a start would take long to make those since the last snapshot again, however
	// short their log is.
	AppliedEvent struct {
		Index       raft.Index
		Bytes       int
		PendingFrom uint64
		Answered    uint64
		Watched     bool
		ManyChanges bool
	}
	// SnapshotArrivedEvent: the file of a peer's snapshot, of so many bytes, is complete,
	// verified and durable in this member's directory.
	SnapshotArrivedEvent struct {
		From        raft.NodeID
		Incarnation raft.Incarnation
		Term        raft.Term
		Meta        raft.SnapshotMeta
		Bytes       int64
	}
	// SnapshotSentEvent ends a SnapshotOrder. Unreadable: it failed for this
	// member's own file, which is damaged, or gone.
	SnapshotSentEvent struct {
		To         raft.NodeID
		Last       raft.EntryID
		OK         bool
		Unreadable bool
	}
	// PeerClosedEvent: the member's process is gone. Package transport/tcp describes
	// how a link finds out; see raft.Node.PeerClosed for what follows.
	PeerClosedEvent struct{ Peer raft.NodeID }
	// PeerUnreachableEvent: frames to the member were lost.
	PeerUnreachableEvent struct{ Peer raft.NodeID }
	// PeerConnectedEvent: frames to the member get through from now on. With FirstRelease
	// its process is of the first release, and doesn't know all that can be asked.
	PeerConnectedEvent struct {
		Peer         raft.NodeID
		FirstRelease bool
	}
	// PeerReportEvent carries what a peer said in its Hello.
	PeerReportEvent struct{ Report raft.PeerReport }
	// HoldFoundingEvent sets or clears the hold of raft.Node.HoldFounding.
	HoldFoundingEvent struct{ Hold bool }
	// PeerRefusedEvent: the member refuses a connection, for it has applied that this
	// one was removed. With Other it refuses this process alone, and says which one
	// counts for this member.
	PeerRefusedEvent struct {
		Peer  raft.NodeID
		Other string
	}
	// OtherDiskEvent: other members refuse this one, for they know it with another disk: a
	// majority of them, or By alone, which counts only for a member that begins a cluster.
	OtherDiskEvent struct{ By raft.NodeID }
	// OutvotedEvent: a majority has another state after the entry At than this member.
	OutvotedEvent struct{ At raft.EntryID }
	// JobDoneEvent returns a job to its owner.
	JobDoneEvent struct {
		Job Job
		Err error
	}
)

// Events to the log actor, from the driver.
type (
	// CopiesEvent asks for entries that another member has lost. Done gets those that are
	// intact here, from the first on, as many as one answer holds.
	CopiesEvent struct {
		Wanted wal.Wanted
		Done   func([]raft.Entry)
	}
)

// Events to the apply actor, from the driver.
type (
	// ReadLocalEvent asks for a view of what is applied now (serializable).
	ReadLocalEvent struct{ Request *Request }
	// WatchOpenEvent opens a client's watch stream. Sink is called by the apply
	// actor and must not block.
	WatchOpenEvent struct {
		Stream mvcc.StreamID
		Sink   func([]mvcc.WatchResponse)
	}
	// WatchCreateEvent, WatchCancelEvent and WatchProgressEvent are the
	// client's three requests.
	WatchCreateEvent struct {
		Stream  mvcc.StreamID
		Request mvcc.WatchRequest
		// Session is the login whose permissions count, for all watches of the stream.
		Session auth.Session
	}
	WatchCancelEvent struct {
		Stream mvcc.StreamID
		ID     mvcc.WatchID
	}
	WatchProgressEvent struct{ Stream mvcc.StreamID }
	// WatchGrantEvent: the stream can take so much more.
	WatchGrantEvent struct {
		Stream mvcc.StreamID
		Credit mvcc.Credit
	}
	// WatchCloseEvent ends a stream and all its watchers.
	WatchCloseEvent struct{ Stream mvcc.StreamID }
)

// RequestKind is what a client asks for.
type RequestKind uint8

const (
	// Write goes through the log: Body is state.AppendBody's.
	Write RequestKind = iota
	// Read answers with a View that is at least as new as every write that was
	// acknowledged before the request came (linearizable).
	Read
	// KeepAlive renews Lease, on the leader.
	KeepAlive
	// TimeToLive asks the leader for Lease's remaining TTL.
	TimeToLive
	// Reconfigure changes the members by raft's own terms, on the leader.
	Reconfigure
	// TransferLeader hands leadership to Member (0: to the best voter).
	TransferLeader
	// ChangeMember is Body, an encoded MemberChange, through any member.
	ChangeMember
)

// Request is one client's. It is answered exactly once, unless the process
// ends first.
type Request struct {
	Kind   RequestKind
	Body   []byte
	Caller auth.Caller // of a Write
	Lease  int64
	Change *raft.ConfigChange
	Member raft.NodeID
	// Done gets the answer, on an actor's turn: it must not block.
	Done func(Reply)
	// Client, if set, returns an error once the client of a Write has given up. A Write that is
	// still waiting for a leader then is answered with that error and never proposed.
	Client interface{ Err() error }

	id       state.RequestID
	deadline uint64 // tick
	sentTo   raft.NodeID
	away     bool   // it was sent to the leader, another member
	again    uint64 // 1 + the tick in which it was last sent again
	term     raft.Term
	// firstRound is the raft.ReadID.Seq of the first quorum round that began after the request
	// arrived; 0: none yet. That round and every later round can confirm the request.
	firstRound uint64
	// newAt, of a ChangeMember: 1 + the index of the configuration up to which the
	// request is known not to have been made.
	newAt raft.Index
}

// Reply is the answer. Err is one of this package's errors (the request may
// or may not have happened: see each), state.ErrNoSpace if this member's disk
// is full (it has not happened), or nil.
type Reply struct {
	Err    error
	Result *state.Result // Write, Reconfigure, ChangeMember
	View   *state.View   // Read
	// TTL is what remains of the lease, in seconds; -1: there is no such lease.
	TTL int64
	// GrantedTTL is what the lease was granted for. After a KeepAlive 0: a
	// checkpoint stands, which must be taken back (a LeaseCheckpointRequest with 0)
	// before the client may rely on the TTL.
	GrantedTTL int64
	Term       raft.Term
}

// Errors of a Reply. "Ambiguous" means that the request may have happened or
// may still happen; with the others it has not and will not.
var (
	ErrNoLeader            = errors.New("replica: no leader")
	ErrNotLeader           = errors.New("replica: not the leader")
	ErrLeaderChanged       = errors.New("replica: leader changed")                                                 // reads only
	ErrTimeout             = errors.New("replica: request timed out")                                              // ambiguous
	ErrTimeoutLeaderFailed = errors.New("replica: request timed out, possibly due to leader failure")              // ambiguous
	ErrTimeoutConnLost     = errors.New("replica: request timed out, possibly due to connection lost")             // ambiguous
	ErrTimeoutApplied      = errors.New("replica: request timed out, waiting for the applied index took too long") // reads only
	ErrTooManyRequests     = errors.New("replica: too many requests")
	ErrStopped             = errors.New("replica: stopped") // ambiguous
	ErrUnhealthy           = errors.New("replica: cluster is unhealthy")
)
