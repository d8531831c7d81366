package lab

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/course/internal/lab/stage"
	"github.com/holdfast-db/holdfast/sim/laboratory/runlimit"
	"github.com/holdfast-db/holdfast/sim/laboratory/suspect"
)

func stageNames(checks []Check) (names []string) {
	for _, c := range checks {
		names = append(names, c.Stage)
	}
	return slices.Compact(names)
}

func stageChecks() (list []Check) {
	for _, s := range stage.Stages {
		for _, c := range s.Checks() {
			list = append(list, Check{Name: c.Name, About: c.About, Stage: s.Name})
		}
	}
	return list
}

func inStage(name string, checks []Check) []Check {
	return slices.DeleteFunc(slices.Clone(checks), func(c Check) bool { return c.Stage != name })
}

// OfStage returns those of the checks that belong to a stage, which is given by its name or number.
func (l *Lab) OfStage(name string, checks []Check) ([]Check, error) {
	if l.Stages == nil {
		return nil, fmt.Errorf("lab %s has no stages; omit --stage", l.Name)
	}
	for i, s := range l.Stages {
		if name != s && name != fmt.Sprint(i+1) {
			continue
		}
		if own := inStage(s, checks); len(own) > 0 {
			return own, nil
		}
		return nil, fmt.Errorf("the check %s belongs to the stage %s; omit --stage", checks[0].Name, checks[0].Stage)
	}
	return nil, fmt.Errorf("lab %s has no stage %q; choose one of %s", l.Name, name, strings.Join(l.Stages, ", "))
}

// StageScore is the grade of one stage.
type StageScore struct {
	Name string `json:"name"`
	// Score is in proportion to the checks that passed, rounded down. It is 0 if Unsafe is set, or unless the stage's
	// first check passed.
	Score    int  `json:"score"`
	MaxScore int  `json:"max_score"`
	Unsafe   bool `json:"unsafe"`
	Passed   int  `json:"passed"`
	// Run counts the checks that were selected and not skipped.
	Run   int `json:"run"`
	Total int `json:"total"`
}

func (r *Report) scoreStages(l *Lab) {
	for _, name := range l.Stages {
		checks := inStage(name, l.Checks())
		score, implemented := StageScore{Name: name, MaxScore: FullMarks / len(l.Stages), Total: len(checks)}, false
		for _, result := range r.Checks {
			if result.Stage != name || result.Verdict == Skipped {
				continue
			}
			score.Run++
			score.Unsafe = score.Unsafe || result.Verdict == Unsafe
			if result.Verdict == Passed {
				score.Passed++
				implemented = implemented || result.Name == checks[0].Name
			}
		}
		if implemented && !score.Unsafe {
			score.Score = score.MaxScore * score.Passed / score.Total
		}
		r.Score += score.Score
		r.Stages = append(r.Stages, score)
	}
}

// StageFailure returns the failure that the student should fix first, or nil: the shortest run of the first stage that
// has failures, and an unsafe run if that stage has any.
func (r *Report) StageFailure() (first *Result) {
	rank := func(c *Result) int { return slices.Index([]bool{c.Verdict == Unsafe, c.canShow(), true}, true) }
	for i := range r.Checks {
		c := &r.Checks[i]
		if c.Verdict == Passed || c.Verdict == Skipped {
			continue
		}
		if first == nil || c.Stage == first.Stage && cmp.Or(rank(c)-rank(first), cmp.Compare(c.Events, first.Events)) < 0 {
			first = c
		}
	}
	return first
}

