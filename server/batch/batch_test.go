package batch

import (
	"slices"
	"strings"
	"testing"
)

func TestBuiltInPolicies(t *testing.T) {
	small, large := Commands{Count: 9, Bytes: 16<<10 - 1, InFlight: 1}, Commands{Count: 9, Bytes: 16 << 10, InFlight: 1}
	for _, c := range []struct {
		name     string
		commands Commands
		want     Decision
	}{
		{"at-once", small, Decision{}},
		{"each", small, Decision{Max: 1}},
		{"adaptive", Commands{Count: 9}, Decision{}},
		{"adaptive", large, Decision{Wait: commitPatience}},
		{"16k", small, Decision{Wait: commitPatience}},
		{"16k", large, Decision{}},
	} {
		p, err := New(c.name)
		if err != nil {
			t.Fatal(err)
		}
		if got := p.Propose(c.commands); got != c.want || p.Sync(Entries{Count: 1}) != (Decision{}) {
			t.Errorf("%s, %+v: %+v, want %+v", c.name, c.commands, got, c.want)
		}
	}
}

func TestRegister(t *testing.T) {
	defer func(before []constructor) { registered = before }(slices.Clone(registered))
	nothing := func(string) (Policy, error) { return nil, nil }
	Register("mine", nothing)
	if _, err := New("mine=1"); err == nil || !strings.Contains(err.Error(), "returned nil") {
		t.Errorf("a nil policy: %v", err)
	}
	for _, name := range []string{"", "mine", "each", "always", "a+b", "a=b", "A"} {
		func() {
			defer func() {
				if recover() == nil {
					t.Errorf("the name %q was accepted", name)
				}
			}()
			Register(name, nothing)
		}()
	}
}

// The first command after a long idle period must not pay for each tick of that period. That loop would not end here.
func TestAgedLeaderDecidesLikeYoungLeader(t *testing.T) {
	decisions := func(age int64) (all []Decision) {
		p := Default()
		for tick := range int64(5 * trialTicks) {
			all = append(all, p.Propose(Commands{Term: 1, Ticks: age + tick, Committed: 8 * tick, Count: 4, InFlight: 4}))
		}
		return all
	}
	young := decisions(trialTicks)
	if !slices.Contains(young, Decision{Wait: patience}) {
		t.Fatal("the load starts no trial")
	}
	for _, age := range []int64{1<<31 - 5, 1<<32 - 5, 1 << 60} {
		if old := decisions(age); !slices.Equal(old, young) {
			t.Errorf("after %d idle ticks: %v, want %v", age, old, young)
		}
	}
}
