package sim

import (
	"slices"

	"github.com/holdfast-db/holdfast/sim/internal/shrink"
)

// Shrinker minimizes the script of a failing run. It removes actions by delta debugging ("Simplifying and Isolating
// Failure-Inducing Input", Zeller and Hildebrandt, 2002), and then shortens durations and removes links. Given enough
// Runs, the result is 1-minimal: the failure needs every remaining action.
type Shrinker struct {
	// Fails reports whether a script still fails in the same way.
	Fails func(script []Action) bool
	// Runs is the maximum number of scripts to try.
	Runs int
	// Tried is the number of scripts tried so far.
	Tried int
	// Progress, if not nil, is called with each smaller failing script.
	Progress func(script []Action)
}

// Shrink returns the smallest failing script that it found. The given one must
// fail.
func (s *Shrinker) Shrink(script []Action) []Action {
	return shrink.Minimize(script, s.try, simplerThan)
}

// ShrinkRun shrinks the actions of a failed run, and sets Fails itself; run repeats the failed run with another script.
// ShrinkRun returns the script and its result, or false if the original actions don't repeat the failure.
//
// Besides removing actions, ShrinkRun may change their times and exchange the members that they name.
//
// No action of the script follows the failure. Faults are healed after a script's last line, so a script whose failure
// needs more time ends with the marker "end" ([CountActions]).
func (s *Shrinker) ShrinkRun(failed *Result, run func(script []Action) Result) (least []Action, played Result, ok bool) {
	s.Fails = func(script []Action) bool {
		r := run(append([]Action{}, script...)) // nil would draw the faults again
		if !SameFailure(r.Failure, failed.Failure) {
			return false
		}
		least, played = script, r
		return true
	}
	if !s.Fails(failed.FailingScript()) {
		return nil, Result{}, false
	}
	// Each step leaves its result in least, as the last script that failed.
	s.cutStretches(least, &played, firstIdleRounds)
	s.Shrink(least)
	if s.cutStretches(least, &played, lastIdleRounds) {
		s.Shrink(least)
	}
	s.dropAfter(least, played.Failure.At)
	return least, played, true
}

// dropAfter looks for a failing script without the actions that follow the failure at the given time. Delta debugging
// keeps such an action if the action postpones the healing. These few runs may exceed Runs.
func (s *Shrinker) dropAfter(script []Action, at int64) {
	end := Action{At: (at/millisecond + 1) * millisecond, Verb: "end"}
	for i, a := range script {
		if a.At < at {
			continue
		}
		// An action at the instant of the failure may be its cause.
		if s.Fails(script[:i]) || s.Fails(append(script[:i:i], end)) || a.At > at {
			return
		}
	}
}

// CountActions returns the length of a script without the marker "end", which does nothing.
func CountActions(script []Action) int {
	return len(slices.DeleteFunc(slices.Clone(script), func(a Action) bool { return a.Verb == "end" }))
}

// try reports whether a candidate fails. It returns false once Runs is exhausted.
func (s *Shrinker) try(script []Action) bool {
	if s.Tried >= s.Runs {
		return false
	}
	s.Tried++
	if !s.Fails(script) {
		return false
	}
	if s.Progress != nil {
		s.Progress(script)
	}
	return true
}

// simplerThan lists simpler actions that may have the same effect.
func simplerThan(a Action) (list []Action) {
	vary := func(change func(b *Action)) {
		b := a
		change(&b)
		list = append(list, b)
	}
	if a.For > 2*millisecond {
		vary(func(b *Action) { b.For = rounder(a.For / 2) })
	}
	if a.Micros > 2*millisecond {
		vary(func(b *Action) { b.Micros = rounder(a.Micros / 2) })
	}
	if r := rounder(a.For); r != a.For {
		vary(func(b *Action) { b.For = r })
	}
	for i := range a.Links {
		if len(a.Links) > 1 {
			vary(func(b *Action) { b.Links = append(append([]Link{}, a.Links[:i]...), a.Links[i+1:]...) })
		}
	}
	if a.Peer != (Target{}) && a.Verb == "promote" {
		vary(func(b *Action) { b.Peer = Target{} })
	}
	return list
}

// rounder truncates a duration to two significant digits, for readability.
func rounder(µs int64) int64 {
	unit := int64(1)
	for µs/unit >= 100 {
		unit *= 10
	}
	return µs / unit * unit
}

// FailingScript returns the actions that reproduce a failed run. If the run failed before its heal, FailingScript adds
// a heal shortly after the failure. A replay would otherwise heal right after the last action.
func (r *Result) FailingScript() []Action {
	for _, a := range r.Script {
		if a.Verb == "heal" {
			return r.Script
		}
	}
	at := r.Virtual
	if r.Failure != nil {
		at = max(at, r.Failure.At) + second/2
	}
	return append(append([]Action{}, r.Script...), Action{At: at, Verb: "heal"})
}

// SameFailure reports whether two failures have the same check and class. It ignores times and values, which depend on
// the script.
func SameFailure(a, b *Failure) bool {
	return a != nil && b != nil && a.Class == b.Class && a.Check == b.Check
}