// runStages skips the rest of a stage whose first check fails.
func (b *Build) runStages(ctx context.Context, checks []Check, done func(Result)) (results []Result, err error) {
	record := func(r Result) {
		results = append(results, r)
		done(r)
	}
	for _, name := range b.Lab.Stages {
		own := inStage(name, checks)
		if len(own) == 0 {
			continue
		}
		first, err := b.runAll(ctx, own[:1], record)
		if err != nil {
			return nil, err
		}
		if first[0].Verdict != Passed && own[0].Name == inStage(name, b.Lab.Checks())[0].Name {
			for _, c := range own[1:] {
				record(Result{Name: c.Name, Stage: name, Verdict: Skipped, Reason: "the stage's first check failed"})
			}
		} else if _, err := b.runAll(ctx, own[1:], record); err != nil {
			return nil, err
		}
	}
	return results, nil
}

// traceLinesMax bounds Result.Trace.
const traceLinesMax = 12

func (b *Build) judgeStageCheck(ctx context.Context, c Check) (Result, error) {
	o, output, err := b.search(ctx, c)
	if err != nil || o.Verdict == Passed {
		return Result{Name: c.Name, Verdict: Passed, Reason: o.Reason, Events: o.Events}, err
	}
	r := b.stageResult(c, o, output)
	r.Trace = r.Trace[max(0, len(r.Trace)-traceLinesMax):]
	return r, nil
}

// suspect describes the first place at which a solution breaks the rules of determinism, or returns "". A suspect
// rewords a result, and never causes a failure.
func (w *Workspace) suspect(code map[string][]byte) string {
	own := map[string][]byte{}
	for name, text := range code {
		if path.Dir(name) == w.Lab.Package {
			own[filepath.Join(w.Dir, name)] = text
		}
	}
	return suspect.In(own)
}

func (b *Build) stageResult(c Check, o stage.Outcome, output string) Result {
	if b.cause != "" && o.Verdict != Passed && o.Verdict != Unwritten {
		o.Reason = "the likely cause: " + b.cause
	}
	return Result{
		Name: c.Name, Stage: c.Stage, Verdict: o.Verdict, Invariant: o.Invariant, Reason: o.Reason, Detail: o.Detail, Events: o.Events,
		Stack: b.stack(o.Stack), Output: lastLines(output), Scenario: o.Scenario, Trace: o.Trace, Steps: o.Steps, At: o.At, Calls: o.Calls,
	}
}

// search runs a check's seeds. A second process shrinks a failure, so that a limit during shrinking can't change the verdict.
func (b *Build) search(ctx context.Context, c Check) (o stage.Outcome, output string, err error) {
	output, err = b.perform(ctx, stage.Job{Check: c.Name, Seeds: b.Seed, Suspect: b.cause != "", Calls: b.KeepCalls}, &o)
	if err != nil || o.Verdict == Passed || o.Verdict == Limit || o.Scenario == "" || o.Steps != nil {
		return o, output, err
	}
	var short stage.Outcome
	if printed, err := b.perform(ctx, stage.Job{Check: c.Name, Shrink: o.Seed}, &short); err == nil && short.Verdict == o.Verdict {
		return short, printed, nil
	}
	return o, output, ctx.Err()
}

// Replay returns one run with its whole trace: the scenario in c.Run.Text, or else the shortest failure of a stage's
// check, or else that check's first run.
func (b *Build) Replay(ctx context.Context, c Check) (Result, error) {
	budget := b.budget(1)
	budget.Memory *= 4 // for the trace
	ctx = runlimit.WithBudget(ctx, budget)
	job := stage.Job{Scenario: c.Run.Text, Calls: b.KeepCalls}
	var shared *stage.Feedback
	if job.Scenario == "" {
		found, output, err := b.search(ctx, c)
		if job.Scenario = cmp.Or(found.Scenario, found.SharedIn); err != nil || job.Scenario == "" {
			return b.stageResult(c, found, output), err
		} else if found.SharedIn != "" {
			shared = &found.Feedback
			b.freeMemory() // a used process still has the state of earlier runs
		}
	}
	var o stage.Outcome
	output, err := b.perform(ctx, job, &o)
	if shared != nil {
		o.Feedback, o.Steps = *shared, nil
	}
	return b.stageResult(c, o, output), err
}
