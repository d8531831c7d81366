package sim

import (
	"math"
	"strings"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// snapshotFilesMax is the most snapshot files that a member can have: two retained snapshots, a new snapshot whose
// predecessor is about to be deleted, a snapshot that is being written, and a partial snapshot from each of two
// senders.
const snapshotFilesMax = 6

// checkBounded checks at the end of a run that disk usage is bounded (property V4): members delete old
// snapshots, and the WAL segments that precede the older of the two retained snapshots. Other resources
// are checked elsewhere: World.runUntil bounds the number of events, and raft.CheckState bounds the
// messages in flight and the messages that wait for the disk.
func (w *World) checkBounded() {
	for _, n := range w.survivors() {
		if !n.up {
			continue
		}
		snapshots, segments := n.list(replica.SnapshotDir, ".snap", ".tmp", ".part"), n.list("", ".wal")
		if len(snapshots) > snapshotFilesMax {
			w.fail(Stuck, "V4 bounded snapshots", uint8(n.id), "n%d keeps %d snapshot files: %s", n.id, len(snapshots), strings.Join(snapshots, " "))
		}
		if most := n.checker.segmentsMax(); len(segments) > most {
			w.fail(Stuck, "V4 bounded log", uint8(n.id), "n%d keeps %d segments of %d bytes, at most %d are allowed: %s",
				n.id, len(segments), w.plan.Replica.SegmentBytes, most, strings.Join(segments, " "))
		}
		if spares, most := n.list("", ".spare"), n.checker.sparesMax(); len(spares) > most {
			w.fail(Stuck, "V4 bounded log", uint8(n.id), "n%d keeps %d spare segments, at most %d are allowed", n.id, len(spares), most)
		}
	}
}

// segmentsMax returns a generous bound on the number of the member's WAL segments. The bound allows for:
//   - four snapshot intervals of log, including the log that is appended while a snapshot is written;
//   - 8 KiB, twice the smallest batch, for each entry retained for slow followers;
//   - uncommitted entries that a later leader has overwritten, which stay on disk until a snapshot covers them;
//   - a few segments that are preallocated or partly filled;
//   - headers and unused space, which can take up half of a small segment;
//   - in a run with small volumes, 16 KiB for each term. Full members can prolong elections, whose batches have no entries.
func (ck *nodeChecker) segmentsMax() int {
	k := ck.n.w.plan.Replica
	log := 4*max(k.SnapshotLogBytesMin, ck.deferralMax(), 256<<10) + (int64(k.CatchUpEntries)+int64(ck.tailMax))*int64(8<<10)
	if ck.n.w.plan.volumes {
		log += int64(ck.n.last.term) * (16 << 10)
	}
	return int(2*log/k.SegmentBytes) + 12
}

// deferralMax returns how many bytes of log may accumulate while the member defers a snapshot of a small state.
func (ck *nodeChecker) deferralMax() int64 {
	k := ck.n.w.plan.Replica
	return min(k.SnapshotLogBytes, k.DiskBudgetBytes/2)
}

// sparesMax returns a bound on the number of the member's spares, the WAL segment files kept for reuse. The member
// may keep as many as fit in half of its disk budget, or wal.SparesDefault if that is more. A member with a volume and
// no budget may keep the segments of one snapshot interval, which can be as large as a snapshot, with a margin. Recovery may
// add one more. After a disk error there is no bound, because a failed removal leaves a file behind until the next start.
func (ck *nodeChecker) sparesMax() int {
	if ck.n.disk.errors > 0 {
		return math.MaxInt
	}
	k := ck.n.w.plan.Replica
	bytes := k.DiskBudgetBytes / 2
	if bytes == 0 && ck.n.disk.volume.ever {
		bytes = max(k.SnapshotLogBytesMin, 256<<10, ck.n.files().largest)*9/8 + 2*k.SegmentBytes
	}
	return max(int(bytes/k.SegmentBytes), wal.SparesDefault) + 1
}

// list returns the names of the files in dir that have one of the suffixes. dir is relative to the data directory.
func (n *Node) list(dir string, suffixes ...string) (names []string) {
	all, err := n.fs.List(dataDir + "/" + dir)
	if err != nil {
		return nil
	}
	for _, name := range all {
		for _, suffix := range suffixes {
			if strings.HasSuffix(name, suffix) {
				names = append(names, name)
			}
		}
	}
	return names
}

// checkQueue checks that the input queue of an actor, one of a member's event loops, is bounded
// (property V4). Even while the actor is stalled, the other actors must respect its flow-control limits.
// checkQueue runs just before the actor takes its next batch of events, when the queue is longest.
func (ck *nodeChecker) checkQueue(a *actor) {
	n := ck.n
	if a.ticks > 100 {
		n.w.count.add("queues of an actor that stood still")
	}
	if len(a.queue) == 0 {
		return
	}
	k, q := &n.w.plan.Replica, replica.QueuedIn(a.queue)
	// Compute the limit for the events that have no flow control. They include link failures, and all
	// links can fail at once, repeatedly, so the limit grows with the time since the queue was last
	// empty. That time can't be measured in the actor's ticks: after a stall the actor may take only
	// part of its queue, and links also fail while the machine's clock is frozen.
	// In a large cluster, the links to absent peers dominate: each may fail once a second.
	stood := n.w.now - a.emptied
	others := 64 + 4*len(n.w.nodes) + max(2*int(stood/n.tickMicros), len(n.w.nodes)*int(stood/second))
	bounded := func(what string, got, most int) {
		if got > most {
			ck.queueTooLong(a, what, got, most)
		}
	}
	bounded("writes", q.Writes, 1)
	bounded("loads of older entries", q.Loads, 2*(len(n.w.nodes)+1)+a.abandoned) // a refused load may be requested again
	bounded("peer marks", q.Marks, 2)                                            // one regular update, and one if the member must halt
	bounded("bytes of committed entries", q.EntryBytes, k.ApplyBytesMax+q.LargestEntry)
	bounded("requests in flight", q.Registered, k.PendingMax+k.PendingMax/16)
	bounded("refusals", q.Refused, k.PendingMax+others)
	bounded("pending reads", q.Reads, 2*k.PendingMax) // renewals may double the limit
	bounded("other events", q.Others, others)
}

func (ck *nodeChecker) queueTooLong(a *actor, what string, got, most int) {
	n := ck.n
	n.w.fail(Stuck, "V4 bounded queues", uint8(n.id), "%d %s are queued for n%d's %s actor; the limit is %d (%d ticks since its last batch)",
		got, what, n.id, actorNames[a.id], most, a.ticks)
}

// checkEntryMemory checks that the log entries that the Raft node holds in memory are bounded (property
// V4), even while the disk or the state machine is stalled. The one message or entry that reaches a
// limit may exceed that limit. The check scans the entries, so it runs only on every 16th tick.
func (ck *nodeChecker) checkEntryMemory(node *raft.Node) {
	n := ck.n
	if ck.ticks[replica.ToCore]%16 != 0 {
		return
	}
	k := &n.w.plan.Raft
	held, largest := node.EntryBytes()
	if most := k.TailBytesMax + 2*k.UncommittedBytesMax + k.MessageBytesMax + 2*largest; held > most {
		n.w.fail(Stuck, "V4 bounded entries in memory", uint8(n.id), "n%d holds %d bytes of entries, at most %d are allowed: %s", n.id, held, most, n.w.clusterStatus())
	}
}

// checkRoom checks flow control on a watch stream (property V4, bounded resources): the member sends
// events and unrequested progress notifications only while the client has room for them. If a revision
// is split into several responses, only the first needs room. checkRoom is called when the state machine
// sends the responses.
func (s *watchStream) checkRoom(responses []mvcc.WatchResponse) {
	for i := range responses {
		r := &responses[i]
		if r.Created || r.Canceled || r.ID == mvcc.NoWatchID || precedesRefusal(responses[i:]) {
			continue
		}
		if s.room <= 0 && s.fragment != r.ID+1 {
			s.w.fail(Stuck, "V4 a slow watcher is sent no more than it has room for", uint8(s.node.id), "stream %d: watcher %d is sent revision %d without credit",
				s.index, r.ID, r.Revision)
		}
		s.room--
		s.fragment = 0
		if r.Fragment {
			s.fragment = r.ID + 1
		}
		if s.room <= 0 {
			s.w.count.add("watch streams without room")
		}
	}
}

// precedesRefusal reports whether the first response is a watcher's only progress notification before a watch is
// canceled with a reason. The server ends the stream there, so these notifications are bounded without credit.
func precedesRefusal(responses []mvcc.WatchResponse) bool {
	for i, r := range responses {
		if r.Canceled || r.Created || len(r.Events) > 0 || i > 0 && r.ID == responses[0].ID {
			return r.CancelReason != ""
		}
	}
	return false
}

// checkIdle checks that no member still holds a request once all clients have their responses (property
// V5). A request that remains has leaked, and enough such requests would exhaust the member's memory.
func (w *World) checkIdle() {
	for _, n := range w.nodes {
		if _, listed := w.oracle.config.Find(n.id); n.waiting() && (!listed || n.outForGood()) || n.predatesForce() {
			n.kill() // a process that can't join would keep sending requests to its peers
		}
	}
	// Wait for the deadlines of the requests that clients have abandoned.
	ticks := int64(2*w.plan.Replica.RequestTimeoutTicks + 4*w.plan.Raft.ElectionTicks)
	w.runUntil(w.now+ticks*w.plan.Raft.TickMicros*(1_000_000+w.plan.DriftPPM)/1_000_000, nil)
	for _, n := range w.survivors() {
		// A power loss that was scheduled earlier may have stopped the member.
		idle := func() bool { return !n.up || n.rep.Waiting() == w.openAt(n) }
		// Watch streams keep moving between members, so the member may have yet to process an open or a close.
		if !idle() && !w.runUntil(w.now+w.plan.Raft.TickMicros, idle) {
			w.fail(Stuck, "V5 no request waits at the end", uint8(n.id), "n%d holds %+v, but its clients have only %+v open", n.id, n.rep.Waiting(), w.openAt(n))
		}
	}
}

// openAt returns the streams and leases that clients still have at a running member.
func (w *World) openAt(n *Node) (open replica.Waiting) {
	for _, s := range w.load.streams {
		if s.node == n {
			open.Streams, open.Sinks = open.Streams+1, open.Sinks+1
		}
	}
	if w.program != nil { // a user-supplied client program's leases may outlive the run
		open.Deadlines = min(n.rep.Waiting().Deadlines, len(w.oracle.model.Granted))
	}
	return open
}
