package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/replica"
	"github.com/holdfast-db/holdfast/server/state"
	"github.com/holdfast-db/holdfast/sim/internal/host"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/wal"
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
	// served: a process of this member would have published its client URLs, in a run that publishes none.
	served  bool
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
	// waitedUnreadable: a process has waited for its peers after a disk error.
	waitedUnreadable bool
	setAside         []string  // the data files that it has set aside
	oldCopy          *diskCopy // an earlier state of its disk, if a copy was taken
	oldDisk          *oldDisk  // its disk is such a copy
	rotten           *rotten   // its disk's only damage is one that scrubbing has to find
	unhealed         int       // places that its process has found damaged and not healed yet
	scarred          bool      // damage has struck its disk; what is harmless by now may still lie there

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
	// lostPower: the power has failed since a process last recovered the disk.
	lostPower bool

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
	e := w.ahead.push(w.now+max(delay, 0), w.seq, kind, uint8(n.id), run)
	e.proc, e.life = n, n.life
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
	n.configurePolicy(&c)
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
	c.ElectionSpreadTicks, c.DisableCheckQuorum = n.w.plan.stated.spreadTicks(), n.w.plan.stated.withoutCheckQuorum()
	c.CheckpointTicks, c.PriorityRevoke = k.CheckpointTicks, k.PriorityRevoke
	c.HistoryChunkBytes, c.WatchStepEvents, c.CompactStepKeys = k.HistoryChunkBytes, k.WatchStepEvents, k.CompactStepKeys
	if change := n.w.variant.config; change != nil {
		change(n, &c)
	}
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
	n.notePowerLoss()
	n.tears = false
	n.attachInjector()
}

func (n *Node) stop() {
	n.w.rec.stopped(n)
	n.w.trace.mark(n.w.now, eventCrash, uint8(n.id), n.life, 0, 0)
	n.up = false
	n.monitor.sockets.end()
	n.abortTasks()
	n.host.Kill()
	n.host, n.hearsay = nil, 0
	n.disk.forgetProcess()
	n.life++
	n.rep = nil
	n.last.role = raft.Follower
	n.w.meter.noteRoles()
	for i := range n.actors {
		n.actors[i] = actor{}
	}
	n.w.ledger.stopped(n)
	n.w.film.look(n)
}

// addresses is what a machine knows of where members are. A member's address changes
// as operators change it: first in the configuration, then by a restart of the member.
// In between, and for a member that was down meanwhile, the listed address is wrong.
type addresses struct {
	own string // where this machine's process listens, and what its Hello says
	// next is what the configuration is to list for this member, or lists already.
	next   string
	moves  int
	routes [maxMembers + 1]transport.Route // of this process to the others
}

// addressOf is the address of a member after so many moves.
func (w *World) addressOf(id raft.NodeID, moves int) string {
	host := fmt.Sprintf("n%d-%d", id, moves)
	const around = len("http://:2380")
	return "http://" + host + strings.Repeat("x", max(0, w.plan.AddressBytes-len(host)-around)) + ":2380"
}

// follow takes a configuration as the address book. Members that are no longer listed
// stay in it, for the removed ones are still to hear of that.
func (a *addresses) follow(config raft.Configuration) {
	for _, m := range config.Members {
		if m.Address != "" {
			a.routes[m.ID].Listed = strings.Split(m.Address, ",")
		}
	}
}

// finds reports whether a machine's links lead to another one: at an address that the
// transport would dial, the other's process listens.
func (n *Node) finds(other *Node) bool {
	route := &n.at.routes[other.id]
	switch {
	case route.Settled(other.at.own): // as nearly always
	case slices.Contains(route.Proven(), other.at.own):
		n.w.count.add("frames to a former address")
	case slices.Contains(route.Addresses(), other.at.own):
		n.w.count.add("frames to an address in a Hello")
	default:
		n.w.count.add("frames to an address where nobody listens")
		return false
	}
	route.Answered = other.at.own
	return true
}

// heardFrom notes the address in another member's Hello, which begins the connection
// that its frames come over.
func (n *Node) heardFrom(other *Node) {
	route := &n.at.routes[other.id]
	if !other.up || len(route.Told) == 1 && route.Told[0] == other.at.own || route.Settled(other.at.own) {
		return
	}
	life := raftOf(other.rep).Life()
	hello := transport.Hello{
		Incarnation: other.rep.Recovered().Incarnation, Boot: life.Boot, Nonce: life.Nonce,
		Config: raftOf(other.rep).Status().Config.At.Index,
	}
	route.Tell([]string{other.at.own}, &hello, raftOf(n.rep).Status().Config.At.Index, n.lastProcess(other.id))
}

