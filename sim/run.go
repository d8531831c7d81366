package sim

import (
	"bytes"
	"fmt"
	"runtime/debug"

	"github.com/holdfast-db/holdfast/linearizability"
)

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
}

// Plan returns the text that a run prints first: the settings that its seed
// draws and the faults that it turns on. It is known before anything runs.
func (o Options) Plan() string {
	p := planOf(o)
	return p.text()
}

// planOf draws the plan, or takes a story's own.
func planOf(o Options) Plan {
	if o.Scenario == nil {
		return newPlan(o)
	}
	p, err := o.Scenario.plan()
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

// Run runs one world to its end and judges it. It uses no clock and no
// concurrency; equal options give equal results.
func Run(o Options) (r Result) {
	w := newWorld(o)
	defer w.close()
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
	if w.clientHistory == nil { // the run was ended
		r.History = w.history()
	}
	r.Recording, r.Film = w.rec.finish(w), w.film.finish()
	if w.failure != nil {
		if w.goOn && w.failed != nil {
			r.Hash, r.Events, r.Virtual = w.failed.hash, w.failed.events, w.failure.At
		}
		r.Class = w.failure.Class
		r.Recent = w.trace.recent.list()
	}
	return r
}
