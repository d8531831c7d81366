package sim

import (
	"slices"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/replica"
)

// actor is one of the three state machines of a member. The server gives each a
// goroutine; here each is a queue: an event wakes it, it takes the events that
// have gathered, works for a drawn time, and only then its output exists. So
// completions of one actor meet the others at every possible moment, and a crash
// between work and output loses the output but not what it did to the disk.
type actor struct {
	id      replica.ActorID
	machine replica.Actor
	queue   []replica.Event
	spare   []replica.Event // the memory of the batch before
	events  []replica.Event // of the current turn
	info    turnInfo        // of the current turn
	out     replica.Output  // of the turn whose output does not exist yet
	running bool            // a turn or its output is scheduled
	ticks   int             // that have passed since it was last told
	oneTick replica.Event   // what it is told nearly always
	told    int64           // when that was
	emptied int64           // when it last took all that was in the queue
	gap     standstill      // its last one
	// What the schedule runs: made once, since there are hundreds of thousands.
	take, give func()
	task       task
}

func (a *actor) init(n *Node, id replica.ActorID, m replica.Actor) {
	*a = actor{id: id, machine: m, emptied: n.w.now, take: func() { n.turn(a) }, give: func() { n.give(a) }}
	a.task = task{run: func() { n.stepActor(a) }, done: func() { n.endTurn(a) }}
	a.oneTick = replica.TickEvent{To: id, Ticks: 1}
}

// tick wakes the actors. Each learns at the beginning of its turn how much time has
// passed, as in the server: one that was busy or stood still learns of it all at once.
func (n *Node) tick() {
	for id := range n.actors {
		n.actors[id].ticks++
	}
	if n.w.jitters() { // the ticker is late, but an actor that is woken earlier reads the clock
		n.later(n.w.lateness(), eventTimer, n.wakeActors)
		return
	}
	n.wakeActors()
}

func (n *Node) wakeActors() {
	for id := range n.actors {
		n.wake(&n.actors[id])
	}
}

// standstill is a time in which an actor took no events.
type standstill struct{ from, until int64 }

// tellTime gives an actor the ticks that have passed.
func (n *Node) tellTime(a *actor) {
	if a.ticks == 0 {
		return
	}
	if a.ticks > 1 {
		n.w.count.add("late ticks")
	}
	if a.ticks > n.w.plan.Raft.HeartbeatTicks {
		a.gap = standstill{from: a.told, until: n.w.now}
	}
	a.told = n.w.now
	n.ticks[a.id]++
	n.checkAnswered()
	if a.ticks == 1 {
		a.machine.Step(a.oneTick, &a.out)
	} else {
		a.machine.Step(replica.TickEvent{To: a.id, Ticks: a.ticks}, &a.out)
	}
	a.ticks = 0
}

// asleep reports whether an actor stands still now: by itself, or with its
// process.
func (n *Node) asleep(id replica.ActorID) bool {
	return max(n.pausedUntil, n.stalledUntil[id]) > n.w.now
}

// sleepUntil records the end of a pause in until, and resumes the process then.
func (n *Node) sleepUntil(until *int64, µs int64) {
	*until = max(*until, n.w.now+µs)
	n.later(µs, eventHeal, n.resume)
}

// endPauses ends all pauses.
func (n *Node) endPauses() {
	n.pausedUntil, n.stalledUntil = 0, [3]int64{}
	n.resume()
}

// resume runs what was put off during a pause; each function checks whether it
// still has to wait.
func (n *Node) resume() {
	parked := n.parked
	n.parked = nil
	for _, run := range parked {
		n.later(n.w.nodeDraw.between(1, 30), eventActor, run)
	}
}

var actorNames = [...]string{"core", "log", "apply"}

// enqueue hands an event to its actor.
func (n *Node) enqueue(ev replica.Event) {
	a := &n.actors[replica.ActorOf(ev)]
	a.queue = append(a.queue, ev)
	n.wake(a)
}

func (n *Node) wake(a *actor) {
	if a.running || len(a.queue) == 0 && a.ticks == 0 {
		return
	}
	a.running = true
	n.later(n.w.wakeMicros(), eventActor, a.take)
}

