package replica

import (
	"github.com/holdfast-db/holdfast/member/internal/snapshotpolicy"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// Events that actors send to each other. Drivers deliver them without inspecting them.
type (
	// writeEvent (core → log) asks to make Persist durable. The response is a PersistedEvent. Unless
	// EntriesMax is 0, one sync covers at most that many entries.
	writeEvent struct {
		Persist    *raft.Persist
		EntriesMax int
	}
	// loadEvent (core → log) asks to read entries that Raft no longer holds in memory. The response is a LoadedEvent.
	loadEvent struct{ Request raft.LoadRequest }
	// compactEvent (core → log) asks to compact the WAL for a durable snapshot. The response is a compactedEvent.
	compactEvent snapshotpolicy.Compaction
	// retireEvent (core → log) reports that the log and the state continue from the installed snapshot Last,
	// so older snapshot files can be deleted.
	retireEvent struct{ Last raft.EntryID }
	// compactedEvent (log → core) reports that the WAL has been compacted for the snapshot Meta and now starts at the
	// index First. Stats.BytesSinceSnapshot, which triggers the next snapshot, now counts from Meta.
	compactedEvent struct {
		snapshotpolicy.Compacted
		Stats wal.Stats
	}
	// walFullEvent (log → core) reports, about once per second, that the disk has no space for another segment. Refusing
	// is true if the WAL's reserve is running out too.
	walFullEvent struct {
		Use      snapshotpolicy.WALUse
		Refusing bool
	}
	// reclaimEvent (core → log) asks to delete files of a full disk without a new snapshot. The response is a reclaimedEvent.
	reclaimEvent snapshotpolicy.Reclamation
	// reclaimedEvent (log → core) reports whether files were deleted.
	reclaimedEvent snapshotpolicy.Reclaimed
	// resumeGrowingEvent (core → log) ends the reservation of space for a snapshot.
	resumeGrowingEvent struct{}
	// sparesEvent (core → log) sets the maximum number of spare segments.
	sparesEvent struct{ Max int }
	// damagedEvent (log → core) reports corrupt data that a new snapshot must replace. If Snapshot is set, that
	// snapshot's file is corrupt or missing. If Snapshot is zero, the WAL is corrupt and must be compacted through the
	// index To.
	damagedEvent struct {
		Snapshot raft.EntryID
		To       raft.Index
	}
	// highWaterMarksEvent (core → log) asks to save Peers in the WAL's superblock. Each mark is the most advanced state
	// that this member has seen of a peer, and serves to detect a rollback of that peer's disk. If Fenced is set, the
	// process exits with that error once the superblock is written.
	highWaterMarksEvent struct {
		Peers  []raft.HighWaterMark
		Fenced error
	}
	// copiedEvent (core → log) asks to exit with Err, because another process is running as the same member. Unheard
	// means that no peer has sent this process a frame. The log actor then first undoes this start's increment of the
	// boot number (see Log.exitDuplicate).
	copiedEvent struct {
		Err     error
		Unheard bool
	}
	// marksTakenEvent (log → core) acknowledges a highWaterMarksEvent, so that the core may send the next.
	marksTakenEvent struct{}
	// diskLowEvent (log → core) reports whether the disk is full and the WAL's preallocated reserve is running out.
	diskLowEvent struct{ Low bool }
	// stuckEvent (log → core) reports that the write in flight is waiting for disk space.
	stuckEvent struct{}
	// promiseEvent (core → log) asks to make a term and vote durable while WAL writes wait for disk space.
	// The response is a promisedEvent.
	promiseEvent struct{ Hard raft.HardState }
	// promisedEvent (log → core) reports that the term and vote are durable.
	promisedEvent struct{ Hard raft.HardState }
	// gatheredEvent (core → core, by timer) reports that a delay set by the batching policy has elapsed.
	gatheredEvent struct{ Timer uint64 }
	// proposeEvent (apply → core) carries lease expirations or checkpoints, for which no client waits. The
	// core drops them unless this member still leads in Term.
	proposeEvent struct {
		Term     raft.Term
		Commands []state.Encoded
	}

	// applyEvent (core → apply) carries consecutive committed entries.
	applyEvent struct {
		Entries []raft.Entry
		Bytes   int
		// Shared lists the entries to which the MVCC history may refer (see soleEntries).
		Shared []raft.Index
		// CommittedAt is the Timing.Agreed of the last entry.
		CommittedAt int64
	}
	// restoreEvent (core → apply) asks to replace the state with an installed snapshot.
	restoreEvent struct{ Meta raft.SnapshotMeta }
	// registerEvent (core → apply) hands over client requests that have been proposed or forwarded to the leader. The
	// apply actor replies to each request when its command is applied or its deadline passes. Now is the core's
	// current tick, for converting the deadlines (see Apply.fromCore).
	registerEvent struct {
		Requests []*Request
		Now      uint64
	}
	// refusedEvent (core → apply) reports that the member believed to be the leader did not propose the pending
	// request with sequence number Seq. Unless Err is set, the request is resent and the client doesn't see the
	// refusal, because another attempt may have been proposed, possibly by another leader.
	//
	// The resend waits for the next tick if the leader was overloaded (Later). It also waits if the request has
	// already been resent in this tick, so that a network that duplicates frames can't multiply requests.
	refusedEvent struct {
		Seq   uint64
		Later bool
		Err   error // if not nil, the request fails with this error
	}
	// resendEvent (core → apply) asks to resend the pending writes and membership changes, which may have been
	// lost with the previous leader or with a connection.
	resendEvent struct {
		LastRetry uint64 // the Number of the last retryEvent that the core has received
	}
	// retryEvent (apply → core) asks to send a pending request to the leader again. Request is a copy whose Done is
	// nil, because the apply actor keeps the original and replies to the client.
	retryEvent struct {
		Number  uint64   // counts these events, from 1
		Request *Request // its deadline is not set
		Left    uint64   // ticks until its deadline
		Later   bool     // resend at the next tick
	}
	// askAgainEvent (apply → core) returns a local KeepAlive or TimeToLive request that this member
	// couldn't serve because it lost leadership. The core forwards the request to the next leader.
	askAgainEvent struct {
		Request *Request
		Left    uint64 // ticks until its deadline
	}
	// readyEvent (core → apply) carries reads and lease requests for which a quorum has confirmed the leader. The
	// apply actor serves them once it has applied Index. Now is the core's current tick, for converting the deadlines
	// (see Apply.fromCore).
	readyEvent struct {
		Index    raft.Index
		Term     raft.Term
		Now      uint64
		Requests []*Request
	}
	// leadEvent (core → apply) reports that this member leads in Term or, if Term is 0, no longer leads.
	leadEvent struct{ Term raft.Term }
	// snapshotEvent (core → apply) asks to start a snapshot of the applied state. Urgent sets Job.Urgent.
	snapshotEvent struct{ Urgent bool }
	// continueEvent (apply → apply) triggers the next step of background work (see Apply.workSlice).
	continueEvent struct{}
)

// passed returns the number of elapsed ticks.
func (e TickEvent) passed() uint64 { return uint64(max(e.Ticks, 1)) }

func (e TickEvent) actor() ActorID          { return e.To }
func (FrameEvent) actor() ActorID           { return ToCore }
func (SubmitEvent) actor() ActorID          { return ToCore }
func (PersistedEvent) actor() ActorID       { return ToCore }
func (LoadedEvent) actor() ActorID          { return ToCore }
func (AppliedEvent) actor() ActorID         { return ToCore }
func (SnapshotArrivedEvent) actor() ActorID { return ToCore }
func (SnapshotSentEvent) actor() ActorID    { return ToCore }
func (PeerClosedEvent) actor() ActorID      { return ToCore }
func (PeerUnreachableEvent) actor() ActorID { return ToCore }
func (PeerConnectedEvent) actor() ActorID   { return ToCore }
func (PeerReportEvent) actor() ActorID      { return ToCore }
func (PeerRefusedEvent) actor() ActorID     { return ToCore }
func (OtherDiskEvent) actor() ActorID       { return ToCore }
func (DivergedEvent) actor() ActorID        { return ToCore }
func (e JobDoneEvent) actor() ActorID       { return e.Job.Owner }
func (DiskSpaceEvent) actor() ActorID       { return ToCore }
func (LowSpaceEvent) actor() ActorID        { return ToCore }
func (walFullEvent) actor() ActorID         { return ToCore }
func (reclaimedEvent) actor() ActorID       { return ToCore }
func (reclaimEvent) actor() ActorID         { return ToLog }
func (resumeGrowingEvent) actor() ActorID   { return ToLog }
func (sparesEvent) actor() ActorID          { return ToLog }
func (retireEvent) actor() ActorID          { return ToLog }
func (CopiesEvent) actor() ActorID          { return ToLog }
func (compactedEvent) actor() ActorID       { return ToCore }
func (highWaterMarksEvent) actor() ActorID  { return ToLog }
func (copiedEvent) actor() ActorID          { return ToLog }
func (damagedEvent) actor() ActorID         { return ToCore }
func (marksTakenEvent) actor() ActorID      { return ToCore }
func (diskLowEvent) actor() ActorID         { return ToCore }
func (stuckEvent) actor() ActorID           { return ToCore }
func (promiseEvent) actor() ActorID         { return ToLog }
func (promisedEvent) actor() ActorID        { return ToCore }
func (gatheredEvent) actor() ActorID        { return ToCore }
func (proposeEvent) actor() ActorID         { return ToCore }
func (writeEvent) actor() ActorID           { return ToLog }
func (loadEvent) actor() ActorID            { return ToLog }
func (compactEvent) actor() ActorID         { return ToLog }
func (applyEvent) actor() ActorID           { return ToApply }
func (restoreEvent) actor() ActorID         { return ToApply }
func (registerEvent) actor() ActorID        { return ToApply }
func (refusedEvent) actor() ActorID         { return ToApply }
func (askAgainEvent) actor() ActorID        { return ToCore }
func (retryEvent) actor() ActorID           { return ToCore }
func (resendEvent) actor() ActorID          { return ToApply }
func (readyEvent) actor() ActorID           { return ToApply }
func (leadEvent) actor() ActorID            { return ToApply }
func (snapshotEvent) actor() ActorID        { return ToApply }
func (continueEvent) actor() ActorID        { return ToApply }
func (ReadLocalEvent) actor() ActorID       { return ToApply }
func (InspectEvent) actor() ActorID         { return ToApply }
func (WatchOpenEvent) actor() ActorID       { return ToApply }
func (WatchCreateEvent) actor() ActorID     { return ToApply }
func (WatchCancelEvent) actor() ActorID     { return ToApply }
func (WatchProgressEvent) actor() ActorID   { return ToApply }
func (WatchGrantEvent) actor() ActorID      { return ToApply }
func (WatchFinishEvent) actor() ActorID     { return ToApply }
func (WatchCloseEvent) actor() ActorID      { return ToApply }

// ActorOf returns the actor to which an event must be delivered.
func ActorOf(e Event) ActorID { return e.actor() }
