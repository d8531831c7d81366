package sim

import (
	"bytes"
	"fmt"
	"io"
	"runtime/debug"

	"github.com/holdfast-db/holdfast/linearizability"
)

// Options choose a run. Everything else is drawn from the seed.
type Options struct {
	Seed uint64
	// Nodes is the first size of the cluster; 0: drawn from 1 to 5.
	Nodes int
	// Chaos is the length of the fault phase in µs; 0: drawn.
	Chaos int64
	// Faults, if not empty, are the groups or kinds of faults that may happen
	// (FaultNames); else the seed draws which do.
	Faults []string
	// BatchPolicy, if not empty, replaces the policy that the seed or the scenario chooses. It is a
	// value of --batch-policy (CheckPolicy), which may name a policy that was registered with package batch.
	BatchPolicy string
	// Script, if not nil, is the list of actions, in order of time; the swarm
	// draws no faults then. With a run's own Result.Script it is that run
	// again.
	Script []Action
	// Scenario, if not nil, is the story to play; seed and size are its own.
	Scenario *Scenario
	// WithoutRule removes the Scenario's Rule from every member, and runs the scenario's
	// "without-rule:" steps instead of its "with-rule:" steps (CheckWithoutRule).
	WithoutRule bool
	// Program, if not nil, runs as a client in place of the built-in workload (see [Client]).
	// It starts with the faults. Random faults end when it finishes, or after Chaos; it must
	// finish within five simulated minutes after the faults have ended.
	Program func(*Client)
	// Do is what is done beside the script, the scenario or the swarm: lines of a scenario
	// that begin with "at event N" (CheckDo).
	Do []string
	// Trace, if not nil, gets one line an event; TraceJSON makes it NDJSON.
	Trace     io.Writer
	TraceJSON bool
	// Record keeps what is needed to draw the run (Result.Recording).
	Record bool
	// Film keeps what is needed to look at the run moment by moment (Result.Film),
	// from FilmFrom up to FilmTo, µs (0: to the end).
	Film     bool
	FilmFrom int64
	FilmTo   int64
	// GoOn: after a check has failed the run goes on, as far as it can, so that a film
	// shows what the check protects. The result is that of the first failure.
	GoOn bool
	// Porcupine adds its searches, by key and in windows, to what judges the
	// clients' history at the end. The rest of package linearizability (witness,
	// real time, watches) and the online checks always run.
	Porcupine bool
}

// Result is the outcome of a run.
type Result struct {
	Seed    uint64
	Plan    string // as it is printed
	Hash    uint64 // of the trace: equal seeds give equal hashes
	Events  uint64
	Virtual int64 // µs simulated
	Count   Counters
	Class   Class
	Failure *Failure
	// Fork, if not empty, explains why the run ended early: so much was lost from the disks
	// that no member could keep the history from forking.
	Fork string
	// Recording is there if Options.Record asked for it, Film if Options.Film did.
	Recording *Recording
	Film      *Film
	// Script lists the actions of the run.
	Script []Action
	// Recent are the last lines of the trace before a failure.
	Recent []string
	// History of the clients, for the checkers and for drawing.
	History *linearizability.History

	// Metrics are the measurements of a scenario; nil for any other run. See also [Measure].
	Metrics *Metrics

	failedLine int        // of the scenario
	calls      []string   // the last calls of Options.Program
	explainer  *explainer // nil: there is no Film
}

// Plan returns the text that a run prints first: the settings that its seed
// draws and the faults that it turns on. It is known before anything runs.
func (o Options) Plan() string {
	p := planOf(o)
	return p.text()
}

// planOf returns the plan of a run.
func planOf(o Options) Plan {
	p := basePlan(o)
	if o.BatchPolicy != "" {
		p.Replica.Sync = o.BatchPolicy
	}
	p.suitPolicy()
	return p
}

// basePlan draws the plan, or takes a story's own.
func basePlan(o Options) Plan {
	if o.Scenario == nil {
		p := newPlan(o)
		if o.Program != nil {
			p.suitProgram()
		}
		return p
	}
	p, err := o.Scenario.plan(o.Program != nil)
	if err != nil {
		panic(err) // it was parsed, so it has one
	}
	return p
}

func (p *Plan) text() string {
	var text bytes.Buffer
	p.Print(&text)
	return text.String()
}

// Run runs one world to its end and judges it. Nothing runs in parallel, and equal
// options give equal results.
func Run(o Options) Result { return newWorld(o).runAndJudge(o) }