// turn lets an actor process its queue, or a part of it: batches then differ in
// size, as they do under a real scheduler.
func (n *Node) turn(a *actor) {
	if n.asleep(a.id) {
		n.parked = append(n.parked, a.take)
		return
	}
	n.checkQueue(a)
	a.events = a.batch(n)
	a.info = turnInfo{}
	a.taken(n, a.events)
	n.before(a, &a.info, a.events)
	if a.id == replica.ToLog { // the only actor that syncs
		n.runTask(a.task)
		return
	}
	n.stepActor(a)
	n.endTurn(a)
}

// stepActor gives an actor the events of its turn.
func (n *Node) stepActor(a *actor) {
	n.tellTime(a)
	for _, ev := range a.events {
		a.machine.Step(ev, &a.out)
	}
	a.machine.Flush(&a.out)
}

// endTurn checks a turn and schedules its output.
func (n *Node) endTurn(a *actor) {
	for _, j := range a.out.Jobs {
		n.jobs = append(n.jobs, &running{job: j})
	}
	if !n.after(a, &a.info, &a.out) {
		return // it crashed inside this turn
	}
	clear(a.events)
	n.later(a.info.work, eventOutput, a.give)
}

// batch takes events from the queue. They stay valid until the next turn:
// events that arrive meanwhile are kept elsewhere.
func (a *actor) batch(n *Node) []replica.Event {
	take := len(a.queue)
	if take > 1 && !n.w.jitters() && n.w.nodeDraw.percent(20) {
		take = 1 + n.w.nodeDraw.IntN(take)
	}
	if take == len(a.queue) {
		a.emptied = n.w.now
	}
	batch, rest := a.queue[:take], a.queue[take:]
	a.queue, a.spare = append(a.spare[:0], rest...), a.queue
	return batch
}

// give makes the output of the last turn exist, and starts the next turn.
func (n *Node) give(a *actor) {
	a.running = false
	n.emit(&a.out)
	if n.up && a.id == replica.ToApply && n.staysOn && stateOf(n.rep).Removed(uint64(n.id)) {
		n.endRemoved(removalApplied)
	}
	if !n.up {
		return
	}
	a.out.Reset()
	n.wake(a)
}

// taken updates the counts of what waits in the queue.
func (a *actor) taken(n *Node, batch []replica.Event) {
	for _, ev := range batch {
		switch ev := ev.(type) {
		case replica.JobDoneEvent:
			n.jobs = slices.DeleteFunc(n.jobs, func(r *running) bool { return r.is(ev.Job) })
		}
	}
}

// emit carries out what an actor asked for.
func (n *Node) emit(out *replica.Output) {
	if change := n.w.variant.output; change != nil {
		change(n, out)
	}
	for _, ev := range out.Events {
		n.enqueue(ev)
	}
	if out.Peers != nil {
		n.at.follow(*out.Peers)
		n.setPeers(*out.Peers)
	}
	for _, f := range out.Frames {
		n.checkPromise(f.To, f.Frame)
		n.w.net.send(n.id, f.To, f.Frame)
	}
	for _, j := range out.Jobs {
		n.runJob(j)
	}
	for _, t := range out.Timers {
		n.later(n.localMicros(t.Micros)+n.w.lateness(), eventTimer, func() { n.enqueue(t.Event) })
	}
	for _, o := range out.Snapshots {
		n.streamSnapshot(o)
	}
	if out.Removed {
		n.endRemoved(removalTold)
	}
}

// running is a job whose owner has not processed its end yet. over: it has
// ended.
type running struct {
	job  replica.Job
	over bool
	err  error
}

// is compares jobs by name: an owner has one of each kind at a time.
func (r *running) is(j replica.Job) bool { return r.job.Name == j.Name && r.job.Owner == j.Owner }

// jobRun drives one job. Its functions are allocated once, not for each step.
type jobRun struct {
	node *Node
	job  replica.Job
	done bool
	err  error
	task task
	step func()
}

// runJob schedules the steps of a job until it is done.
func (n *Node) runJob(j replica.Job) {
	n.w.count.add("jobs " + j.Name)
	r := &jobRun{node: n, job: j}
	r.step, r.task = r.beginStep, task{run: func() { r.done, r.err = r.job.Step() }, done: r.endStep}
	n.later(n.w.nodeDraw.between(20, 500), eventJob, r.step)
}

