package cluster

import (
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"time"

	"github.com/holdfast-db/holdfast/sim"
	"github.com/holdfast-db/holdfast/sim/consensus"
	"github.com/holdfast-db/holdfast/sim/consensus/shortraft"
)

// A check's budget is in calls of the student's code. A call with a long text counts once more for each bytesPerWork.
const (
	budgetInGo      = 48_000
	budgetOfProgram = 12_000
	bytesPerWork    = 2000
	// runsMin applies to a design that needs many calls.
	runsMin = 4
)

// ExternalBudgets states the smaller budget in a grade.
var ExternalBudgets = fmt.Sprintf("Budgets are smaller than for Go: most checks make %d%% of the calls.", 100*budgetOfProgram/budgetInGo)

// Job is one check of a solution.
type Job struct {
	Check string
	Seed  uint32
	// External selects the budget of a program in another language.
	External bool
	// OwnRaft is set if the Raft is the student's too.
	OwnRaft bool
	// Trace and Film ask for the whole trace and the film of the failure, or else of the first run.
	Trace, Film bool
}

// Outcome is the result of a Job.
type Outcome struct {
	Verdict, Rule string
	// Reason is one sentence about the failure, or else about the extent of the check.
	Reason, Detail, Stack string
	// Run describes the run that the other fields show.
	Run    string
	Events uint64
	At     int64 // the simulated time of the failure, µs
	// Steps has the steps of the failure's operations. Without Job.Trace, Trace has only the last steps.
	Steps, Trace []string
	Film         *sim.Film
}

// Reference is the Raft of a job without the student's own.
var Reference = shortraft.Protocol

// Perform does the job.
func (j Job) Perform(s Solution, raft consensus.Protocol) (Outcome, error) {
	for _, stage := range Stages {
		for _, c := range stage.Checks {
			if c.Name == j.Check {
				return j.perform(c, s, raft), nil
			}
		}
	}
	return Outcome{}, fmt.Errorf("no stage has the check %q", j.Check)
}

func (j Job) perform(c Check, s Solution, raft consensus.Protocol) Outcome {
	left := budgetInGo * max(c.shares, 1)
	if j.External {
		left = budgetOfProgram * max(c.shares, 1)
	}
	var shown *world
	var runs, shownRun, operations int
	for ; runs < c.runs || c.runs == 0 && (left > 0 || runs < runsMin); runs++ {
		w := j.run(c, runs, s, raft, false)
		left -= w.work
		if j.External && j.OwnRaft {
			left -= w.raftCalls
		}
		operations += len(w.history)
		if runs == 0 || w.failure != nil {
			shown, shownRun = w, runs
		}
		if w.failure != nil {
			break
		}
	}
	if j.Film {
		shown = j.run(c, shownRun, s, raft, true)
	}
	o := j.outcome(shown, shownRun)
	if o.Verdict == Passed {
		o.Reason = fmt.Sprintf("%d operations in %s", operations, count(runs, "run"))
	}
	return o
}

func (j Job) run(c Check, number int, s Solution, raft consensus.Protocol, filmed bool) *world {
	d := dice{rand.New(rand.NewPCG(uint64(j.Seed)<<32|uint64(crc32.ChecksumIEEE([]byte(c.Name))), uint64(number)))}
	w := &world{plan: basePlan(d, number), dice: d, solution: s, raft: raft, offered: map[consensus.Command]*entry{}}
	c.change(&w.plan, d)
	if filmed {
		w.camera = &camera{w: w}
	}
	w.scope.HangAfter = 10 * time.Second
	defer w.scope.Close() // a fault of Raft's program has already ended the run
	w.run()
	return w
}

// traceTail is the length of a trace without Job.Trace.
const traceTail = 12

func (j Job) outcome(w *world, number int) Outcome {
	o := Outcome{Verdict: Passed}
	steps, f := w.steps, w.failure
	switch {
	case f == nil && !j.Trace && !j.Film:
		return o
	case f != nil:
		o = Outcome{Verdict: f.verdict, Rule: f.rule, Reason: f.reason, Detail: f.detail, Stack: f.stack, At: f.at.Microseconds()}
		if f.verdict == unwritten {
			return o
		}
		o.Steps = w.evidence(f)
		steps = w.stepsUntil(f.at)
	}
	o.Run = fmt.Sprintf("run %d, with %s", number+1, count(w.size, "member"))
	o.Events = uint64(len(steps))
	if !j.Trace {
		steps = steps[max(0, len(steps)-traceTail):]
	}
	o.Trace = lines(steps)
	if j.Film {
		o.Film = w.camera.finish()
	}
	return o
}

func count(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprint(n, " ", noun)
}
