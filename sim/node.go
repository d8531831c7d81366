package sim

import (
	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/replica"
	"github.com/holdfast-db/holdfast/sim/internal/host"
)

// Node is one simulated machine: a disk, a clock that may drift, and the
// process that runs on it now, if any.
type Node struct {
	w       *World
	id      raft.NodeID
	initial raft.Configuration
	// incarnation is that of its disk; 0 until a process has come up on the disk.
	incarnation raft.Incarnation
	fs          *disk.Mem

	host    *host.Host // of its process; nil: there is none
	up      bool       // the process has opened its replica
	monitor monitor
	hearsay raft.Index // the highest commit index among the peers that the process has reached
	force   forceFlag
	// life numbers the processes; events that an earlier one scheduled are void.
	life      uint64
	rep       *replica.Replica
	actors    [3]actor
	at        addresses // of members, as this machine knows them
	removed   bool      // no longer a member; its machine is switched off
	abandoned bool      // a survivor's cluster was begun without it
	absent    bool      // it was added, and nobody starts its machine
	staysOn   bool      // nobody switches its machine off once it is removed
	broken    bool      // stays down in the liveness phase
	damaged   bool      // its disk doesn't hold all that was written to it
	scattered bool      // each of the damaged entries is intact on the other disks
	disks     diskHistory
	// waitedWith lists the data files of its damaged disk while a start waits for peers.
	waitedWith []string
	setAside   []string  // the data files that it has set aside
	oldCopy    *diskCopy // an earlier state of its disk, if a copy was taken
	oldDisk    *oldDisk  // its disk is such a copy
	rotten     *rotten   // its disk's only damage is one that scrubbing has to find
	unhealed   int       // places that its process has found damaged and not healed yet
	scarred    bool      // damage has struck its disk; what is harmless by now may still lie there

	// tickMicros is this machine's tick in true time; onTick is ticked.
	tickMicros   int64
	onTick       func()
	pausedUntil  int64
	stalledUntil [3]int64
	// parked are functions that wait for the end of a pause.
	parked []func()
	// The clock runs fast by so many parts per million now, and stands still.
	fast        int
	frozenUntil int64
	// jobs are those whose end the owner has not processed.
	jobs   []*running
	disk   diskState
	outage int64 // after a stop inside a disk operation, µs; 0: until an action starts it
	tears  bool  // the next power loss tears all that was not synced

	ticks [3]int64      // that each actor has taken, ever; late ones come as one
	ended uint64        // leases that its process wanted to end
	open  []openRequest // oldest first

	tailMax  raft.Index // the most entries behind its commit index, ever
	shadow   shadow
	last     seen
	aborted  bool               // a transfer, in the core's last turn
	config0  raft.Configuration // active after the core's last turn
	configAt raft.EntryID
	clientUp bool // false: clients can't reach it
	memory   memory
	statesAt int64 // when its state is compared next
	// outvotedAt is when its process was first told that its state is wrong; 0: it wasn't.
	outvotedAt int64
	// joiners: its configuration has members that are to vote. joinerReady is the tick at
	// which each was last not ready for that, as this leader sees it; joinersSeen the tick
	// of the last look.
	joiners     bool
	joinerReady [maxMembers + 1]int64
	joinersSeen int64
	// killAt, if set, is the action that ends the process at a disk operation.
	killAt *Action

	// cutFor is the end of the newest snapshot for which the log lets entries go.
	cutFor    raft.EntryID
	receiving *outgoing // the snapshot stream that comes in, one at a time
	// unread is the snapshot that this process knows to be unreadable, until
	// another file takes its place.
	unread raft.EntryID
	// disowned is the last of its processes that was told that it has lost
	// state.
	disowned uint64
	disowns  []raft.NodeID // peers that it knew to have lost state after the core's last turn

	answered [maxMembers + 1]answers // what it has told each of the others
	cutIn    raft.Term               // the last term in which a part of its log was replaced
}

// seen is the state of a member after its last turn.
type seen struct {
	role      raft.Role
	term      raft.Term
	commit    raft.Index
	persisted raft.Index
	applied   uint64
}

const dataDir = "data"

func newNode(w *World, id raft.NodeID, initial raft.Configuration) *Node {
	n := &Node{w: w, id: id, initial: initial, fs: disk.NewMem(), clientUp: true}
	n.at.own = w.addressOf(id, 0)
	drift := w.nodeDraw.between(-w.plan.DriftPPM, w.plan.DriftPPM)
	n.tickMicros = w.plan.Raft.TickMicros * (1_000_000 + drift) / 1_000_000
	n.shadow.init()
	n.onTick = n.ticked
	n.attachInjector()
	return n
}

// localMicros converts a duration on this machine's clock to true time.
func (n *Node) localMicros(d int64) int64 { return d * n.tickMicros / n.w.plan.Raft.TickMicros }

// later schedules an event of this process; it is void once the process has
// ended.
func (n *Node) later(delay int64, kind EventKind, run func()) {
	w := n.w
	w.seq++
	w.ahead.push(event{at: w.now + max(delay, 0), seq: w.seq, kind: kind, node: uint8(n.id), run: run, proc: n, life: n.life})
}

