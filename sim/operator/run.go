package operator

import (
	"fmt"
	"io"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/transport/peering"
)

const (
	// A cluster has settled after this long without a start or a log write. A member that does not
	// serve may wait five seconds before it acts.
	quietHealthy = tick
	quietFaulty  = 7 * time.Second
	// settleMax ends the wait for a cluster that never becomes quiet.
	settleMax = 20 * time.Second
	// patience is the longest time that a cluster may take for an automatic recovery.
	patience = 90 * time.Second
	// storeDelay lets members store their peers' high-water marks, which they do once a second.
	storeDelay = time.Second + 2*tick
)

// Result is the outcome of one sequence.
type Result struct {
	Failure *Failure // nil: passed
	Limits  Limits
	Writes  int // acknowledged
}

// Runner runs one sequence at a time, and reuses buffers. The zero value is ready for use.
type Runner struct {
	// Trace, if not nil, receives a line for each step, decision and diagnostic message.
	Trace   io.Writer
	benches snapshot.Benches
}

// Run builds the start state and plays the steps. Then it heals the network, starts every member
// and remounts the unmounted volumes one by one.
func (r *Runner) Run(s Sequence) (result Result) {
	w := &world{sequence: s, rand: rand.New(rand.NewPCG(s.seed, 0)), trace: r.Trace, benches: &r.benches, rewired: -time.Hour, oracle: newOracle()}
	w.keysOf = map[raft.NodeID]peering.StoredKeys{}
	defer func() { result = w.finish(recover()) }()
	w.build()
	for _, st := range s.steps {
		w.play(st)
	}
	for _, st := range w.closingSteps() {
		w.play(st)
	}
	w.checkLastCopies()
	return result
}

func (w *world) finish(panicked any) Result {
	f, ok := panicked.(*Failure)
	if !ok && panicked != nil {
		f = failure(crashed, "panic: %v", panicked)
		w.logf("%s", debug.Stack())
	}
	for _, m := range w.machines {
		if m.process != nil {
			m.process.host.Kill()
		}
	}
	return Result{f, w.limits, len(w.acks)}
}

// build creates the start state. Member 1 leads, and the backup and each machine's copy lack the
// newest writes.
func (w *world) build() {
	s := w.sequence
	for n := 1; n <= s.members+spareMachines; n++ {
		w.machines = append(w.machines, &machine{w: w, number: n, name: fmt.Sprint("n", n), url: fmt.Sprint("http://n", n), volume: newVolume()})
	}
	founders, added := firstN(s.members), targets(0)
	switch s.start {
	case grown:
		founders, added = only(1), founders&^only(1)
	case alone:
		founders = only(1)
	}
	for _, m := range w.pick(founders) {
		m.listed, m.enabled = founders, s.start != empty
	}
	if s.start == empty {
		return
	}
	w.supervise()
	if s.start == late {
		w.killLastFounder()
	}
	w.awaitVotes(all)
	for _, m := range w.pick(added) {
		m.add()
		w.supervise()
		w.awaitVotes(all)
	}
	w.machines[0].lead()
	w.settle()
	if s.auth {
		w.enableAuth()
	}
	w.backup = w.machines[0].volume.known
	w.play(step{verb: "copy", targets: all, pause: settle})
}

// killLastFounder kills the last founder as soon as a leader is elected, so that the first entry names a disk without entries.
// If that founder has won the election, it first replicates its entries.
func (w *world) killLastFounder() {
	last := only(w.sequence.members)
	leads := func(p *process) bool { return p.Replica.Core.Status().Role == raft.Leader }
	w.runUntil(patience, func() bool { return slices.ContainsFunc(w.running(), leads) })
	if leads(w.pick(last)[0].process) {
		w.awaitVotes(all)
	}
	w.play(step{verb: "kill", targets: last})
}

func (w *world) closingSteps() (steps []step) {
	if w.blocked != 0 {
		steps = append(steps, step{verb: "block", pause: serviceWithin})
	}
	if slices.ContainsFunc(w.machines, func(m *machine) bool { return m.side != 0 }) {
		steps = append(steps, step{verb: "heal", pause: settle})
	}
	if !w.settled || slices.ContainsFunc(w.pick(all), func(m *machine) bool { return !m.enabled }) {
		steps = append(steps, step{verb: "start", targets: all, pause: settle})
	}
	for _, m := range w.machines {
		if m.unmounted != nil {
			steps = append(steps, step{verb: "remount", targets: only(m.number), pause: settle})
		}
	}
	return steps
}

func (w *world) play(st step) {
	w.logf("== %v", st)
	actionNamed(st.verb).do(w, st)
	w.supervise()
	w.noteContests()
	if st.pause == settle {
		w.settle()
		return
	}
	w.settled = false
	if st.pause > 0 {
		w.runFor(st.pause)
	}
}

// settle waits until the cluster is quiet and has completed its automatic recoveries, and probes every member.
func (w *world) settle() {
	w.eventually(w.overdue)
	w.runFor(storeDelay)
	w.checkHashVotes()
	w.checkStrangers()
	w.settled = true
}

// eventually probes the cluster until unmet returns nil.
func (w *world) eventually(unmet func() *Failure) {
	for deadline := w.now + patience; ; w.supervise() {
		w.awaitQuiet()
		w.probe()
		f := unmet()
		if f == nil {
			return
		}
		if w.now > deadline {
			panic(f)
		}
		w.runFor(quietFaulty)
	}
}

func (w *world) awaitQuiet() {
	began := w.now
	for w.now < began+settleMax {
		w.runFor(tick)
		quiet := w.now - max(w.changed, began)
		if quiet >= quietFaulty || quiet >= quietHealthy && w.now > w.rewired+quietFaulty && w.voting(all) && w.united() {
			return
		}
	}
}

// united reports whether all running members have one history.
func (w *world) united() bool {
	running := w.running()
	return !slices.ContainsFunc(running, func(p *process) bool { return !p.applied.agrees(running[0].applied) })
}

// voting reports whether the enabled machines among t would pass /readyz.
func (w *world) voting(t targets) bool {
	for _, m := range w.machines {
		if !m.enabled || !t.has(m.number) || m.holder() != m {
			continue
		}
		if m.process == nil || !m.process.published {
			return false
		}
		if status := m.process.Replica.Core.Status(); status.Leader == 0 || !status.Votes() {
			return false
		}
	}
	return true
}

func (w *world) awaitVotes(t targets) {
	if !w.runUntil(patience, func() bool { return w.voting(t) }) {
		w.fail(unexpected, "members %v do not become ready", t)
	}
}
