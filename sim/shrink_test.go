package sim

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// TestShrinkKeepsOnlyTheCause: of many actions only the few remain that the
// failure needs.
func TestShrinkKeepsOnlyTheCause(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.IntRange(1, 60).Draw(t, "actions")
		need := rapid.SliceOfNDistinct(rapid.IntRange(0, n-1), 1, min(n, 4), rapid.ID[int]).Draw(t, "needed")
		var script []Action
		for i := range n {
			script = append(script, Action{At: int64(i), Verb: "crash", Who: byID(1), For: second})
		}
		s := Shrinker{Runs: 100_000, Fails: func(c []Action) bool {
			found := 0
			for _, a := range c {
				if slices.Contains(need, int(a.At)) && a.For > 10*millisecond {
					found++
				}
			}
			return found == len(need)
		}}
		got := s.Shrink(script)
		if len(got) != len(need) || !s.Fails(got) {
			t.Fatalf("%d of %d actions left, %d needed: %v", len(got), n, len(need), got)
		}
		for _, a := range got {
			if a.For > 20*millisecond {
				t.Fatalf("%v could be shorter", a)
			}
		}
	})
}

// TestFailingScript: the script of a run that failed in the middle fails again,
// as that of a run that reached its end does.
func TestFailingScript(t *testing.T) {
	r := Result{Virtual: 9 * second, Failure: &Failure{At: 9 * second}, Script: []Action{{At: 3 * second, Verb: "crash", Who: byID(1)}}}
	if got := r.FailingScript(); len(got) != 2 || got[1].Verb != "heal" || got[1].At <= 9*second || len(r.Script) != 1 {
		t.Errorf("%v", got)
	}
	r.Script = append(r.Script, Action{At: 8 * second, Verb: "heal"})
	if got := r.FailingScript(); len(got) != 2 {
		t.Errorf("%v", got)
	}
}

// TestShrinkKeepsItsLimit: the number of runs is bounded, and the script found
// by then still fails.
func TestShrinkKeepsItsLimit(t *testing.T) {
	script := make([]Action, 50)
	for i := range script {
		script[i] = Action{At: int64(i), Verb: "heal"}
	}
	calls := 0
	s := Shrinker{Runs: 7, Fails: func(c []Action) bool { calls++; return len(c) > 0 && c[0].At == 0 }}
	if got := s.Shrink(script); calls != 7 || s.Tried != 7 || len(got) == 0 || got[0].At != 0 {
		t.Errorf("%d calls, %v", calls, got)
	}
}

// TestShrinkRealRun shrinks a real run: a check of the test's own breaks when
// n1 loses power while it is cut off. The minimal script has those two actions,
// and replays from its file.
func TestShrinkRealRun(t *testing.T) {
	forbidden := func(r *Result) bool {
		var until int64
		for _, a := range r.Script {
			switch {
			case a.Verb == "isolate":
				until = a.At + a.For
			case a.Verb == "crash" && a.At < until:
				return true
			}
		}
		return false
	}
	for seed := uint64(1); ; seed++ {
		if seed > 60 {
			t.Fatal("no seed has both")
		}
		o := Options{Seed: seed, Nodes: 3, Chaos: 2 * second, Faults: []string{"isolate-leader", "power", "pause"}}
		r := Run(o)
		if !forbidden(&r) {
			continue
		}
		s := Shrinker{Runs: 40, Fails: func(script []Action) bool {
			c := o
			c.Script = script
			played := Run(c)
			return played.Failure == nil && forbidden(&played)
		}}
		got := s.Shrink(r.Script)
		if len(got) != 2 || got[0].Verb != "isolate" || got[1].Verb != "crash" {
			t.Fatalf("seed %d: %v", seed, got)
		}
		scenario, err := ParseScenario(Script(o, got))
		if err != nil {
			t.Fatal(err)
		}
		if played := Run(Options{Scenario: scenario}); !forbidden(&played) {
			t.Errorf("the file does not do it again: %v", fmt.Sprint(played.Script))
		}
		return
	}
}

// TestShrunkScriptEndsAtTheFailure uses a model of a run: it fails at a given time if n1 is isolated and the faults, which
// are healed after the last action, last until then.
func TestShrunkScriptEndsAtTheFailure(t *testing.T) {
	script := []Action{
		{At: second, Verb: "kill", Who: byID(2)}, {At: 2 * second, Verb: "isolate", Who: byID(1)},
		{At: 2 * second, Verb: "kill", Who: byID(3)}, {At: 9 * second, Verb: "heal"},
	}
	for _, c := range []struct {
		at   int64
		runs int
		want string
	}{
		{5 * second, 100, "isolate 2000000 end 5001000 "},
		{2 * second, 100, "isolate 2000000 "},
		{5 * second, 0, "kill 1000000 isolate 2000000 kill 2000000 end 5001000 "},
		{2 * second, 0, "kill 1000000 isolate 2000000 "},
	} {
		run := func(script []Action) (r Result) {
			if slices.ContainsFunc(script, func(a Action) bool { return a.Verb == "isolate" }) && script[len(script)-1].At >= c.at {
				r.Failure = &Failure{Class: Unsafe, At: c.at}
			}
			r.Script = script
			return r
		}
		failed := run(script)
		least, played, ok := (&Shrinker{Runs: c.runs}).ShrinkRun(&failed, run)
		got := ""
		for _, a := range least {
			got += fmt.Sprint(a.Verb, " ", a.At, " ")
		}
		if !ok || got != c.want || played.Failure == nil || len(played.Script) != len(least) {
			t.Errorf("failure at %d, %d runs: got %q, want %q", c.at, c.runs, got, c.want)
		}
	}
}
