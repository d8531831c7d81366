package harness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/holdfast-db/holdfast/sim"
	"github.com/holdfast-db/holdfast/sim/consensus"
)

// Search configures [Check].
type Search struct {
	// Options.Seed is the first seed; 0 means 1. A scenario runs with each seed. Trace and Film are ignored.
	Options
	Seeds      int // 0 means 1000
	Workers    int // 0 means GOMAXPROCS
	ShrinkRuns int // the limit of runs for shrinking; 0 means 2000, and a negative number turns shrinking off
	// Progress, if not nil, receives each result in order of seeds.
	Progress func(sim.Result)
}

// Report is the outcome of [Check] or [Shrink].
type Report struct {
	Protocol string
	Passed   int          // the number of seeds that passed
	Count    sim.Counters // summed over those seeds
	// Failure is nil if all seeds passed. Otherwise it is the failure of Scenario, or of Seed if Scenario is "".
	Failure *sim.Failure
	Seed    uint64 // the lowest failing seed
	// Scenario is the text of the shortest scenario found that fails the same check, with all its settings. It is ""
	// after a hang or nondeterminism, and if Options.Scenario is not a list of timed actions.
	Scenario string
	Recent   []string // the trace before Failure
}

func (r Report) String() string {
	if r.Failure == nil {
		return fmt.Sprintf("%s passed: seeds %d, faults %d, writes %d, reads %d",
			r.Protocol, r.Passed, r.Count[sim.CountFaults], r.Count["writes acknowledged"], r.Count["reads served"])
	}
	text := fmt.Sprintf("%s failed the check %q with seed %d.\n%s", r.Protocol, r.Failure.Check, r.Seed, r.Failure.Text)
	if r.Scenario != "" {
		lines := slices.DeleteFunc(strings.Split(r.Scenario, "\n"), func(line string) bool { return line == "" || line[0] == '#' })
		text += "\n\nThe shortest scenario found:\n  " + strings.Join(lines, "\n  ")
	}
	if len(r.Recent) > 0 {
		text += "\n\nThe end of the trace:\n  " + strings.Join(r.Recent[max(0, len(r.Recent)-20):], "\n  ")
	}
	return text
}

// Check runs seeds until one fails, and shrinks that failure. It repeats some seeds to detect nondeterminism. The
// report doesn't depend on the number of workers. The error is that of [Options.Validate] or of ctx.
func Check(ctx context.Context, p consensus.Protocol, s Search) (Report, error) {
	s.Seed, s.Seeds = cmp.Or(s.Seed, 1), cmp.Or(s.Seeds, 1000)
	return s.run(ctx, p)
}

// Shrink is [Check] for the one run that o describes.
func Shrink(ctx context.Context, p consensus.Protocol, o Options) (Report, error) {
	return Search{Options: o.withSeed(o.seed()), Seeds: 1}.run(ctx, p)
}

func (s Search) run(ctx context.Context, p consensus.Protocol) (Report, error) {
	report := Report{Protocol: nameOf(p), Count: sim.Counters{}}
	if s.Seeds < 0 || s.Workers < 0 {
		return report, errors.New("the number of seeds or workers is negative; use a positive number, or 0 for the default")
	}
	var last sim.Result
	for last = range s.results(p) {
		if s.Progress != nil {
			s.Progress(last)
		}
		if last.Failure != nil {
			break
		}
		report.Passed++
		for name, n := range last.Count {
			report.Count[name] += n
		}
		if report.Passed == s.Seeds {
			return report, nil
		}
		if err := ctx.Err(); err != nil {
			return report, err
		}
	}
	o := s.plain().withSeed(last.Seed)
	if err := o.Validate(p); err != nil {
		return report, err
	}
	report.Seed = last.Seed
	if s.ShrinkRuns >= 0 && !failed(&last, CheckHang) && !failed(&last, CheckNondeterminism) {
		sh := shrinker{ctx: ctx, protocol: p, runsLeft: cmp.Or(s.ShrinkRuns, 2000), eventsLeft: shrinkEventsMax}
		report.Scenario, last = sh.shortest(o, last, s.Seeds-report.Passed-1)
	}
	report.Failure, report.Recent = last.Failure, last.Recent
	return report, nil
}

// The first serialSeeds run alone and twice, so that a global variable is reported as nondeterminism before it can
// cause a data race. Afterwards, one seed in repeatEvery runs twice.
const serialSeeds, repeatEvery = 4, 16

// results runs the seeds in parallel, and yields their results in order. No run outlives the iteration.
func (s Search) results(p consensus.Protocol) iter.Seq[sim.Result] {
	return func(yield func(sim.Result) bool) {
		var group sync.WaitGroup
		var anyFailed atomic.Bool
		defer group.Wait()
		slots := make(chan struct{}, cmp.Or(s.Workers, runtime.GOMAXPROCS(0)))
		var pending []chan sim.Result
		for i := range s.Seeds {
			o, result := s.plain().withSeed(s.Seed+uint64(i)), make(chan sim.Result, 1)
			o.Twice = s.Twice || i < serialSeeds || i%repeatEvery == 0
			pending = append(pending, result)
			slots <- struct{}{}
			group.Go(func() {
				r := Run(p, o)
				anyFailed.CompareAndSwap(false, r.Failure != nil)
				result <- r
				<-slots
			})
			for ; len(pending) > 0 && (len(pending[0]) > 0 || i < serialSeeds || i == s.Seeds-1 || anyFailed.Load()); pending = pending[1:] {
				if !yield(<-pending[0]) {
					return
				}
			}
		}
	}
}