func (n *Node) config() replica.Config {
	r, k := n.w.plan.Raft, n.w.plan.Replica
	c := replica.DefaultConfig()
	c.FS, c.Dir, c.SnapshotBenches = n.fs, dataDir, &n.w.benches
	c.Member, c.Cluster, c.Initial = n.id, clusterID, n.initial
	c.Rand = newDraw(n.w.nodeDraw.Uint64(), "replica").Rand
	c.RemovalTicks = int(removalWait / r.TickMicros)
	c.TickMicros, c.ElectionTicks, c.HeartbeatTicks = r.TickMicros, r.ElectionTicks, r.HeartbeatTicks
	c.PeerClosedTick, c.RequestTimeoutTicks = r.PeerClosedTicks, k.RequestTimeoutTicks
	c.Sync = syncPolicy(k.Sync)
	c.SegmentBytes = k.SegmentBytes
	c.BatchCommandsMax, c.BatchBytesMax = k.BatchCommandsMax, k.BatchBytesMax
	c.ApplyGapMax, c.ApplyBytesMax, c.PendingMax = k.ApplyGapMax, k.ApplyBytesMax, k.PendingMax
	c.SnapshotLogBytesMin, c.CatchUpEntries = k.SnapshotLogBytesMin, k.CatchUpEntries
	c.HashEntries = k.HashEntries
	c.ScrubTicks, c.ScrubPauseTicks = k.ScrubTicks, k.ScrubPauseTicks
	c.MessageEntriesMax, c.MessageBytesMax = r.MessageEntriesMax, r.MessageBytesMax
	c.InflightMessagesMax, c.InflightBytesMax = r.InflightMessagesMax, r.InflightBytesMax
	c.UncommittedBytesMax = r.UncommittedBytesMax
	c.TailBytesMax, c.TailEntriesMax = r.TailBytesMax, r.TailEntriesMax
	c.WatchFragmentBytes, c.WatchProgressTicks = k.WatchFragmentBytes, k.WatchProgressTicks
	c.DisablePreVote, c.ShortFirstWait = r.DisablePreVote, !k.LongFirstWait
	c.CheckpointTicks, c.PriorityRevoke = k.CheckpointTicks, k.PriorityRevoke
	c.HistoryChunkBytes, c.WatchStepEvents, c.CompactStepKeys = k.HistoryChunkBytes, k.WatchStepEvents, k.CompactStepKeys
	return c
}

func (n *Node) scheduleTick() {
	n.later(n.tickMicros*int64(1_000_000-n.fast)/1_000_000, eventTick, n.onTick)
}

func (n *Node) ticked() {
	if n.frozenUntil <= n.w.now {
		n.tick()
		n.compareStates()
	}
	n.scheduleTick()
}

// armSync makes the power fail when the k-th write to the log waits for its
// sync: the moment that tears tails.
func (n *Node) armSync(k int) {
	n.stopWhen(disk.FailOn(disk.OpSync, ".wal", k, disk.Times, disk.ErrStopped))
}

// stopWhen ends the machine at the operation that an injector chooses.
func (n *Node) stopWhen(stop disk.Injector) { n.disk.stop, n.disk.hit = stop, false }

// armed reports whether a stop at a disk operation is set.
func (n *Node) armed() bool { return n.disk.stop != nil }

func (n *Node) diskStopped() bool { return n.disk.hit }

// disarm cancels a stop at a disk operation that was not reached.
func (n *Node) disarm() {
	if !n.disk.hit {
		n.disk.stop, n.killAt, n.tears = nil, nil, false
	}
}

// crashAtDisk ends the process in the middle of its disk operations.
func (n *Node) crashAtDisk(where string) {
	if n.killAt != nil {
		n.killAtDisk(where)
		return
	}
	n.w.trace.line(n.w.now, eventCrash, uint8(n.id), "power lost inside %s", where)
	n.w.count.add("crashes inside a disk operation")
	n.w.count.add("crashes inside " + where)
	if n.tears {
		n.w.count.add("power losses inside super")
	}
	n.powerLoss()
	n.w.faults.restartAfter(n, n.outage)
}

// kill ends the process; the machine and its page cache stay.
func (n *Node) kill() {
	if n.host == nil {
		return
	}
	n.stop()
	n.fs.Kill()
	n.attachInjector()
	n.w.load.connectionsLost(n)
}

// powerLoss ends the process and loses the un-synced writes of the disk, or a
// part of them.
func (n *Node) powerLoss() {
	if n.host != nil {
		n.stop()
		n.w.load.connectionsLost(n)
	}
	n.fs.Kill()
	held := n.superHeld()
	n.fs.PowerLoss(n.w.diskDraw.Rand, disk.CrashOptions{TearAll: n.tears})
	n.checkSuper(held)
	n.tears = false
	n.attachInjector()
}

func (n *Node) stop() {
	n.w.rec.stopped(n)
	n.w.trace.mark(n.w.now, eventCrash, uint8(n.id), n.life, 0, 0)
	n.up = false
	n.abortTasks()
	n.host.Kill()
	n.host, n.hearsay = nil, 0
	n.disk.forgetProcess()
	n.life++
	n.rep = nil
	n.last.role = raft.Follower
	for i := range n.actors {
		n.actors[i] = actor{}
	}
	n.w.film.look(n)
}
