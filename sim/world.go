package sim

import (
	"github.com/holdfast-db/holdfast/linearizability"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/state"
	"github.com/holdfast-db/holdfast/snapshot"
)

// World is one run: a cluster, its network and disks, its clients and the
// checks that watch them, on one thread of control and one virtual clock.
type World struct {
	plan  Plan
	now   int64 // µs
	seq   uint64
	ahead schedule
	trace *trace
	count Counters

	// One stream of randomness for each part of the world.
	// reactions is for what operators and machines do in response: it belongs to
	// the run, while a script replaces the faults that faultDraw gives.
	netDraw, diskDraw, faultDraw, loadDraw, nodeDraw, reactions draw

	benches snapshot.Benches
	threads threads

	rec           *recorder                // nil: the run is not recorded
	film          *camera                  // nil: it is not filmed
	ledger        *ledger                  // nil: it is not filmed
	variant       variant                  // zero: all rules apply
	goOn          bool                     // after a failure
	failed        *failedAt                // the state of the trace at the first failure
	script        []Action                 // what was done to this world so far
	clientHistory *linearizability.History // what the clients know, once the run is over
	changeAskedAt int64                    // when the membership was last to be changed
	reliedOn      raft.NodeID              // the last member that operators rely on
	aloneAt       raft.EntryID             // the configuration of the last survivor that was made a cluster
	// restored: a disk was exchanged for an older copy.
	restored bool
	// publishes: members publish their client URLs.
	publishes bool
	// diskReplaced: a replace-disk action has run.
	diskReplaced bool
	// unplayed are the statements of a scenario that have not finished, the current one first.
	unplayed []statement
	// branch is the line of a scenario that will abandon the current statement, or nil.
	branch *branchStep
	// standby suspends the run; nil: the run is not a Standby.
	standby *Standby
	// fork explains the unavoidable fork that ended the run, if one did.
	fork string

	// Of a scenario: the names it gave, puts by their labels, how many clients it
	// had, and which entries hold the requests (nil: no scenario).
	names          map[string]raft.NodeID
	labels         map[string]*op
	oneShotClients int
	placed         map[state.RequestID][]raft.EntryID
	awaited        *decides // the last decision that the story waited for
	expected       *arrival // the last frame that it waited for
	inserted       []insertion
	leaseNames     map[string]int64
	watches        map[string]*watcher
	viewedAt       int64      // the time of the first view statement
	judged         *judgement // the last verdict on the history so far
	between        uint64     // how many events there were when the present one began

	meter    *meter   // measures a scenario, until its last line
	metrics  *Metrics // the result of the meter
	timeouts timeouts

	nodes   []*Node // by id-1; ids are never used again
	net     *network
	faults  *faultPlanner
	load    *workload
	program *program // nil: the run has none
	oracle  *oracle
	elected *elections
	phase   Phase
	entered int64 // when the phase began
	failure *Failure
}

// Phase of a run.
type Phase uint8

const (
	// PhaseWarmup: clients only.
	PhaseWarmup Phase = iota
	// PhaseChaos: faults.
	PhaseChaos
	// PhaseStable: in some runs, links that stay cut for a long time, and nothing
	// else that is broken.
	PhaseStable
	// PhaseConverge: no new faults; what was broken is healed (or, in some
	// runs, a minority is left broken) and the rest must agree.
	PhaseConverge
	// PhaseBlackout: at the very end all members lose power at once, come back
	// by themselves and must have lost nothing.
	PhaseBlackout
	// PhaseDone: over.
	PhaseDone
)

func (p Phase) String() string {
	return [...]string{"warm-up", "chaos", "stable", "converge", "blackout", "done"}[p]
}

