package store

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"math/rand/v2"

	"github.com/holdfast-db/holdfast/course/engine"
)

// The verdicts are those of the other labs.
const (
	Passed    = "passed"
	Unwritten = "unwritten"
	Limit     = "limit"
	unsafe    = "unsafe"
	wrong     = "wrong"
	crashed   = "crashed"
)

// The rules that a failure can break. A shortened script must break the same rule.
const (
	ruleDurable   = "lost-write"
	rulePhantom   = "phantom-write"
	ruleRead      = "wrong-read"
	ruleAvailable = "needless-error"
	ruleCrash     = "crash"
	ruleOutside   = "state-outside-disk"
	ruleCost      = "cost"
	ruleProgram   = "program"
)

const keepOnDisk = "keep all state in the engine's object and on the given disk, and none in global variables"

type failure struct {
	verdict, rule         string
	reason, detail, stack string
	lost                  *state // the state after the write that is missing; may be nil
	// read and answer describe the read that failed, for the sequence; they may be empty.
	read, answer string
	past         *past
	trace        *event
	origin       *world // see world.origin
}

// checker is the state of one check, which all its worlds share.
type checker struct {
	options
	Contract
	// lab means that the engine has no goroutines and no Close, takes groups of writes, and has limits on its costs.
	lab      bool
	open     engine.Open
	running  *process   // nil in the lab
	dice     *rand.Rand // makes the scripts
	work     int64
	patterns map[string]string // file names without their numbers
	visits   map[string]int    // see aftermath
	sweeps   []*sweep
	// failure ends the check: no world performs another step.
	failure *failure
	plot    *Plot

	// The extent of the check.
	trials, points, pointsTried, classes int
	leftOut                              []string // classes
	stepsPlanned, stepsLeftOut           int
}

// newChecker returns a checker of the lab if contract is nil.
func newChecker(open engine.Open, contract *Contract, o options, dice *rand.Rand) *checker {
	c := &checker{options: o, Contract: *cmp.Or(contract, &labContract), lab: contract == nil, open: open, dice: dice,
		patterns: map[string]string{}, visits: map[string]int{}}
	c.bounded = c.bounded && c.lab
	return c
}

// Job is one check of an engine.
type Job struct {
	Check string
	Seed  uint32
	// Shrink shortens a failure.
	Shrink bool
	// Whole folds only a very long sequence.
	Whole bool
	// Contract is nil in the lab. With a contract, the engine may have goroutines, and its disk has the methods Exit and
	// Random. The checker calls Close if the engine has that method.
	Contract *Contract
}

// Outcome is the result of a Job.
type Outcome struct {
	Verdict, Rule string
	// Reason is one sentence about the failure, or else about the extent of the check.
	Reason, Detail, Stack string
	// Events is the length of the failing run, of which Sequence has the important part.
	Events   uint64
	Sequence []Row
	Plot     *Plot
	// Faults has the faults of the failing run. It is set only with a Contract.
	Faults  Faults
	failure *failure // only with a Contract
}

// Shrinkable reports whether a Job with Shrink may find a shorter failure.
func (o *Outcome) Shrinkable() bool { return o.Sequence != nil && Shrinks(o.Rule) }

// Shrinks reports whether the failures of a rule are shortened. The others need a long run, or leave the process unusable.
func Shrinks(rule string) bool { return rule != ruleCost && rule != ruleOutside && rule != ruleProgram }

// Perform does the job.
func (j Job) Perform(open engine.Open) (Outcome, error) {
	for _, s := range Stages {
		for _, check := range s.Checks {
			if check.Name != j.Check {
				continue
			}
			dice := rand.New(rand.NewPCG(uint64(j.Seed), uint64(crc32.ChecksumIEEE([]byte(j.Check)))))
			c := newChecker(open, j.Contract, check.options, dice)
			check.run(c)
			c.runSweeps()
			c.retire()
			if o := c.outcome(j.Whole); !j.Shrink || !o.Shrinkable() {
				return o, nil
			}
			c.shrink()
			c.retire()
			return c.outcome(j.Whole), nil
		}
	}
	return Outcome{}, fmt.Errorf("no stage has the check %q", j.Check)
}

func (c *checker) outcome(whole bool) Outcome {
	o := Outcome{Verdict: Passed, Plot: c.plot}
	switch f := c.failure; {
	case f != nil:
		o.Verdict, o.Rule, o.Reason, o.Detail, o.Stack = f.verdict, f.rule, f.reason, f.detail, f.stack
		if f.trace != nil && f.verdict != Unwritten {
			o.Events, o.Sequence = f.trace.N, fold(f.sequence(), whole)
		}
		if !c.lab {
			o.Faults, o.failure = f.faults(), f
		}
	case c.plot != nil:
		o.Reason = c.plot.describe(len(rates) - 1)
	default:
		o.Reason, o.Detail = c.extent()
	}
	return o
}
