package calibrate

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/bench/internal/versus"
	"github.com/holdfast-db/holdfast/internal/web/page"
)

// Table has the server's figures, and the errors of both predictions.
func Table(rows []Row) *page.Table {
	t := &page.Table{Left: 2, Head: []string{"condition", "policy", "puts", "server puts/s", "simulator", "benchmark", "server p50", "simulator", "benchmark", "jitter"}}
	latency := func(p Prediction) string { return page.WithFailed(errorText(p.P50Ratio), p.Failed) }
	for _, r := range rows {
		t.Rows = append(t.Rows, []string{
			r.Condition, r.Policy, fmt.Sprint(r.Server.Puts),
			fmt.Sprintf("%.0f", r.Server.PerSecond), errorText(r.Simulator.PerSecondRatio), errorText(r.Benchmark.PerSecondRatio),
			page.WithFailed(harness.Short(r.Server.P50), r.Server.Failed), latency(r.Simulator), latency(r.Benchmark), harness.Short(r.Jitter),
		})
	}
	return t
}

// errorText formats a ratio and its interval as relative errors.
func errorText(e versus.Estimate) string {
	if e.High == 0 {
		return string(versus.Inconclusive)
	}
	percent := func(ratio float64) int { return int(math.Round(100 * (ratio - 1))) }
	return fmt.Sprintf("%+d%% (%+d to %+d)", percent(e.Ratio), percent(e.Low), percent(e.High))
}

// Summary lists the conditions, and says where the simulator and the benchmark agree with the server.
func Summary(conditions []Condition, rows []Row) string {
	var b strings.Builder
	for _, c := range conditions {
		fmt.Fprintf(&b, "- %v\n", c)
	}
	b.WriteString("\nThe columns simulator and benchmark are errors relative to the server, with 95% confidence intervals.")
	for _, a := range Agreements(rows) {
		fmt.Fprintf(&b, "\nThe %s's throughput and p50 latency are within %.0f%% of the server's in %d of %d rows. Both intervals are within that range in %d.",
			a.Name, 100*Tolerance, len(rows)-len(a.Misses), len(rows), a.Certain)
		if len(a.Misses) > 0 {
			fmt.Fprintf(&b, " Misses: %s.", strings.Join(a.Misses, ", "))
		}
	}
	if busy := len(slices.DeleteFunc(slices.Clone(rows), func(r Row) bool { return r.Jitter <= busyJitter })); busy > 0 {
		fmt.Fprintf(&b, "\nThe machine was busy: the jitter exceeds %s in %d of %d rows. The simulator doesn't model competition for cores.", harness.Short(busyJitter), busy, len(rows))
	}
	return b.String() + "\n"
}
