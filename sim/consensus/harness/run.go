package harness

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"regexp"
	"runtime/pprof"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/sim"
	"github.com/holdfast-db/holdfast/sim/consensus"
	"github.com/holdfast-db/holdfast/sim/consensus/internal/world"
	"github.com/holdfast-db/holdfast/sim/internal/coroutine"
	"github.com/holdfast-db/holdfast/sim/laboratory/remote"
)

// Run simulates and checks one run. Runs may be concurrent. The first line of a failure's text explains the failure;
// a panic or a hang adds the stack. Go can't end a hung call, so its goroutine remains.
func Run(p consensus.Protocol, o Options) sim.Result {
	r, _ := runOnce(p, o)
	if (r.Failure == nil && !o.Twice) || failed(&r, CheckHang) || failed(&r, CheckNondeterminism) {
		return r
	}
	// A failure is always repeated, to verify that it replays and to collect the lines that precede it.
	again := o.plain()
	if r.Failure != nil {
		again.Trace = io.Discard
	}
	second, _ := runOnce(p, again)
	switch {
	case second.Hash == r.Hash && second.Class == r.Class:
		r.Recent = second.Recent
	case programFailed(r.Failure): // the cause may be outside the program, such as a lack of memory
		r.Failure.Text += "\nA second run of the same seed did not fail in the same way."
	case programFailed(second.Failure) && isRemote(p):
		setFailure(&r, second.Failure.Check, second.Failure.Text+"\nThe first run of the same seed did not fail in this way.")
	default:
		again.Variables = false
		text, at := nondeterminismOf(p, again)
		setFailure(&r, CheckNondeterminism, text)
		r.Failure.At = at
	}
	return r
}

const nondeterminismAdvice = "Look for a range over a map, a global variable, a real clock, a goroutine, or randomness that is not from Host.Rand."

// Measure is [Run], and also measures a scenario's outages, as [sim.Measure] does.
func Measure(p consensus.Protocol, o Options) sim.Result {
	return world.Shared.Measure(o.Scenario, o.Do, func(s *sim.Scenario) (sim.Result, int) {
		if s == o.Scenario {
			return Run(p, o), 0
		}
		probed := o.plain()
		probed.Scenario = s
		return runOnce(p, probed)
	})
}

// SharedState tests whether the Nodes of a run influence each other outside the Host, as through a global variable. Such
// Nodes can fail any check without a mistake in their protocol. SharedState repeats the first calls of each Node alone,
// and describes a difference, or returns "".
func SharedState(p consensus.Protocol, o Options) string {
	o = o.plain()
	o.Variables, o.compare = false, true
	w, err := o.world(p, 0)
	if err != nil {
		return ""
	}
	if hungCall, _ := supervise(w, o.seed(), o.HangAfter); hungCall != 0 {
		return ""
	}
	var text string
	if outcome, _ := watch(func() { text = w.SharedState() }, &w.Calls, &w.Abandoned, &w.Remote, o.HangAfter); outcome.State != coroutine.Returned {
		return ""
	}
	return text
}

func failed(r *sim.Result, check string) bool { return r.Failure != nil && r.Failure.Check == check }

func setFailure(r *sim.Result, check, text string) {
	r.Class, r.Recent = world.ClassOf(check), nil
	r.Failure = &sim.Failure{Class: r.Class, Check: check, Text: text}
}

// runOnce also returns the line of the scenario that failed.
func runOnce(p consensus.Protocol, o Options) (r sim.Result, line int) {
	r.Seed = o.seed()
	w, err := o.world(p, 0)
	if err != nil {
		setFailure(&r, CheckScenario, err.Error())
		return r, 0
	}
	w.Remote.Transcript = o.transcript
	hungCall, stack := supervise(w, r.Seed, o.HangAfter)
	if hungCall == 0 {
		return w.Result()
	}
	// The hung goroutine still owns its world. A second run, which stops before the same call, provides the result.
	o.Trace = io.Discard
	if w, err = o.world(p, hungCall); err == nil {
		if hungAgain, _ := supervise(w, r.Seed, o.HangAfter); hungAgain == 0 {
			r, line = w.Result()
		}
	}
	if !failed(&r, CheckHang) {
		setFailure(&r, CheckHang, "A call of a Node did not return. Look for an endless loop or a blocking operation.")
	}
	r.Failure.Text += "\n" + stack
	return r, line
}

// supervise runs a world on another goroutine. If a call hangs, supervise returns the call's number and its stack.
func supervise(w *world.World, seed uint64, patience time.Duration) (hungCall uint64, stack string) {
	outcome, calls := watch(func() {
		// No code runs after a stack overflow, but the runtime's report can show this label; see showSeedsInCrashes.
		pprof.SetGoroutineLabels(pprof.WithLabels(context.Background(), pprof.Labels("seed", strconv.FormatUint(seed, 10))))
		w.Run()
	}, &w.Calls, &w.Abandoned, &w.Remote, patience)
	switch outcome.State {
	case coroutine.Hung:
		return calls, protocolFrames(outcome.Details)
	case coroutine.Panicked:
		w.Interrupted(protocolFrames(outcome.Details))
	case coroutine.Exited:
		w.Interrupted("it called runtime.Goexit, as t.Fatal does\n" + protocolFrames(outcome.Details))
	}
	w.Close()
	return 0, ""
}

// watch runs f on another goroutine, and abandons f if the counter of its calls stays at one odd value for too long.
func watch(f func(), counter *atomic.Uint64, abandoned *atomic.Bool, scope *remote.Scope, patience time.Duration) (outcome coroutine.Outcome, calls uint64) {
	scope.HangAfter = max(cmp.Or(patience, 10*time.Second), time.Millisecond)
	c := coroutine.New(f)
	c.Busy = func() bool {
		before := calls
		calls = counter.Load()
		return calls != before || calls%2 == 0 || scope.Supervised.Load()
	}
	if outcome = c.Resume(scope.HangAfter); outcome.State == coroutine.Hung {
		abandoned.Store(true)
	}
	return outcome, calls
}

// driverFrames matches the end of a stack from the driver's call of the Node, and the frame of the panic itself.
var driverFrames = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`\npanic\(.*\n.*|(\n.*/internal/world\..*\n.*)*\n.*/internal/world\.\(\*process\)\.call\((?s:.*)`)
})

func protocolFrames(stack string) string { return driverFrames().ReplaceAllString(stack, "") }

// firstDifference repeats a run until two traces differ, and returns their first different lines, or "", and
// the time of the earlier line in µs.
func firstDifference(p consensus.Protocol, o Options) (lines string, at int64) {
	trace := func() []string {
		var b strings.Builder
		o.Trace = &b
		runOnce(p, o)
		return strings.Split(b.String()+"(the end of the run)", "\n")
	}
	first := trace()
	for range 5 {
		second := trace()
		for i := range min(len(first), len(second)) {
			if first[i] != second[i] {
				return fmt.Sprintf("\none run:     %s\nanother run: %s", first[i], second[i]), earliest(first[i], second[i])
			}
		}
	}
	return "", 0
}

// earliest returns the lowest time, in µs, with which one of the lines of a trace begins, or 0.
func earliest(lines ...string) (at int64) {
	found := false
	for _, line := range lines {
		seconds, _, _ := strings.Cut(line, " ")
		if d, err := time.ParseDuration(seconds + "s"); err == nil && (!found || d.Microseconds() < at) {
			at, found = d.Microseconds(), true
		}
	}
	return at
}
