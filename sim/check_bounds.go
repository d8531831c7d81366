package sim

import (
	"strings"

	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/replica"
)

// snapshotFilesMax: two that are kept, one that was just written and whose
// predecessor is about to go, one that is being written, and one that was being
// received from each of two senders.
const snapshotFilesMax = 6

// checkBounded is V4 for disks, at the end of a run: old snapshots go, and with
// them the log before the older one. (For work it is a number of events, see
// runUntil; raft.CheckState bounds what is in flight.)
func (w *World) checkBounded() {
	for _, n := range w.survivors() {
		if !n.up {
			continue
		}
		snapshots, segments := n.list(replica.SnapshotDir, ".snap", ".tmp", ".part"), n.list("", ".wal")
		if len(snapshots) > snapshotFilesMax {
			w.fail(Stuck, "V4 bounded snapshots", uint8(n.id), "n%d keeps %d snapshot files: %s", n.id, len(snapshots), strings.Join(snapshots, " "))
		}
		if most := n.segmentsMax(); len(segments) > most {
			w.fail(Stuck, "V4 bounded log", uint8(n.id), "n%d keeps %d segments of %d bytes, at most %d are allowed: %s",
				n.id, len(segments), w.plan.Replica.SegmentBytes, most, strings.Join(segments, " "))
		}
	}
}

// segmentsMax is generous: the log between three snapshots and what gathers
// while one is written, entries for slow followers (a batch takes at least 4
// KiB), uncommitted entries that a later leader has replaced (they stay until a
// snapshot has passed them), and some segments that are prepared or begun. The
// headers and ends of small segments take up to half of them.
func (n *Node) segmentsMax() int {
	k := n.w.plan.Replica
	log := 4*max(k.SnapshotLogBytesMin, 256<<10) + (int64(k.CatchUpEntries)+int64(n.tailMax))*int64(8<<10)
	return int(2*log/k.SegmentBytes) + 12
}

// list names files in a directory of the member's, by their ends.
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

// checkQueue is V4 for memory: while an actor stands still, what the others hand to it
// stays within their credit. It is called before the actor takes anything, when the
// queue is longest.
func (n *Node) checkQueue(a *actor) {
	if a.ticks > 100 {
		n.w.count.add("queues of an actor that stood still")
	}
	if len(a.queue) == 0 {
		return
	}
	k, q := &n.w.plan.Replica, replica.QueuedIn(a.queue)
	// All links may break at once, and again after a while. What counts is the true time
	// since the queue was last empty: an actor that has stood still may take a part of it
	// first, and links come and go while its machine's clock stands.
	others := 64 + 4*len(n.w.nodes) + 2*int((n.w.now-a.emptied)/n.tickMicros)
	bounded := func(what string, got, most int) {
		if got > most {
			n.queueTooLong(a, what, got, most)
		}
	}
	bounded("writes", q.Writes, 1)
	bounded("loads of older entries", q.Loads, 2*(len(n.w.nodes)+1)) // each may be asked for anew, once refused
	bounded("peer marks", q.Marks, 2)                                // the second one is the last: the member's own verdict
	bounded("bytes of committed entries", q.EntryBytes, k.ApplyBytesMax+q.LargestEntry)
	bounded("requests in flight", q.Registered, k.PendingMax)
	bounded("refusals", q.Refused, k.PendingMax+others)
	bounded("pending reads", q.Reads, k.PendingMax)
	bounded("other events", q.Others, others)
}

func (n *Node) queueTooLong(a *actor, what string, got, most int) {
	n.w.fail(Stuck, "V4 bounded queues", uint8(n.id), "%d %s are queued for n%d's %s actor; the limit is %d (%d ticks since its last batch)",
		got, what, n.id, actorNames[a.id], most, a.ticks)
}

// checkEntryMemory is V4 for the entries that raft holds, whatever stalls. A limit may be exceeded
// by the message or the entries that reach it. The check scans the entries, so it skips most ticks.
func (n *Node) checkEntryMemory(node *raft.Node) {
	if n.ticks[replica.ToCore]%16 != 0 {
		return
	}
	k := &n.w.plan.Raft
	held, largest := node.EntryBytes()
	if most := k.TailBytesMax + 2*k.UncommittedBytesMax + k.MessageBytesMax + 2*largest; held > most {
		n.w.fail(Stuck, "V4 bounded entries in memory", uint8(n.id), "n%d holds %d bytes of entries, at most %d are allowed: %s", n.id, held, most, n.w.clusterStatus())
	}
}

// checkRoom is V4 for watchers: a stream is sent events, and progress that it has not
// asked for, only while it has room. Fragments of one revision belong together. It
// is called as the state machine sends.
func (s *watchStream) checkRoom(responses []mvcc.WatchResponse) {
	for i := range responses {
		r := &responses[i]
		if r.Created || r.Canceled || r.ID == mvcc.NoWatchID {
			continue
		}
		if s.room <= 0 && s.fragment != r.ID+1 {
			s.w.fail(Stuck, "V4 a slow watcher is sent no more than it has room for", uint8(s.node.id), "stream %d: watcher %d is sent revision %d without credit",
				s.index, r.ID, r.Revision)
		}
		s.room--
		if s.fragment = 0; r.Fragment {
			s.fragment = r.ID + 1
		}
		if s.room <= 0 {
			s.w.count.add("watch streams without room")
		}
	}
}

// checkIdle is V5: when clients have had their answers, no member holds a
// request any more. A request that is left would be held for ever, and the next
// million of them would exhaust the member.
func (w *World) checkIdle() {
	for _, n := range w.nodes {
		if _, listed := w.oracle.config.Find(n.id); n.waiting() && (!listed || n.outForGood()) || n.predatesForce() {
			n.kill() // a process that can't join keeps asking its peers, as a client would
		}
	}
	// Requests whose client gave up end with their deadline.
	ticks := int64(2*w.plan.Replica.RequestTimeoutTicks + 4*w.plan.Raft.ElectionTicks)
	w.runUntil(w.now+ticks*w.plan.Raft.TickMicros*(1_000_000+w.plan.DriftPPM)/1_000_000, nil)
	for _, n := range w.survivors() {
		if !n.up {
			continue // a power loss that was left armed
		}
		got, want := n.rep.Waiting(), replica.Waiting{}
		for _, s := range w.load.streams {
			if s.node == n {
				want.Streams, want.Sinks = want.Streams+1, want.Sinks+1
			}
		}
		if w.program != nil { // its leases may outlive the run
			want.Deadlines = min(got.Deadlines, len(w.oracle.model.Granted))
		}
		if got != want {
			w.fail(Stuck, "V5 no request waits at the end", uint8(n.id), "n%d holds %+v, but its clients have only %+v open", n.id, got, want)
		}
	}
}