func newWorld(o Options) *World {
	plan := planOf(o)
	w := &World{plan: plan, trace: newTrace(o.Trace, o.TraceJSON), count: Counters{}}
	w.netDraw = newDraw(plan.Seed, "net")
	w.diskDraw = newDraw(plan.Seed, "disk")
	w.faultDraw = newDraw(plan.Seed, "fault")
	w.loadDraw = newDraw(plan.Seed, "load")
	w.nodeDraw = newDraw(plan.Seed, "node")
	w.reactions = newDraw(plan.Seed, "reactions")
	w.names, w.labels, w.leaseNames, w.watches = map[string]raft.NodeID{}, map[string]*op{}, map[string]int64{}, map[string]*watcher{}
	if o.Record {
		w.rec = &recorder{}
	}
	if o.Film {
		w.film, w.ledger = newCamera(w, o.FilmFrom, o.FilmTo), newLedger(w)
	}
	w.variant = variantOf(&o)
	w.goOn, w.publishes = o.GoOn, publishes(o.Scenario)
	if o.Scenario != nil {
		w.placed = map[state.RequestID][]raft.EntryID{}
	}
	if o.Scenario != nil && o.Film {
		w.film.storage = newStorageCamera(w)
	}
	w.inserted = insertions(&o)
	w.net = newNetwork(w)
	w.oracle = newOracle(w)
	w.elected = newElections(w)
	w.faults = newFaultPlanner(w)
	w.program = newProgram(w, o.Program)
	return w
}

// build makes the first members and the clients.
func (w *World) build() {
	config := raft.Configuration{}
	for i := 0; i < w.plan.Nodes; i++ {
		config.Members = append(config.Members, raft.Member{
			ID: raft.NodeID(i + 1), Voter: true, Address: w.addressOf(raft.NodeID(i+1), 0),
		})
	}
	w.oracle.config = config
	w.oracle.configs = []committedConfig{{index: 0, config: config}}
	w.oracle.rebind(config)
	for i := 0; i < w.plan.Nodes; i++ {
		w.addNode(config).start()
	}
	w.runUntil(0, nil) // the founders survey each other
	w.load = newWorkload(w)
	w.load.start()
}

// addNode makes a machine with an empty disk, not started yet.
func (w *World) addNode(initial raft.Configuration) *Node {
	n := newNode(w, raft.NodeID(len(w.nodes)+1), initial)
	w.nodes = append(w.nodes, n)
	return n
}

func (w *World) node(id raft.NodeID) *Node {
	if id == 0 || int(id) > len(w.nodes) {
		return nil
	}
	return w.nodes[id-1]
}

// at schedules run after a delay.
func (w *World) at(delay int64, kind EventKind, node uint8, run func()) {
	w.seq++
	w.ahead.push(w.now+max(delay, 0), w.seq, kind, node, run)
}

// strikeAfter schedules a fault. Of all events of one instant faults come last,
// so that a recorded list of them finds the world in the same state.
func (w *World) strikeAfter(delay int64, run func()) {
	w.seq++
	w.ahead.push(w.now+max(delay, 0), w.seq|1<<63, eventFault, 0, run)
}

// runUntil runs events up to a virtual time, or until done returns true.
func (w *World) runUntil(end int64, done func() bool) bool {
	if w.branch != nil && end > w.branch.at {
		return w.runToBranch(done)
	}
	for w.ahead.len() > 0 && w.ahead.next() <= end {
		if w.film.over() {
			panic(stopRun{})
		}
		w.insert()
		w.between = w.trace.events
		e := w.ahead.pop()
		w.now = e.at
		w.trace.mark(e.at, e.kind, e.node, e.seq, 0, 0)
		if w.seq > eventsMax && w.seq > eventsMax+w.eventsExplained() {
			w.fail(Stuck, "V4 bounded work", e.node, "the run exceeds its limit with %d events; the last is of kind %s", w.seq, e.kind)
		}
		kind, node := e.kind, e.node // run may reuse the event's slot
		if !e.void() {
			e.run()
			w.film.lookAtStorage(kind, node)
		}
		// What draws faults goes on when there are none any more. A recorded run has no such event, and
		// must end its phases at the same moments.
		if done != nil && kind != eventFault && done() {
			return true
		}
	}
	w.now = max(w.now, end)
	return done != nil && done()
}