// lastProcess returns the process of another member that counted last.
func (n *Node) lastProcess(id raft.NodeID) transport.Process {
	marks, _, _ := raftOf(n.rep).PeerMarks()
	for _, p := range marks {
		if p.ID == id {
			return transport.Process{Incarnation: p.Incarnation, Boot: p.Boot, Nonce: p.Nonce}
		}
	}
	return transport.Process{}
}

// doUpdate asks for a new address of a member, which is not restarted with it yet.
func doUpdate(w *World, a *Action) bool {
	m, ok := w.member(a.Who)
	if !ok || w.leader() == nil {
		return false
	}
	m.Address = w.node(m.ID).newAddress()
	return w.requestChange(raft.ConfigChange{Set: []raft.Member{m}})
}

// doMove restarts a member at the address that the committed configuration lists.
func doMove(w *World, a *Action) bool {
	m, ok := w.member(a.Who)
	if !ok {
		return false
	}
	n := w.node(m.ID)
	if !n.up || n.at.own == m.Address {
		return false
	}
	n.kill()
	n.at.own = m.Address
	w.faults.notifyClosed(n)
	w.faults.restartAfter(n, max(a.For, 1))
	w.count.add("members moved to a new address")
	return true
}

// finishMove ends a member's process if it listens elsewhere than the committed
// configuration says; it is then started at the listed address. Operators finish what
// they began: two members that were both restarted at their former addresses can't find
// each other, with etcd neither.
func (n *Node) finishMove() {
	m, ok := n.w.oracle.config.Find(n.id)
	if !ok || m.Address == "" || n.at.own == m.Address || n.removed || n.broken {
		return
	}
	if n.up {
		n.kill()
		n.w.faults.notifyClosed(n)
	}
	n.at.own = m.Address
	n.w.count.add("moves finished by the heal")
}

// finishLateMove does the same where the address was asked for before the heal, and is
// listed only after it.
func (n *Node) finishLateMove() {
	runs := n.up
	if n.finishMove(); runs && !n.up {
		n.w.faults.restartLater(n)
	}
}

// move changes the address of a member, or restarts one whose address was changed.
func (f *faultPlanner) move() bool {
	c := f.w.oracle.config
	for _, m := range c.Members {
		if n := f.w.node(m.ID); n.up && n.at.own != m.Address && f.d.percent(40) {
			return f.w.perform(Action{Verb: "move", Who: byID(m.ID), For: f.outage()})
		}
	}
	return f.w.perform(Action{Verb: "update", Who: byID(c.Members[f.d.IntN(len(c.Members))].ID)})
}

// The simulator looks at raft and at the state machine between turns. What it
// needs for that beyond the interface of a replica's driver is gathered here.

const clusterID = 0xc0ffee

func machinesOf(r *replica.Replica) [3]replica.Actor {
	return [3]replica.Actor{r.Actor(replica.ToCore), r.Actor(replica.ToLog), r.Actor(replica.ToApply)}
}

func raftOf(r *replica.Replica) *raft.Node    { return r.Core.Raft() }
func stateOf(r *replica.Replica) *state.State { return r.Apply.State() }

func termAt(n *raft.Node, i raft.Index) (raft.Term, bool) { return n.TermAt(i) }

// endOf is the identity of a log's last entry.
func endOf(n *raft.Node) raft.EntryID {
	last := n.Status().Last
	term, _ := n.TermAt(last)
	return raft.EntryID{Index: last, Term: term}
}

// holdsEntry reports whether a log holds an entry; entries before its start
// count as held, for only committed ones are compacted.
func holdsEntry(n *raft.Node, id raft.EntryID) bool {
	s := n.Status()
	if id.Index < s.First {
		return true
	}
	term, ok := n.TermAt(id.Index)
	return ok && id.Index <= s.Last && term == id.Term
}

// countRefusal counts the reason why a member can't start.
func (w *World) countRefusal(err error) {
	switch {
	case errors.Is(err, wal.ErrCorrupt):
		w.count.add("refused: corrupt log")
	case errors.Is(err, wal.ErrAmnesiac):
		w.count.add("refused: no super")
	default:
		w.count.add("refused: no usable snapshot")
	}
}

// countRecovery counts what a recovery met.
func (w *World) countRecovery(n *Node) {
	if torn := n.rep.Recovered().Torn; torn != nil {
		w.count.add(CountTornTails)
	}
	if len(n.rep.Recovered().Damage) > 0 {
		w.count.add("damage tolerated at a start")
	}
}
