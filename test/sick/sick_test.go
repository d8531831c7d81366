package sick

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/test/runner"
)

// withFailures returns an outcome in which client/v3 has a success of each kind, and these failures.
func withFailures(state string, failed ...string) *outcome {
	s := &symptoms{}
	for _, kind := range kinds {
		s.count(kind, false)
	}
	for _, kind := range failed {
		s.count(kind, true)
	}
	ready := state == "memory-full"
	return &outcome{State: state, Server: runner.Holdfast, Ready: ready, Serving: ready, Ways: map[string]*symptoms{"client/v3": s}}
}

func TestJudge(t *testing.T) {
	changed := func(edit func(*outcome)) *outcome {
		o := withFailures("full-disk")
		edit(o)
		return o
	}
	for name, c := range map[string]struct {
		outcome *outcome
		passes  bool
	}{
		"no symptom":              {withFailures("full-disk"), true},
		"the oracle's symptom":    {withFailures("full-disk", reads), true},
		"more than the oracle":    {withFailures("full-disk", reads, reads), false},
		"a silent watch":          {withFailures("full-disk", watches), false},
		"an exception":            {withFailures("memory-full", puts), true},
		"beyond an exception":     {withFailures("memory-full", leases), false},
		"a wrong /readyz":         {changed(func(o *outcome) { o.Ready = true }), false},
		"a wrong health service":  {changed(func(o *outcome) { o.Serving = true }), false},
		"clients that sent none":  {changed(func(o *outcome) { delete(o.Ways["client/v3"].Tried, puts) }), false},
		"a state that never came": {changed(func(o *outcome) { o.FailedStep = "wait for the state" }), false},
	} {
		if err := judge([]*outcome{withFailures(killed, reads), c.outcome}); (err == nil) != c.passes {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestREADMEListsExceptions(t *testing.T) {
	page, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range exceptions {
		row := fmt.Sprintf("| %s | %s | %s | ", strings.Join(e.states, ", "), strings.Join(e.ways, ", "), strings.Join(e.kinds, ", "))
		if !strings.Contains(string(page), "\n"+row) {
			t.Errorf("README.md needs a row that begins with %q, and gives the reason", row)
		}
	}
}
