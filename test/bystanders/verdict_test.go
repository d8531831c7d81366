package bystanders

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/test/runner"
)

// atTheBound has a put that takes exactly 100 ms + 2 × 5 ms + 3 × 30 ms.
func atTheBound() *outcome {
	o := &outcome{Own: []experience{{Client: "leader"}}, Busy: busyResult{Longest: 30 * time.Millisecond, Unit: "puts", PerSecond: 100}}
	o.Own[0].Latencies[0] = latency{Request: "put", Unloaded: 5 * time.Millisecond, P90: 200 * time.Millisecond}
	o.Busy.Shared.Client = sharedClient
	o.Busy.Shared.Latencies[0] = latency{Request: "put", P90: time.Second}
	return o
}

func TestJudge(t *testing.T) {
	shared := func(o *outcome) *latency { return &o.Busy.Shared.Latencies[0] }
	for _, c := range []struct {
		name   string
		change func(current, previous *outcome)
		miss   string // "" for none
	}{
		{"at the bound", func(_, _ *outcome) {}, ""},
		{"above the bound", func(o, _ *outcome) { o.Own[0].Latencies[0].P90++ }, "leader: put: p90"},
		{"error", func(o, _ *outcome) { o.Own[0].Latencies[0].Errors = 1 }, "leader: put: 1 failed"},
		{"lost lease", func(o, _ *outcome) { o.Own[0].LeaseLost = true }, "leader: the lease was lost"},
		{"abandoned trial", func(o, _ *outcome) { o.Error = "timed out" }, "timed out"},
		{"slow release", func(_, p *outcome) { p.Own[0].LeaseLost = true }, ""},
		{"enough throughput", func(o, _ *outcome) { o.Busy.PerSecond, o.Busy.Errors = 80, 5 }, ""},
		{"low throughput", func(o, _ *outcome) { o.Busy.PerSecond = 79 }, "79 %"},
		{"no progress", func(o, p *outcome) { o.Busy.PerSecond, p.Busy.PerSecond = 0, 0 }, "no progress"},
		{"shared, within the noise", func(o, _ *outcome) { shared(o).P90 = 2100 * time.Millisecond }, ""},
		{"shared, slow", func(o, _ *outcome) { shared(o).P90 = time.Minute }, "above 2100 ms"},
		{"shared, slow as the release", func(o, p *outcome) { shared(o).P90, shared(p).P90 = time.Minute, time.Minute }, ""},
		{"shared, without the release", func(o, p *outcome) { shared(o).P90, *p = time.Minute, outcome{Error: "timed out"} }, ""},
		{"shared, new error", func(o, _ *outcome) { shared(o).Errors = 1 }, "same connection: put: 1 failed"},
		{"shared, old error", func(o, p *outcome) { shared(o).Errors, shared(p).Errors = 2, 1 }, ""},
		{"shared, old request near its timeout", func(o, p *outcome) { shared(o).Errors, shared(p).Max = 1, 4900*time.Millisecond }, ""},
		{"shared, old request in time", func(o, p *outcome) { shared(o).Errors, shared(p).Max = 1, 4899*time.Millisecond }, "1 failed"},
		{"shared, lost lease", func(o, _ *outcome) { o.Busy.Shared.LeaseLost = true }, "same connection: the lease was lost"},
	} {
		current, previous := atTheBound(), atTheBound()
		c.change(current, previous)
		misses := judge(map[string]*outcome{runner.Holdfast: current, runner.Previous: previous})
		if len(misses) != min(len(c.miss), 1) || !strings.Contains(strings.Join(misses, ""), c.miss) {
			t.Errorf("%s: got %q, want %q", c.name, misses, c.miss)
		}
	}
}

func TestDecidingRound(t *testing.T) {
	round := func(change func(*experience)) row {
		outcomes := map[string]*outcome{runner.Holdfast: atTheBound()}
		change(&outcomes[runner.Holdfast].Own[0])
		return row{Outcomes: outcomes, Misses: judge(outcomes)}
	}
	met := round(func(*experience) {})
	slow := round(func(e *experience) { e.Latencies[0].P90++ })
	lost := round(func(e *experience) { e.LeaseLost = true })
	for name, c := range map[string]struct {
		rounds               []row
		misses, missedRounds int
	}{
		"slow minority": {[]row{slow, met, slow, met, met}, 0, 2},
		"slow majority": {[]row{slow, met, slow, slow, met}, 1, 3},
		"lost lease":    {[]row{lost, met, met, met, met}, 1, 1},
	} {
		if got := decidingRound(c.rounds); len(got.Misses) != c.misses || got.MissedRounds != c.missedRounds {
			t.Errorf("%s: got the misses %q and %d missed rounds", name, got.Misses, got.MissedRounds)
		}
	}
}
