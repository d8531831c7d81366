package replica

import (
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
)

// This file lets the simulator and tests inspect the events between actors. A driver that only runs a
// Replica doesn't need it.

// PersistOf returns the WAL write that ev requests, or nil.
func PersistOf(ev Event) *raft.Persist {
	if p, ok := ev.(writeEvent); ok {
		return p.Persist
	}
	return nil
}

// PromiseOf returns the term and vote that ev asks the log actor to persist while the disk is full, if any.
func PromiseOf(ev Event) (raft.HardState, bool) {
	p, ok := ev.(promiseEvent)
	return p.Hard, ok
}

// PromisedOf returns the term and vote that ev reports as persisted while the disk is full, if any.
func PromisedOf(ev Event) (raft.HardState, bool) {
	p, ok := ev.(promisedEvent)
	return p.Hard, ok
}

// EntriesOf returns the committed entries that ev carries to the apply actor, or nil.
func EntriesOf(ev Event) []raft.Entry {
	if a, ok := ev.(applyEvent); ok {
		return a.Entries
	}
	return nil
}

// WithEntries returns a copy of ev with different entries, to simulate memory corruption. ev must be an
// event for which [EntriesOf] returns entries.
func WithEntries(ev Event, entries []raft.Entry) Event {
	a := ev.(applyEvent)
	a.Entries = entries
	return a
}

// RestoreOf returns the snapshot that ev asks the apply actor to restore, or nil.
func RestoreOf(ev Event) *raft.SnapshotMeta {
	if r, ok := ev.(restoreEvent); ok {
		return &r.Meta
	}
	return nil
}

// CompactOf returns the new snapshot if ev asks the log actor to compact the WAL for it, and nil otherwise.
func CompactOf(ev Event) *raft.SnapshotMeta {
	if c, ok := ev.(compactEvent); ok {
		return &c.Meta
	}
	return nil
}

// BeginsSnapshot reports whether ev asks the apply actor to start a snapshot.
func BeginsSnapshot(ev Event) bool {
	_, ok := ev.(snapshotEvent)
	return ok
}

// RequestIDOf returns the ID assigned to r, or the zero ID if r was refused before it got an ID.
func RequestIDOf(r *Request) state.RequestID { return r.id }

// MessageOf returns the Raft message that a [FrameEvent] carries, or nil.
func MessageOf(ev Event) *raft.Message {
	if f, ok := ev.(FrameEvent); ok {
		return f.message
	}
	return nil
}

// Raft returns the Raft node, for inspection between events. Only the core's goroutine may use it.
func (c *Core) Raft() *raft.Node { return c.node }

// Waiting counts the requests and other resources that a member holds for clients and peers. On an idle
// cluster, only the counts for open watch streams and live leases remain.
type Waiting struct {
	// The core's requests:
	//   - Writes: not yet proposed.
	//   - Reads: not yet confirmed by a quorum.
	//   - Asked: lease requests forwarded to the leader.
	//   - Moves: leadership transfers in progress.
	Writes, Reads, Asked, Moves int
	// These fields count the apply actor's requests: writes whose outcome is unknown (Pending), and confirmed reads
	// whose read index isn't applied yet (Ready).
	Pending, Ready int
	// These fields count the open watch streams, their response callbacks (Sinks), and the lease deadlines.
	Streams, Sinks, Deadlines int
}

// LeaseTicks returns the ticks until a lease expires, if this member is the leader. It may be called
// only between events or from a Request's Done.
func (r *Replica) LeaseTicks(id int64) (ticks uint64, ok bool) {
	return r.Apply.lessor.Remaining(id)
}

// Waiting counts the contents of all internal queues. It may be called only between events.
func (r *Replica) Waiting() Waiting {
	c, a := r.Core, r.Apply
	w := Waiting{
		Writes: len(c.writes.own) + len(c.writes.later) + len(c.writes.laterSeq) + len(c.writes.foreign) + len(c.writes.internal) +
			len(c.writes.reconfigure) + len(c.writes.refused) + len(c.writes.refusedSeq) + c.admission.Waiting(),
		Reads: len(c.reads.waiting) + c.reads.inFlight, Asked: len(c.leaseRequests.bySeq) + len(c.leaseRequests.order), Moves: len(c.transfers),
		Streams: a.hub.Streams(), Sinks: len(a.sinks), Deadlines: a.lessor.Stats().Deadlines,
	}
	for seq := a.pending.low; seq < a.pending.high; seq++ {
		if a.pending.peek(seq) != nil {
			w.Pending++
		}
	}
	for i := range a.ready {
		w.Ready += len(a.ready[i].Requests)
	}
	return w
}

// Queued counts the events in an actor's queue, grouped by the limit that bounds them.
type Queued struct {
	// These fields count the log actor's events: WAL writes, reads of older entries (Loads), and requests to save the
	// peers' high-water marks (Marks; see [raft.HighWaterMark]).
	Writes, Loads, Marks int
	// The contents of the apply actor's events:
	//   - EntryBytes: total payload size of the committed entries.
	//   - LargestEntry: payload size of the largest committed entry.
	//   - Registered: this member's requests that were proposed or forwarded.
	//   - Reads: this member's reads and lease requests.
	EntryBytes, LargestEntry, Registered, Reads int
	// Refused counts requests that the leader didn't propose. The network may duplicate refusals.
	Refused int
	// Outside counts frames from peers and requests from clients, which the driver must bound.
	Outside int
	// Others counts the remaining events, which are small and occur only a few times per tick.
	Others int
}

// QueuedIn counts the events of a queue.
func QueuedIn(events []Event) (q Queued) {
	for _, ev := range events {
		switch ev := ev.(type) {
		case writeEvent:
			q.Writes++
		case loadEvent:
			q.Loads++
		case highWaterMarksEvent:
			q.Marks++
		case applyEvent:
			for i := range ev.Entries {
				size := len(ev.Entries[i].Data)
				q.EntryBytes, q.LargestEntry = q.EntryBytes+size, max(q.LargestEntry, size)
			}
		case registerEvent:
			q.Registered += len(ev.Requests)
		case refusedEvent, retryEvent:
			q.Refused++
		case askAgainEvent:
			q.Reads++
		case readyEvent:
			for _, r := range ev.Requests {
				if r.forwardedBy == 0 {
					q.Reads++
				}
			}
		case FrameEvent, SubmitEvent, renewingEvent, DiskSpaceEvent, LowSpaceEvent, CopiesEvent, ReadLocalEvent, WatchOpenEvent, WatchCreateEvent, WatchCancelEvent, WatchProgressEvent, WatchGrantEvent, WatchFinishEvent, WatchCloseEvent:
			q.Outside++
		default:
			q.Others++
		}
	}
	return q
}
