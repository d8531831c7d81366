//go:build !js

package explore

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/holdfast-db/holdfast"
	"github.com/holdfast-db/holdfast/sim"
	"github.com/holdfast-db/holdfast/sim/laboratory/rebuild"
)

func TestHuntSkipsMutantsThatNoSeedFinds(t *testing.T) {
	search := func(_ context.Context, q quarry) (uint64, error) {
		return map[string]uint64{"2": 7, "3": 1}[q.Bug], nil
	}
	q, seed, err := firstCaught(t.Context(), []quarry{{Bug: "1"}, {Bug: "2"}, {Bug: "3"}}, search)
	if q.Bug != "2" || seed != 7 || err != nil {
		t.Errorf("got mutant %q, seed %d, error %v; want mutant 2, seed 7", q.Bug, seed, err)
	}
	if _, _, err := firstCaught(t.Context(), []quarry{{Bug: "1"}}, search); err == nil {
		t.Error("no error although no seed fails")
	}
}

func TestDefaultHuntPlantsTaughtBugs(t *testing.T) {
	b := newBugs(&rebuild.Tree{Files: holdfast.Sources()})
	all, err := (&hunt{bugs: b, anyBug: true}).candidates(1)
	if err != nil {
		t.Fatal(err)
	}
	taught, _ := (&hunt{bugs: b}).candidates(1)
	if len(taught) < 8 || len(all) < 5*len(taught) || slices.ContainsFunc(taught, func(q quarry) bool { return q.Bug == "67a" }) {
		t.Fatalf("of %d bugs, the default hunt has %v", len(all), taught)
	}
	positions := map[int]bool{}
	for _, q := range taught {
		if err := sim.CheckFaults(strings.Split(q.Faults, ",")); err != nil {
			t.Errorf("bug %s: %v", q.Bug, err)
		}
		names, right := suspects(all, q.Bug, 1)
		again, _ := suspects(all, q.Bug, 1)
		if len(names) != 4 || names[right] != q.Name || !slices.Equal(names, again) {
			t.Errorf("bug %s is number %d of %q, and then of %q", q.Bug, right, names, again)
		}
		for _, name := range names {
			if !slices.ContainsFunc(taught, func(o quarry) bool { return o.Name == name }) {
				t.Errorf("bug %s has the suspect %q, which no lesson prepares for", q.Bug, name)
			}
		}
		positions[right] = true
	}
	if len(positions) < 3 {
		t.Errorf("the right answer is always at one of %v", positions)
	}
}

func TestMembersIn(t *testing.T) {
	for text, want := range map[string]int{"nodes 5\nput x 1\ncrash 2": 5, "nodes 5\nput x 1\nadd 6\nexpect caught-up 6": 6} {
		if got := membersIn(mustPlay(t, Request{Text: text}).Film); got != want {
			t.Errorf("%q has %d members, want %d", text, got, want)
		}
	}
}

// A build stops when its last request ends, and a later request starts the build again.
func TestBuildEndsWithItsLastRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBugs(&rebuild.Tree{})
		defer b.close()
		builds, finish := make(chan context.Context, 9), make(chan struct{})
		b.build = func(ctx context.Context, _, _, _ string) error {
			builds <- ctx
			select {
			case <-finish:
			case <-ctx.Done():
			}
			return ctx.Err()
		}
		request := func() (cancel func()) {
			ctx, end := context.WithCancel(t.Context())
			go func() {
				if _, err := b.runner(ctx, "6"); !errors.Is(err, ctx.Err()) {
					t.Errorf("the request ended with %v", err)
				}
			}()
			synctest.Wait()
			return func() {
				end()
				synctest.Wait()
			}
		}
		first, second := request(), request()
		build := <-builds
		first()
		if build.Err() != nil {
			t.Error("the build stopped although a request waits for it")
		}
		second()
		if build.Err() == nil {
			t.Error("the build continues although no request waits for it")
		}
		third := request()
		close(finish)
		synctest.Wait()
		third()
		request()()
		if len(builds) != 1 {
			t.Errorf("%d builds followed the canceled build, want 1", len(builds))
		}
	})
}

// The fake simulation fails if n2 crashes, however briefly, and the faults are not healed early.
func TestHintNamesTheFaultsOfThePicture(t *testing.T) {
	script := []sim.Action{
		{At: 1_100_000, Verb: "isolate", Who: sim.Target{ID: 1}},
		{At: 1_204_113, Verb: "kill", Who: sim.Target{ID: 2}, For: 803_000},
		{At: 1_900_000, Verb: "kill", Who: sim.Target{ID: 3}},
	}
	got, err := hint(1, func(replay []sim.Action) sim.Result {
		has := func(test func(sim.Action) bool) bool { return slices.ContainsFunc(replay, test) }
		if replay != nil && (!has(func(a sim.Action) bool { return a.Who.ID == 2 }) || !has(isHeal)) {
			return sim.Result{}
		}
		return sim.Result{Script: script, Failure: &sim.Failure{At: 2_000_000, Check: "R1 election safety"}}
	})
	want := `Two members became leader in the same term.
This check still fails with only 1 of the run's 3 faults and other interventions:
At 1.204 s: n2 is killed, and will restart after 803ms.`
	if got != want || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
}
