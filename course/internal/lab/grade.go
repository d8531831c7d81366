package lab

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/holdfast-db/holdfast/course/internal/lab/cluster"
	"github.com/holdfast-db/holdfast/course/internal/lab/stage"
	"github.com/holdfast-db/holdfast/course/internal/lab/store"
	"github.com/holdfast-db/holdfast/course/internal/lab/unit"
	"github.com/holdfast-db/holdfast/sim"
	"github.com/holdfast-db/holdfast/sim/laboratory/rebuild"
)

// FullMarks is the score of a solution that passes every check.
const FullMarks = 100

// The verdicts of a Result, besides the simulator's "stuck" and unit.Failed.
const (
	Passed    = "passed"
	Unsafe    = "unsafe" // a safety check failed, which fails the lab
	crashed   = "crashed"
	Unwritten = "unwritten" // the run reached a function that still has its placeholder
	Exited    = "exited"    // the process ended during the run
	Limit     = "limit"     // the run exceeded its time or memory
	Skipped   = "skipped"   // limitsMax earlier runs exceeded a limit, or the first check of the stage failed
)

// limitsMax bounds the time for grading code that hangs.
const limitsMax = 2

// Result is the outcome of one check.
type Result struct {
	Name    string `json:"name"`
	Stage   string `json:"stage,omitempty"`
	Verdict string `json:"verdict"`
	// Invariant is the simulator's check that failed (sim/README.md), or a rule of package store.
	Invariant string `json:"invariant,omitempty"`
	// Reason is one sentence about the harm, or about the likely cause if the code breaks a rule of determinism. For a
	// search that passes, Reason says how far the search got.
	Reason string `json:"reason,omitempty"`
	// Detail is the simulator's own message, or the value of a panic.
	Detail string `json:"detail,omitempty"`
	// Events is the length of the run; 0 for a unit check, or if the process ended without a result.
	Events uint64 `json:"events"`
	// Stack has the innermost positions in the lab's package, for a panic or a hang.
	Stack []string `json:"stack,omitempty"`
	// Output has the last lines that a failed run printed.
	Output []string `json:"output,omitempty"`
	// Scenario is the shortest scenario found that fails a check of a stage, and Trace is the end of its trace.
	Scenario string   `json:"scenario,omitempty"`
	Trace    []string `json:"trace,omitempty"`
	// Steps has the events of Scenario that concern the entry, the election, the read or the stuck member of the failure.
	Steps []string `json:"steps,omitempty"`
	// At is the simulated time at which Scenario fails, in µs.
	At int64 `json:"at_us,omitempty"`
	// In the lab "store", Sequence has the calls and disk operations of a failure, and Plot has a measurement.
	Sequence []store.Row `json:"sequence,omitempty"`
	Plot     *store.Plot `json:"plot,omitempty"`
	// In the lab "service", Run describes the run that Steps, Trace and film are from.
	Run  string `json:"run,omitempty"`
	film *sim.Film
	// Calls is the file that repeats the calls of a replay, if Build.KeepCalls is set.
	Calls string `json:"-"`
}

// canShow reports whether "holdfast lab explore" can show a check of a stage.
func (r *Result) canShow() bool {
	return r.Scenario != "" || r.Run != "" || r.Sequence != nil || r.Plot != nil
}

// Report is a grade.
type Report struct {
	Lab string `json:"lab"`
	// Score is the percentage of the lab's checks that passed, rounded down, or 0 if Unsafe is set. A check that was not
	// run has not passed. In a lab with stages, Score is the sum of their scores.
	Score    int `json:"score"`
	MaxScore int `json:"max_score"`
	// Unsafe is set if a check has the verdict Unsafe.
	Unsafe        bool         `json:"unsafe"`
	Passed        int          `json:"passed"`
	Total         int          `json:"total"`
	CompileErrors string       `json:"compile_errors,omitempty"`
	Checks        []Result     `json:"checks"`
	Stages        []StageScore `json:"stages,omitempty"`
	// Seed is the set of seeds that the stages used.
	Seed uint32 `json:"seed,omitempty"`
	// Budgets says which checks had a smaller budget than a solution in Go has.
	Budgets string `json:"budgets,omitempty"`
	// Unfinished says why grading ended before all selected checks had run.
	Unfinished string `json:"unfinished,omitempty"`
}

// Report scores the results.
func (l *Lab) Report(results []Result) *Report {
	r := &Report{Lab: l.Name, MaxScore: FullMarks, Total: len(l.Checks()), Checks: append([]Result{}, results...)}
	for _, result := range results {
		if result.Verdict == Passed {
			r.Passed++
		}
		r.Unsafe = r.Unsafe || result.Verdict == Unsafe
	}
	if l.Stages != nil {
		r.scoreStages(l)
	} else if !r.Unsafe {
		r.Score = FullMarks * r.Passed / r.Total
	}
	return r
}

