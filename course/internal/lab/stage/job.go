package stage

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"sort"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-db/holdfast/sim"
	"github.com/holdfast-db/holdfast/sim/consensus"
	"github.com/holdfast-db/holdfast/sim/consensus/harness"
)

// ProtocolName is the name under which a runner has the student's code.
const ProtocolName = "myraft"

// Graded returns a student's protocol with the strictest checks, whatever its other fields say.
func Graded(p consensus.Protocol) consensus.Protocol {
	return consensus.Protocol{Name: ProtocolName, New: p.New, Majorities: true}
}

// Job is the work of one process that has the student's code.
type Job struct {
	// Seeds is the set of seeds for a Check of random runs. If Shrink is not 0, the job shortens the failure of that seed instead.
	Check  string
	Seeds  uint32
	Shrink uint64
	// Suspect reports that the sources break a rule of determinism, so that no search is complete.
	Suspect bool
	// Without a Check, the job runs Scenario once, and returns its whole trace.
	Scenario string
	// Calls asks for Outcome.Calls. A call in Go then counts as a hang before the runner's watchdog ends the process.
	Calls bool
}

// Outcome describes one run: the worst failure of a job, or else its first run.
type Outcome struct {
	Feedback
	Seed, Events uint64
	At           int64  // the simulated time of the failure, µs
	Scenario     string // repeats the run; "" if no run can be repeated
	Trace        []string
	// Steps has the events that concern the entry, the election, the read or the stuck member of a failure. A run that
	// is yet to be shrunk has none.
	Steps []string
	// Calls is the file of harness.Options.Calls.
	Calls string
	// SharedIn is the scenario in which the nodes shared state. A run of that scenario has a trace, but no valid verdict.
	SharedIn string

	played  string           // Scenario, even if the run can't be repeated
	options *harness.Options // of the run, if the outcome has one
	traffic int64            // see trafficMax
}

// Perform does the job.
func (j Job) Perform(p consensus.Protocol) (Outcome, error) {
	if j.Check == "" {
		var trace, calls strings.Builder
		options := harness.Options{Trace: &trace, Film: true, HangAfter: j.hangAfter(p)}
		if j.Calls {
			options.Calls = &calls
		}
		o, err := play(p, j.Scenario, options)
		o.Calls = calls.String()
		o.Trace = beforeFailure(strings.Split(strings.TrimSuffix(trace.String(), "\n"), "\n"))
		return o, err
	}
	for _, s := range Stages {
		i := slices.IndexFunc(s.Checks(), func(c Check) bool { return c.Name == j.Check })
		if i < 0 {
			continue
		}
		if method := s.missingMethod(p.New()); method != "" && isExternal(p) {
			feature, _, _ := strings.Cut(strings.ToLower(method), "(")
			return Outcome{Feedback: Feedback{Verdict: Unwritten, Reason: fmt.Sprintf(`the reply to "hello" lacks the feature %q`, feature)}}, nil
		} else if method != "" {
			return Outcome{Feedback: Feedback{Verdict: Unwritten, Reason: "the node has no method " + method}}, nil
		}
		o, err := j.check(p, s.Checks()[i])
		if detail := j.sharedState(p, o); detail != "" {
			return Outcome{Feedback: Feedback{Verdict: sim.Crashed.String(), Invariant: SharedState, Reason: checkHarms[SharedState], Detail: detail}, SharedIn: o.played}, nil
		}
		if (o.Invariant == harness.CheckTermAndVote || o.Invariant == harness.CheckScenario) && hidesVote(p) {
			o = Outcome{Feedback: Feedback{Verdict: Unwritten, Reason: "View leaves Vote 0, so the grader can't check the votes; report the member's vote in its current term"}}
		}
		return o, err
	}
	return Outcome{}, fmt.Errorf("no stage has the check %q", j.Check)
}

func (j Job) hangAfter(p consensus.Protocol) time.Duration {
	if j.Calls && !isExternal(p) {
		return 3 * time.Second
	}
	return 0
}

