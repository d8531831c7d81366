package etcdraft

import (
	"os"
	"testing"

	"github.com/holdfast-db/holdfast/sim/consensus/harness"
)

func TestRandomFaults(t *testing.T) {
	r, err := harness.Check(t.Context(), Protocol, harness.Search{Seeds: 60})
	if err != nil || r.Failure != nil {
		t.Fatal(r, err)
	}
	for _, counter := range []string{"writes acknowledged", "reads served", "restarts", "log compactions", "snapshots installed"} {
		if r.Count[counter] == 0 {
			t.Errorf("the runs had no %s", counter)
		}
	}
}

// The alarm about early vote requests is not false: without Raft's invariants, the state machines diverge.
func TestEarlyVoteRequests(t *testing.T) {
	text, err := os.ReadFile("testdata/term-led-twice.txt")
	if err != nil {
		t.Fatal(err)
	}
	p := Protocol
	p.NotRaft = true
	s, err := harness.ParseScenario(string(text), nil, p)
	if err != nil {
		t.Fatal(err)
	}
	if r := harness.Run(p, harness.Options{Scenario: s}); r.Failure == nil || r.Failure.Check != harness.CheckAgreement {
		t.Errorf("with early requests: %v, want a violation of agreement", r.Failure)
	}
	if r := harness.Run(Protocol, harness.Options{Scenario: s, Set: map[string]string{"Protocol.EarlyVoteRequests": "0"}}); r.Failure != nil {
		t.Errorf("with requests after the sync: %v", r.Failure)
	}
}

// The library's nodes hold functions, so the search compares them by their inputs.
func TestExhaustive(t *testing.T) {
	bounds := harness.Bounds{Messages: 1, Timeouts: 2, Crashes: 1, SlowDisks: []int{1}}
	harness.TestExhaustive(t, Protocol, harness.Space{Bounds: bounds, Start: "prevote off"})
}