func (w *World) enter(p Phase) {
	w.rec.phase(w.now, p)
	w.phase, w.entered = p, w.now
	w.trace.mark(w.now, eventPhase, 0, uint64(p), 0, 0)
	w.trace.line(w.now, eventPhase, 0, "%s", p)
	w.film.note(Note{Kind: NotePhase, Text: p.String()})
}

// eventsExplained is a generous bound on the events that the ticks and the client requests
// of the run have caused so far.
func (w *World) eventsExplained() uint64 {
	const perTick, perRequest = 32, 64 // on each member
	events := uint64(w.now/w.plan.Raft.TickMicros) * perTick
	if w.load != nil {
		events += uint64(len(w.load.ops)) * perRequest
	}
	return events * uint64(len(w.nodes))
}

// A random run has 50,000 to 1.2 million events, so five million that neither time nor
// load explains mean that something repeats without end. The other two
// are waited for, not demanded: a cluster may take longer than its run lasts
// (README.md, "Phases").
const (
	eventsMax = 5_000_000
	opsMin    = 1000
	faultsMin = 10
)

// run goes through all phases: warm-up, chaos, convergence, blackout, full
// check.
func (w *World) run(o Options) {
	w.build()
	w.enter(PhaseWarmup)
	switch {
	case o.Scenario != nil:
		w.followBranches(o.Scenario.variant(o.WithoutRule))
	case o.Script != nil:
		w.follow(o.Script)
	default:
		w.swarm()
	}
	w.program.await()
	if o.Scenario != nil && o.Scenario.experiment.closingOff {
		w.checkRefusals()
		w.checkInserted()
		return
	}
	w.end()
}

func (w *World) beginChaos() {
	if w.phase == PhaseChaos { // a scenario continues after a branch
		return
	}
	w.enter(PhaseChaos)
	w.program.start()
}

// end is the part of a run without new faults.
func (w *World) end() {
	if w.beyondBudget() {
		w.runBeyondBudget()
		return
	}
	w.stable()
	w.converge(PhaseConverge)
	w.checkRelied()
	w.checkSlowDisks()
	w.faults.blackout()
	w.converge(PhaseBlackout)
	w.enter(PhaseDone)
	w.checkEnd()
	w.checkInserted()
}

// swarm draws faults from the seed.
func (w *World) swarm() {
	w.runUntil(w.plan.Warmup, nil)
	w.beginChaos()
	w.faults.start()
	if w.program != nil {
		w.runUntil(w.now+w.plan.Chaos, w.program.finished)
	} else {
		w.runUntil(w.now+w.plan.Chaos, nil)
		// Few clients on a cluster that is mostly down complete few operations; and a
		// run without faults tests nothing.
		w.runUntil(w.now+2*w.plan.Chaos, func() bool { return w.count[CountFaults] >= faultsMin && w.count[CountOps] >= opsMin*2/3 })
	}
	w.runUntil(w.now, nil) // the other events of this instant
	w.faults.heal()
	w.perform(Action{Verb: "end"})
}

// follow performs a script, each action as the last event of its instant. A
// script that doesn't heal is healed at its end.
func (w *World) follow(script []Action) {
	begin := w.plan.Warmup
	if len(script) > 0 {
		begin = min(begin, script[0].At)
	}
	w.runUntil(begin, nil)
	w.beginChaos()
	w.faults.running = true
	for _, a := range script {
		w.runUntil(a.At, nil)
		w.perform(a)
	}
	if w.faults.running {
		w.perform(Action{Verb: "heal"})
	}
}

// live lists the members that are up, in order of id.
func (w *World) live() []*Node {
	var up []*Node
	for _, n := range w.nodes {
		if n.up {
			up = append(up, n)
		}
	}
	return up
}

// leader returns the up member that leads in the highest term, or nil.
func (w *World) leader() *Node {
	var best *Node
	for _, n := range w.nodes {
		if n.up && n.last.role == raft.Leader && (best == nil || n.last.term > best.last.term) {
			best = n
		}
	}
	return best
}