// sharedState describes the state that the nodes of a failed run share, or returns "". The replay of a node in Go has no
// process of its own, so that replay proves nothing about nondeterministic code.
func (j Job) sharedState(p consensus.Protocol, o Outcome) string {
	if o.options == nil || j.Shrink != 0 || slices.Contains([]string{passed, Unwritten, Limit}, o.Verdict) || o.Invariant == harness.CheckFlood ||
		o.Invariant == harness.CheckNondeterminism && !isExternal(p) {
		return ""
	}
	return harness.SharedState(p, *o.options)
}

func (j Job) check(p consensus.Protocol, c Check) (Outcome, error) {
	c.hangAfter = j.hangAfter(p)
	if c.large && isExternal(p) {
		c.seeds /= externalLargeShare
	}
	if c.Script == "" && isExternal(p) {
		c.seeds = externalRandomSeeds
	}
	switch {
	case c.bounds != nil:
		return c.exhaust(p, j.Suspect)
	case j.Shrink != 0:
		return c.shrink(p, j.Shrink)
	case c.Script != "":
		return c.runSeeds(p, 1)
	}
	return c.runSeeds(p, uint64(j.Seeds)*seedsPerSet+1)
}

// hidesVote reports whether no view shows a vote, before or after a successful election.
func hidesVote(p consensus.Protocol) bool {
	p.Majorities = false
	o, err := play(p, "nodes 3\nclosing off\ncampaign 1\nexpect state 1 2 3 vote 0 for 100ms\nexpect leads 1 within 1ms\n", harness.Options{})
	return err == nil && o.Verdict == passed
}

// missingMethod returns a method that the stage needs, but that the harness would silently do without.
func (s Stage) missingMethod(n consensus.Node) string {
	switch {
	case !is[consensus.Viewer](n):
		return "View() consensus.View"
	case !is[consensus.Campaigner](n):
		return "Campaign()"
	case s.Name == "snapshots" && !is[consensus.Snapshotter](n):
		return "Snapshot(index uint64, state []byte)"
	case s.Name == "reads" && !is[consensus.Reader](n):
		return "Read(id uint64) bool"
	}
	return ""
}

func is[T any](n consensus.Node) bool {
	_, ok := n.(T)
	return ok
}

const (
	// The first repeatedSeeds of a check run twice, to detect nondeterminism.
	repeatedSeeds = 10
	// A check continues after a failure, so that a stuck run can't hide an unsafe run. Stuck runs are long, so the
	// check ends once its failed runs have failedEventsMax events.
	failedEventsMax = 300_000
	// shrinkRuns keeps shrinking well within the CPU limit of a process.
	shrinkRuns = 600
)

func (c Check) runSeeds(p consensus.Protocol, first uint64) (worst Outcome, err error) {
	repeated, failedEvents, failedMax := repeatedSeeds, uint64(0), uint64(failedEventsMax)
	trafficLeft := int64(trafficMax)
	if isExternal(p) {
		repeated, failedMax, trafficLeft = externalRepeatedSeeds, externalFailedEventsMax, externalTrafficMax
	}
	for i := 0; i < c.seeds && failedEvents < failedMax; i++ {
		o, err := c.run(p, first+uint64(i), i < repeated)
		if err != nil || o.Verdict == unsafe || o.Verdict == Limit || o.Scenario == "" || o.Invariant == harness.CheckProgramExit || o.Invariant == harness.CheckProgramOutput {
			return o, err
		}
		if o.Verdict != passed {
			failedEvents += o.Events
			if c.large {
				failedEvents += failedMax / largeFailuresMax
			}
		}
		if i == 0 || worst.Verdict == passed && o.Verdict != passed {
			worst = o
		}
		if trafficLeft -= o.traffic; c.large && trafficLeft < 0 && i+1 < c.seeds {
			worst.Reason = cmp.Or(worst.Reason, fmt.Sprintf("%d of %d scripts, within the budget for messages", i+1, c.seeds))
			break
		}
	}
	return worst, nil
}