func (r *jobRun) beginStep() {
	n := r.node
	if n.pausedUntil > n.w.now {
		n.parked = append(n.parked, r.step)
		return
	}
	n.runTask(r.task)
}

// endStep schedules a job's next step, or reports the job's end to its owner.
func (r *jobRun) endStep() {
	n, over := r.node, r.done || r.err != nil
	for _, listed := range n.jobs {
		if over && listed.is(r.job) {
			listed.over, listed.err = true, r.err
		}
	}
	if n.diskStopped() {
		n.crashAtDisk("job " + r.job.Name)
		return
	}
	if r.done && r.err == nil && r.job.Name == "snapshot" {
		n.checkSnapshots(snapshotWritten)
	}
	delay := n.w.nodeDraw.between(20, 2000)
	if !over {
		n.later(delay, eventJob, r.step)
		return
	}
	n.later(delay, eventJob, func() { n.enqueue(replica.JobDoneEvent{Job: r.job, Err: r.err}) })
}

// turnInfo is the state before an actor's turn, to check the turn against.
type turnInfo struct {
	work       int64 // µs until the output exists, not counting syncs
	raft       raft.Checkpoint
	persist    []*raft.Persist
	leaderTerm raft.Term // a candidate's term, if a message of its leader is in the batch
	refused    []refusal // in the batch of a core
	late       bool      // an answer to an earlier term is in the batch of a leader
}

// before records the state at the beginning of a turn, and draws how long it
// takes.
func (n *Node) before(a *actor, t *turnInfo, batch []replica.Event) {
	t.work = n.w.nodeDraw.between(1, 40)
	switch a.id {
	case replica.ToCore:
		t.raft = raftOf(n.rep).Checkpoint()
		t.leaderTerm = n.termOfLeaderHeard(batch)
		t.refused = refusals(batch)
		t.late = n.countLate(batch)
		n.noteUnread(batch)
		n.noteArrivals(&t.raft, batch)
	case replica.ToLog:
		n.disk.logging, n.disk.written = true, n.disk.written[:0]
		n.shadow.expectPromises(batch)
		for _, ev := range batch {
			if p := replica.PersistOf(ev); p != nil {
				t.persist = append(t.persist, p)
			}
		}
		if len(t.persist) > 0 {
			n.checkWrites(t.persist)
			n.w.noteWrites(t.persist)
			n.shadow.begin(t.persist)
			n.w.film.look(n)
		}
	case replica.ToApply:
		for i, ev := range batch {
			n.w.oracle.observe(n, ev)
			batch[i] = n.spoil(ev)
		}
		n.w.load.answering = n.w.now + t.work
	}
	if a.id == replica.ToCore {
		n.w.load.answering = n.w.now + t.work
	}
}

// after checks what a turn did; false if the process ended during it, or will
// never see its end.
func (n *Node) after(a *actor, t *turnInfo, out *replica.Output) bool {
	n.disk.logging = false
	if n.diskStopped() {
		n.crashAtDisk("the " + actorNames[a.id] + " actor")
		return false
	}
	if n.disk.hung && a.id == replica.ToLog {
		return false // the sync never returns
	}
	if out.Fatal != nil {
		n.stopAfterError(out.Fatal)
		return false
	}
	n.noteDamage(out)
	switch a.id {
	case replica.ToCore:
		n.checkPolicy(out)
		n.afterCore(t, out)
		n.w.meter.noteRoles()
		n.w.ledger.afterCore(n, out.Events)
	case replica.ToLog:
		n.afterLog(out)
		n.checkScrubbed()
	case replica.ToApply:
		n.afterApply()
		n.countVoidEnds()
	}
	n.w.film.turned(n, a)
	return true
}