func (w *World) runAndJudge(o Options) (r Result) {
	defer w.close()
	defer w.program.close()
	defer func() {
		if p := recover(); p != nil {
			w.caught(p)
		}
		r = w.result()
	}()
	if o.Trace != nil && !o.TraceJSON {
		w.plan.Print(o.Trace)
	}
	w.run(o)
	w.clientHistory = w.history()
	w.checkHistory(w.clientHistory, o.Porcupine)
	return r
}

// caught turns a panic into the run's failure: the simulator's own stop, or a
// panic of the code under test.
func (w *World) caught(p any) {
	if _, ours := p.(stopRun); ours {
		return
	}
	if w.goOn && w.failure != nil {
		return // a check that has failed leaves its own notes wrong: so far one can look, no further
	}
	stack := string(trimStack(debug.Stack()))
	if t, ok := p.(threadPanic); ok {
		p, stack = t.value, t.stack
	}
	w.failure = &Failure{Class: Crashed, Check: "no panic", At: w.now, Text: fmt.Sprintf("%v\n%s", p, stack)}
}

// trimStack drops the frames of the panic machinery itself.
func trimStack(stack []byte) []byte {
	if _, rest, ok := bytes.Cut(stack, []byte("panic(")); ok {
		return append([]byte("panic("), rest...)
	}
	return stack
}

func (w *World) result() Result {
	r := Result{
		Seed: w.plan.Seed, Plan: w.plan.text(), Hash: w.trace.sum(), Events: w.trace.events,
		Virtual: w.now, Count: w.count, Failure: w.failure, Fork: w.fork, Script: w.script, History: w.clientHistory,
	}
	w.stopMeter()
	if r.Metrics = w.metrics; len(w.unplayed) > 0 {
		r.failedLine = w.unplayed[0].line
	}
	if w.clientHistory == nil { // the run was ended
		r.History = w.history()
	}
	r.Recording, r.Film = w.rec.finish(w), w.film.finish()
	r.explainer = newExplainer(r.Film, w.ledger)
	if w.failure != nil {
		if w.goOn && w.failed != nil {
			r.Hash, r.Events, r.Virtual = w.failed.hash, w.failed.events, w.failure.At
		}
		r.Class = w.failure.Class
		r.Recent = w.trace.recent.list()
		if w.program != nil {
			r.calls = w.program.calls.list()
		}
	}
	return r
}

// Class is the kind of promise that was broken; it decides the exit code.
type Class uint8

const (
	// Passed: nothing was broken.
	Passed Class = iota
	// Crashed: the code under test panicked, or stopped itself without a
	// fault that justifies it.
	Crashed
	// Unsafe: an answer was false, or acknowledged data was lost.
	Unsafe
	// Stuck: after the faults ended the cluster did not come back in time.
	Stuck
)

// ExitCode is what `holdfast sim` ends with.
func (c Class) ExitCode() int {
	return [...]int{0, 10, 11, 12}[c]
}

func (c Class) String() string {
	return [...]string{"passed", "crashed", "unsafe", "stuck"}[c]
}

// Failure is one broken promise: which check saw it, when, and the values.
type Failure struct {
	Class Class
	Check string // the id of the property (README.md, "Checks") and its name
	At    int64  // µs
	Node  uint8
	Text  string
}

func (f Failure) Error() string {
	return fmt.Sprintf("%s: %s at %.6fs: %s", f.Class, checkText(f.Check), float64(f.At)/float64(second), f.Text)
}

// stopRun ends a run at its first failure. What follows a broken promise
// proves nothing, and the shortest trace is the best one. It is thrown as a
// panic by World.fail and caught by Run.
type stopRun struct{}

func (w *World) fail(class Class, check string, node uint8, format string, args ...any) {
	f := Failure{Class: class, Check: check, At: w.now, Node: node, Text: fmt.Sprintf(format, args...)}
	w.film.failure(&f)
	if w.goOn {
		w.noteFailure(&f)
		return
	}
	w.failure = &f
	panic(stopRun{})
}

// failedAt is how far the trace had come at the first failure of a run that goes on.
type failedAt struct{ hash, events uint64 }

// noteFailure keeps the first failure. A run that gets stuck has nothing more to show.
func (w *World) noteFailure(f *Failure) {
	if w.failure == nil {
		w.failure, w.failed = f, &failedAt{hash: w.trace.sum(), events: w.trace.events}
	}
	if f.Class == Stuck && f.Check != scenarioCheck {
		panic(stopRun{})
	}
}

// unsafe reports a broken safety property.
func (w *World) unsafe(check string, node uint8, format string, args ...any) {
	w.fail(Unsafe, check, node, format, args...)
}
