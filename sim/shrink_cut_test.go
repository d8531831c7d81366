package sim

import (
	"fmt"
	"hash/crc32"
	"reflect"
	"slices"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
)

// modelRun is a cluster of nine members in which each "campaign" elects the member that it names. The run fails at the
// first "kill" for which fails returns true.
func modelRun(fails func(before []Action, kill Action, leader raft.NodeID) bool) func([]Action) Result {
	return func(script []Action) Result {
		r := Result{Script: script}
		leader := raft.NodeID(1)
		for i, a := range script {
			others := slices.DeleteFunc([]raft.NodeID{1, 2, 3, 4, 5, 6, 7, 8, 9}, func(id raft.NodeID) bool { return id == leader })
			r.roles = append(r.roles, roles{a.At, append([]raft.NodeID{leader}, others...)})
			if a.Verb == "campaign" {
				leader = a.Who.ID
			}
			if a.Verb == "kill" && fails(script[:i], a, leader) {
				r.Failure = &Failure{Class: Unsafe, At: a.At}
				r.Script = script[:i+1]
				break
			}
		}
		return r
	}
}

// campaignsAndKill returns a script whose last action kills the leader, which is not member 1.
func campaignsAndKill(campaigns int) (script []Action) {
	for i := range campaigns {
		script = append(script, Action{At: int64(i+1) * second, Verb: "campaign", Who: byID(raft.NodeID(2 + i%8))})
	}
	last := script[campaigns-1]
	return append(script, Action{At: last.At + second, Verb: "kill", Who: last.Who})
}

func TestShrinkFollowsTheLeader(t *testing.T) {
	run := modelRun(func(_ []Action, kill Action, leader raft.NodeID) bool { return kill.Who.ID == leader })
	failed := run(campaignsAndKill(30))
	least, played, _ := (&Shrinker{Runs: 100}).ShrinkRun(&failed, run)
	if got := fmt.Sprint(least); got != "[at 1 kill 1]" || played.Failure.At != second {
		t.Errorf("got %s, which fails with %v", got, played.Failure)
	}
}

// The failure needs only the kill, but occurs with one timing in eight.
func TestShrinkTriesOtherTimings(t *testing.T) {
	run := modelRun(func(before []Action, kill Action, _ raft.NodeID) bool {
		return crc32.ChecksumIEEE(fmt.Append(nil, before, kill))%8 == 0
	})
	var lengths, plain []int
	for campaigns := 20; len(lengths) < 21; campaigns++ {
		if failed := run(campaignsAndKill(campaigns)); failed.Failure != nil {
			least, _, _ := (&Shrinker{Runs: 500}).ShrinkRun(&failed, run)
			if run(least).Failure == nil {
				t.Fatalf("%v passes", least)
			}
			lengths = append(lengths, CountActions(least))
			alone := Shrinker{Runs: 500, Fails: func(script []Action) bool { return run(script).Failure != nil }}
			plain = append(plain, len(alone.Shrink(failed.Script)))
		}
	}
	slices.Sort(lengths)
	slices.Sort(plain)
	if median := len(lengths) / 2; lengths[median] > fewActions || lengths[median] >= plain[median] {
		t.Errorf("the scripts have the lengths %v, and with delta debugging alone %v", lengths, plain)
	}
}

func TestRenameCoversAllMembers(t *testing.T) {
	names := renaming([]raft.NodeID{5, 1, 2}, []raft.NodeID{2, 1, 3, 4})
	for text, want := range map[string]string{
		"transfer 5 2":             "transfer 2 3",
		"cut 5>1 2>leader":         "cut 2>1 3>leader",
		"partition 1 2 | 3 4 5 96": "partition 1 3 | 5 4 2 96",
	} {
		original, err := ParseAction(text)
		if err != nil {
			t.Fatal(err)
		}
		renamed := original
		renamed.rename(names)
		if renamed.Text() != want || original.Text() != text {
			t.Errorf("%q became %q, and its copy %q; want %q", text, original.Text(), renamed.Text(), want)
		}
	}
}

func TestRolesBeginWithTheLeader(t *testing.T) {
	r := Run(Options{Scenario: mustParse(t, "closing off\ncampaign 3\nexpect leader 3\nput x 1\ndemote 1\nwait 1s\nend")})
	if got := r.roles[len(r.roles)-1].members; !slices.Equal(got, []raft.NodeID{3, 2, 1}) {
		t.Errorf("got %v and the failure %v", got, r.Failure)
	}
}

func TestLateTrapsSpringAtTheSameOperations(t *testing.T) {
	for seed := uint64(1); seed <= 3; seed++ {
		o := Options{Seed: seed, Faults: []string{bySite}, Chaos: 3 * second}
		o.Script = Run(o).Script
		early := Run(o)
		c := cutter{played: &early, actions: o.Script, end: early.Virtual}
		if o.Script = c.withLateTraps(); reflect.DeepEqual(o.Script, early.Script) {
			t.Errorf("seed %d: no trap has moved", seed)
		}
		if late := Run(o); !slices.Equal(late.Traps, early.Traps) {
			t.Errorf("seed %d: got %q, want %q", seed, late.Traps, early.Traps)
		}
	}
}