// afterLog records the writes that the log reports as durable.
func (n *Node) afterLog(out *replica.Output) {
	for _, ev := range out.Events {
		if h, ok := replica.PromisedOf(ev); ok {
			n.w.count.add("votes kept apart from a full log")
			n.shadow.promised(h)
			n.w.elected.voted(n, h)
		}
		done, ok := ev.(replica.PersistedEvent)
		if !ok {
			continue
		}
		n.checkSynced(done.Write)
		for _, p := range n.shadow.finish(done.Write) {
			n.w.elected.voted(n, p.HardState)
		}
		if n.w.trace.verbose() {
			n.w.trace.line(n.w.now, eventCommit, uint8(n.id), "on disk: %s", n.shadow.text())
		}
	}
}

// afterCore checks raft's own invariants and those between members.
func (n *Node) afterCore(t *turnInfo, out *replica.Output) {
	w, node := n.w, raftOf(n.rep)
	if err := raft.CheckState(node); err != nil {
		w.unsafe("raft.CheckState", uint8(n.id), "%v", err)
	}
	if err := raft.CheckStep(t.raft, node.Checkpoint()); err != nil {
		w.unsafe("raft.CheckStep", uint8(n.id), "%v", err)
	}
	n.noteHearsay(out.Trace)
	role, term, commit := node.Role(), node.Term(), node.Commit()
	if role == raft.Leader && (n.last.role != raft.Leader || n.last.term != term) {
		w.elected.leads(n, term)
	}
	w.elected.began(n, out.Trace, term)
	n.checkPreVotes(out.Trace)
	n.countSuccession(out.Trace)
	if role == raft.Leader && (t.late || n.last.role != role || n.last.term != term) {
		n.checkAnswers(term)
	}
	n.checkFollowsLeader(t.leaderTerm, role, term)
	n.checkSearch(t.refused, out.Trace)
	n.checkCut(out.Events)
	n.checkOffers(out.Snapshots)
	n.checkDisowned(out.Trace)
	n.checkIgnoresOld(n.actors[replica.ToCore].events, out.Trace)
	n.checkMonotonic(term, commit)
	n.checkLeads(role, commit)
	n.checkConfigured(commit)
	n.checkJoiners(node, role)
	n.checkEntryMemory(node)
	if role != n.last.role || term != n.last.term {
		w.rec.role(n, role, term)
		w.trace.mark(w.now, eventRole, uint8(n.id), uint64(role), uint64(term), uint64(commit))
	}
	if commit > n.last.commit && w.trace.verbose() {
		w.trace.line(w.now, eventCommit, uint8(n.id), "committed up to %d", commit)
	}
	n.last.role, n.last.term, n.last.commit, n.last.persisted = role, term, commit, node.PersistedIndex()
	n.tailMax = max(n.tailMax, node.PersistedIndex()-min(node.PersistedIndex(), commit))
	n.noteConfig(node)
	n.noteDisowned(node)
	w.film.wrote(out.Events)
	if out.HandOver != replica.HandOverNone {
		w.count.add("hand-overs for a " + out.HandOver.String())
	}
	n.aborted = false
	for _, ev := range out.Trace {
		n.aborted = n.aborted || ev.Kind == raft.EventTransferAborted
		if ev.Kind == raft.EventTruncated {
			n.cutIn = ev.Term
		}
		w.count.add("raft " + ev.Kind.String())
		n.checkConflict(&ev)
		w.decided(n, ev)
		w.film.decision(n, ev)
		if w.trace.verbose() {
			w.trace.decision(w.now, uint8(n.id), ev)
		}
	}
}

// noteConfig keeps the active configuration for the next turn's checks.
func (n *Node) noteConfig(node *raft.Node) {
	if at := node.ConfigAt(); at != n.configAt || len(n.config0.Members) == 0 {
		n.configAt, n.config0 = at, node.Status().Config.Config
		n.joiners = slices.ContainsFunc(n.config0.Members, func(m raft.Member) bool { return m.Joining })
	}
}

// afterApply compares the state machine with the oracle and with the others.
func (n *Node) afterApply() {
	s := stateOf(n.rep)
	if s.AppliedIndex() == n.last.applied {
		return
	}
	if n.memory == memorySpoilt && !n.sameAgain(s) {
		n.last.applied = s.AppliedIndex()
		return
	}
	n.checkApplied(s)
	n.checkEndings(n.last.applied+1, s.AppliedIndex())
	n.last.applied = s.AppliedIndex()
}