// ShortestFailure returns the failed run with the fewest events, or nil. The explorer can't show a unit check, or a run
// whose process ended without a result. A run that reached a placeholder has nothing to show.
func (r *Report) ShortestFailure() (shortest *Result) {
	if r.Stages != nil {
		if f := r.StageFailure(); f != nil && f.canShow() {
			return f
		}
		return nil
	}
	for i := range r.Checks {
		c := &r.Checks[i]
		_, isUnit := unit.Checks()[c.Name]
		if !slices.Contains([]string{Passed, Unwritten, Exited, Limit, Skipped}, c.Verdict) && !isUnit && (shortest == nil || c.Events < shortest.Events) {
			shortest = c
		}
	}
	return shortest
}

// Grade runs the checks concurrently, and calls done with each result, in the order of the checks.
func (b *Build) Grade(ctx context.Context, checks []Check, done func(Result)) (*Report, error) {
	run := b.runAll
	if b.Lab.Stages != nil {
		run = b.runStages
	}
	results, err := run(ctx, checks, done)
	if err != nil {
		return nil, err
	}
	return b.Report(results), nil
}

// Report scores the results, and states the workspace's seeds and budgets.
func (w *Workspace) Report(results []Result) *Report {
	r := w.Lab.Report(results)
	r.Seed = w.Seed
	if w.External && w.Lab == Raft {
		r.Budgets = stage.ExternalBudgets
	} else if w.External && w.Lab == Service {
		r.Budgets = cluster.ExternalBudgets
	}
	return r
}

func (b *Build) runAll(ctx context.Context, checks []Check, done func(Result)) ([]Result, error) {
	ctx, cancel := context.WithCancel(ctx)
	var workers sync.WaitGroup
	defer workers.Wait()
	defer cancel()
	type outcome struct {
		Result
		err error
	}
	outcomes, queue := make([]chan outcome, len(checks)), make(chan int, len(checks))
	for i := range checks {
		outcomes[i] = make(chan outcome, 1)
		queue <- i
	}
	close(queue)
	for range b.workers() {
		workers.Go(func() {
			for i := range queue {
				result, err := b.run(ctx, checks[i])
				outcomes[i] <- outcome{result, err}
			}
		})
	}
	// Results are taken in order, so the score doesn't depend on the number of workers.
	var results []Result
	limits := 0
	for i, c := range checks {
		o := outcome{Result: Result{Name: c.Name, Verdict: Skipped, Reason: "two earlier runs exceeded a limit"}}
		if limits < limitsMax {
			o = <-outcomes[i]
		}
		if o.err != nil {
			return nil, o.err
		}
		if o.Verdict == Limit {
			if limits++; limits == limitsMax {
				cancel()
			}
		}
		o.Stage = c.Stage
		results = append(results, o.Result)
		done(o.Result)
	}
	return results, nil
}

func (b *Build) attempt(ctx context.Context, c Check) (Result, error) {
	judge := b.judge
	if b.Lab == Store {
		judge = b.judgeStore
	} else if b.Lab == Service {
		judge = b.judgeService
	} else if c.Stage != "" {
		judge = b.judgeStageCheck
	}
	result, err := judge(ctx, c)
	if aborted, ok := errors.AsType[*rebuild.Aborted](err); ok {
		return b.aborted(c, aborted), nil
	}
	return result, err
}

func (b *Build) judge(ctx context.Context, c Check) (Result, error) {
	o, err := b.Runner.Judge(ctx, c.Run)
	if err != nil || o.Verdict == Passed {
		return Result{Name: c.Name, Verdict: Passed, Events: o.Events}, err
	}
	message, stacks, _ := strings.Cut(o.Reason, "\n")
	r := Result{Name: c.Name, Verdict: o.Verdict, Events: o.Events, Stack: b.stack(stacks), Output: lastLines(o.Output)}
	if strings.HasPrefix(message, unwritten) {
		r.Verdict, r.Reason = Unwritten, message
		return r, nil
	}
	r.Invariant, r.Detail = o.Check, message
	r.explain()
	return r, nil
}

const (
	linesMax     = 10
	lineBytesMax = 300
)

func lastLines(output string) []string { return lastLinesOf(output, linesMax) }

func lastLinesOf(output string, n int) []string {
	lines := strings.FieldsFunc(output, func(r rune) bool { return r == '\n' || r == '\r' })
	lines = lines[max(0, len(lines)-n):]
	for i, line := range lines {
		lines[i] = shortened(line)
	}
	return lines
}

func shortened(line string) string {
	return strings.ToValidUTF8(line[:min(len(line), lineBytesMax)], "")
}
