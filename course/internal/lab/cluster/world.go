package cluster

import (
	"container/heap"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/course/service"
	"github.com/holdfast-db/holdfast/sim/consensus"
)

// The verdicts are those of the other labs.
const (
	Passed    = "passed"
	Limit     = "limit"
	unwritten = "unwritten"
	unsafe    = "unsafe"
	stuck     = "stuck"
	wrong     = "wrong"
	crashed   = "crashed"
)

// The rules that a failure can break.
const (
	ruleTwice        = "ran-twice"
	ruleNever        = "never-ran"
	ruleResult       = "wrong-result"
	ruleUnknown      = "needless-unknown"
	ruleProgress     = "progress"
	ruleDeterminism  = "determinism"
	ruleSnapshot     = "snapshot"
	ruleQuery        = "query"
	ruleSize         = "size"
	ruleLoggedReads  = "logged-reads"
	ruleInterface    = "interface"
	ruleCrash        = "crash"
	ruleRaft         = "raft"
	placeholderWords = "not written yet"
)

const (
	millisecond = time.Millisecond
	second      = time.Second
)

type failure struct {
	verdict, rule         string
	reason, detail, stack string
	at                    time.Duration
	// subjects are the operations whose steps explain the failure.
	subjects []*operation
}

// Solution creates a student's objects. A new object ends the use of the earlier object of its kind in the same slot.
type Solution struct {
	NewClient  func(slot int, host service.Host, config service.Config) service.Client
	NewMachine func(slot int) service.Machine
}

// Linked returns a solution in Go.
func Linked(newClient func(service.Host, service.Config) service.Client, newMachine func() service.Machine) Solution {
	return Solution{
		NewClient:  func(_ int, host service.Host, config service.Config) service.Client { return newClient(host, config) },
		NewMachine: func(int) service.Machine { return newMachine() },
	}
}

// dice is the random source of a run.
type dice struct{ *rand.Rand }

func (d dice) chance(percent int) bool { return percent > 0 && d.IntN(100) < percent }

func (d dice) within(s span) time.Duration {
	return s.least + time.Duration(d.Int64N(int64((s.most-s.least)/time.Microsecond)+1))*time.Microsecond
}

func pick[T any](d dice, choices ...T) T { return choices[d.IntN(len(choices))] }

// span is a range of durations.
type span struct{ least, most time.Duration }

// world is the state of one run.
type world struct {
	plan
	dice
	solution Solution
	raft     consensus.Protocol

	now       time.Duration
	queue     queue
	scheduled uint64
	// work counts the calls of the student's code, weighted by their sizes.
	work int

	members []*member // by ID-1
	raftClock
	log     []*entry // the common log, by index-1
	offered map[consensus.Command]*entry
	audit

	clients []*client
	busy    int // the clients that have operations left
	workload
	history []*operation
	moments int64 // orders the beginnings and ends of operations

	// faulty is set while faults may happen. calmSince is the end of the faults.
	faulty, struck bool
	calmSince      time.Duration

	calling call
	steps   []step
	camera  *camera // nil unless the run is filmed
	failure *failure
}

// call describes the student's method that runs.
type call struct {
	method, owner string
	op            *operation // may be nil
}

type event struct {
	at     time.Duration
	number uint64
	run    func()
}

type queue []event

func (q queue) Len() int      { return len(q) }
func (q queue) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q *queue) Push(e any)   { *q = append(*q, e.(event)) }

func (q queue) Less(i, j int) bool {
	return q[i].at < q[j].at || q[i].at == q[j].at && q[i].number < q[j].number
}

func (q *queue) Pop() any {
	last := (*q)[len(*q)-1]
	*q = (*q)[:len(*q)-1]
	return last
}

func (w *world) after(delay time.Duration, run func()) {
	w.scheduled++
	heap.Push(&w.queue, event{w.now + delay, w.scheduled, run})
}

// runUntil runs events for at most the limit, and reports whether done has returned true.
func (w *world) runUntil(limit time.Duration, done func() bool) bool {
	end := w.now + limit
	for !done() {
		if len(w.queue) == 0 || w.queue[0].at > end {
			w.now = end
			return false
		}
		e := heap.Pop(&w.queue).(event)
		w.now = e.at
		e.run()
	}
	return true
}

func (w *world) wait(d time.Duration) { w.runUntil(d, func() bool { return false }) }

// run performs the run. A wrong result that a client has seen takes precedence over a later failure.
func (w *world) run() {
	w.play()
	if w.failure != nil && w.failure.rule == ruleRaft {
		return
	}
	if f := judgeHistory(w.history); f != nil {
		w.failure = f
	}
}

func (w *world) play() {
	defer func() {
		if p := recover(); p != nil && w.failure == nil {
			w.failure = w.interrupted(p)
		}
	}()
	w.script()
}

// fail ends the run. The failure is recorded first, because the student's code may recover from the panic.
func (w *world) fail(f *failure) {
	if w.failure == nil {
		f.at = w.now
		w.failure = f
	}
	panic(f)
}

// invoke performs one call of the student's code.
func (w *world) invoke(c call, run func()) {
	w.work++
	w.calling = c
	run()
	if w.failure != nil {
		panic(w.failure)
	}
	w.calling = call{}
}

// interrupted describes a panic. It must run in the deferred call, which still has the stack.
func (w *world) interrupted(p any) *failure {
	c := w.calling
	if c.method == "" {
		panic(p) // a bug of the grader
	}
	f := &failure{verdict: crashed, rule: ruleCrash, at: w.now, subjects: []*operation{c.op}}
	message := fmt.Sprint(p)
	verb := "panicked"
	if e, remote := p.(*programError); remote {
		verb = "failed"
		f.verdict = e.verdict
		message, f.detail, _ = strings.Cut(e.text, "\n")
	} else {
		f.stack = stack()
	}
	f.reason = fmt.Sprintf("%s of %s %s: %.500s", c.method, c.owner, verb, message)
	if i := strings.Index(message, placeholderWords); i >= 0 {
		f.verdict = unwritten
		f.reason = message[i:]
		f.detail = ""
	}
	return f
}

func stack() string { return string(debug.Stack()) }
