package explore

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/sim"
)

// hintRuns limits the simulations for one hint, because the student waits for them.
const hintRuns = 60

// Hint says in words which faults a failing seed needs. It runs in the build that has the bug.
func Hint(o sim.Options) (string, error) {
	return hint(o.Seed, func(script []sim.Action) sim.Result {
		o.Script = script
		return sim.Run(o)
	})
}

// hint is Hint for any simulation. run draws the faults if the script is nil.
//
// The hint only removes actions. sim.Shrinker.ShrinkRun finds shorter scripts, but changes times and exchanges members,
// so its result would contradict the picture.
func hint(seed uint64, run func(script []sim.Action) sim.Result) (string, error) {
	failed := run(nil)
	if failed.Failure == nil {
		return "", fmt.Errorf("seed %d passes all checks, so there is no hint; start another hunt", seed)
	}
	script := failed.FailingScript()
	faults := slices.DeleteFunc(slices.Clone(script), isHeal)
	fails := func(kept []sim.Action) bool {
		if slices.ContainsFunc(kept, func(a sim.Action) bool { return !hasAction(faults, a) }) {
			return false // the shrinker has changed an action
		}
		// Without its heal, a replay would heal right after the last fault.
		replay := slices.DeleteFunc(slices.Clone(script), func(a sim.Action) bool { return !isHeal(a) && !hasAction(kept, a) })
		return sim.SameFailure(run(replay).Failure, failed.Failure)
	}
	if !fails(faults) {
		return "", fmt.Errorf("seed %d fails differently when its faults are replayed, so there is no hint; look at the Events tab", seed)
	}
	shrinker := sim.Shrinker{Fails: fails, Runs: hintRuns}
	return sentence(failed.Failure.Check) + "\n" + neededWords(shrinker.Shrink(faults), len(faults)), nil
}

func isHeal(a sim.Action) bool { return a.Verb == "heal" }

func hasAction(script []sim.Action, a sim.Action) bool {
	text := a.Text()
	return slices.ContainsFunc(script, func(b sim.Action) bool { return b.At == a.At && b.Text() == text })
}

// neededWords lists actions with the times and the sentences of the page's list of events.
func neededWords(needed []sim.Action, total int) string {
	if len(needed) == 0 {
		return "This check fails even if no member crashes and no link is cut, so look at what the members do in normal operation."
	}
	var b strings.Builder
	fmt.Fprintf(&b, "This check still fails with only %d of the run's %d faults and other interventions:", len(needed), total)
	for _, a := range needed {
		words := a.Words(func(t sim.Target) uint8 { return uint8(t.ID) })
		fmt.Fprintf(&b, "\nAt %d.%03d s: %s.", a.At/1e6, a.At/1e3%1e3, words)
	}
	return b.String()
}