func (c Check) run(p consensus.Protocol, seed uint64, twice bool) (Outcome, error) {
	if c.write != nil {
		c.Script = c.write(seed)
	}
	if c.Script != "" {
		return play(p, strings.Replace(c.Script, "\nseed 1\n", fmt.Sprintf("\nseed %d\n", seed), 1), harness.Options{Twice: twice && !c.costly, HangAfter: c.hangAfter})
	}
	o := c.random
	o.Seed, o.Twice, o.HangAfter = seed, twice, c.hangAfter
	r := harness.Run(p, o)
	return outcomeOf(&r, o, harness.Script(o, r)), nil
}

func play(p consensus.Protocol, scenario string, o harness.Options) (_ Outcome, err error) {
	if o.Scenario, err = harness.ParseScenario(scenario, nil, p); err != nil {
		return Outcome{}, err
	}
	o.Variables = o.Film
	r := harness.Run(p, o)
	if lines, n := failedLine(r.Failure, scenario); n >= 0 && strings.Contains(lines[n], optionalComment) {
		r.Failure, scenario = nil, strings.Join(lines[:n], "\n")+"\n"
	}
	return outcomeOf(&r, o, scenario), nil
}

func outcomeOf(r *sim.Result, options harness.Options, scenario string) Outcome {
	o := Outcome{Feedback: Feedback{Verdict: passed}, Seed: r.Seed, Events: r.Events, Scenario: scenario, played: scenario, options: &options}
	if r.Metrics != nil {
		whole := &r.Metrics.Windows[0]
		o.traffic = whole.MessageBytes + whole.Messages*messageCost
	}
	if f := r.Failure; f != nil {
		o.Feedback, o.At, o.Trace = Explain(f, scenario), f.At, beforeFailure(r.Recent)
		o.Steps = stepsOf(r.Film)
		if f.Check == harness.CheckNondeterminism || o.Verdict == Unwritten {
			o.Scenario, o.Trace = "", nil
		}
	}
	return o
}

// stepsOf returns the steps that the failure's note lists. The film may be nil.
func stepsOf(film *sim.Film) []string {
	if film == nil {
		return nil
	}
	for _, n := range film.Notes {
		if n.Kind == sim.NoteFailure && n.Reason != "" {
			return strings.Split(n.Reason, "\n")
		}
	}
	return nil
}

var failureLine = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^ *[\d.]+ +(n\d )?failure: `) })

// beforeFailure removes the failure's message from the end of a trace, because Feedback has that message.
func beforeFailure(trace []string) []string {
	if n := len(trace) - 1; n >= 0 && failureLine().MatchString(trace[n]) {
		return trace[:n]
	}
	return trace
}

// shrink removes the faults that a random failure doesn't need. A script only loses the lines after its failure,
// because its expectations hold only after all earlier steps.
func (c Check) shrink(p consensus.Protocol, seed uint64) (Outcome, error) {
	whole, err := c.run(p, seed, false)
	if err != nil {
		return whole, err
	}
	if c.Script != "" {
		lines := slices.Collect(strings.Lines(whole.Scenario))
		settings := slices.Index(lines, "\n")
		needed := sort.Search(len(lines), func(n int) bool {
			o, err := play(p, strings.Join(lines[:n], ""), harness.Options{})
			return n > settings && err == nil && o.Detail == whole.Detail && o.At == whole.At
		})
		return play(p, strings.Join(lines[:needed], ""), harness.Options{Film: true})
	}
	s := harness.Search{Options: c.random, Seeds: c.seeds, Workers: 1, ShrinkRuns: shrinkRuns}
	s.Seed = seed
	if isExternal(p) {
		s.ShrinkRuns = externalShrinkRuns
	}
	report, err := harness.Check(context.Background(), p, s)
	if err != nil {
		return whole, err
	}
	return play(p, cmp.Or(report.Scenario, whole.Scenario), harness.Options{Film: true})
}
