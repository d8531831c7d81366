package calibrate

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/internal/web/page"
)

// Tolerance is the largest relative error of the simulator that counts as agreement.
const Tolerance = 0.2

// errors returns the simulator's errors relative to the server's figures.
func (r *Row) errors() (throughput, p50 float64) {
	return r.Simulator.PerSecond/r.Server.PerSecond - 1, float64(r.Simulator.P50)/float64(r.Server.P50) - 1
}

// Misses names the rows in which the simulator's throughput or p50 is outside the Tolerance. A row
// with failed puts is a miss too, because its latencies describe only some of the puts.
func Misses(rows []Row) (names []string) {
	for _, r := range rows {
		if throughput, p50 := r.errors(); !(math.Abs(throughput) <= Tolerance && math.Abs(p50) <= Tolerance) || r.Server.Failed+r.Simulator.Failed > 0 {
			names = append(names, fmt.Sprintf("%s (%s)", r.Policy, r.Condition))
		}
	}
	return names
}

// Table groups the rows by condition.
func Table(conditions []Condition, rows []Row) *page.Table {
	t := &page.Table{Left: 2, Head: []string{"condition", "policy", "server puts/s", "simulator", "error", "benchmark", "server p50", "simulator", "error", "benchmark", "jitter"}}
	rate := func(f Figures) string { return fmt.Sprintf("%.0f", f.PerSecond) }
	latency := func(f Figures) string { return page.WithFailed(harness.Short(f.P50), f.Failed) }
	percent := func(e float64) string { return fmt.Sprintf("%+d%%", int(math.Round(100*e))) }
	for _, c := range conditions {
		for _, r := range rows {
			if throughput, p50 := r.errors(); r.Condition == c.Name {
				t.Rows = append(t.Rows, []string{
					c.Name, r.Policy, rate(r.Server), rate(r.Simulator), percent(throughput), rate(r.Benchmark),
					latency(r.Server), latency(r.Simulator), percent(p50), latency(r.Benchmark), harness.Short(r.Jitter),
				})
			}
		}
	}
	return t
}

// Summary lists the conditions, and says where the simulator agrees with the server.
func Summary(conditions []Condition, rows []Row) string {
	var b strings.Builder
	for _, c := range conditions {
		fmt.Fprintf(&b, "- %v\n", c)
	}
	misses := Misses(rows)
	fmt.Fprintf(&b, "\nThe simulator's throughput and p50 latency are within %.0f%% of the server's in %d of %d rows.", 100*Tolerance, len(rows)-len(misses), len(rows))
	if len(misses) > 0 {
		fmt.Fprintf(&b, " Misses: %s.", strings.Join(misses, ", "))
	}
	if busy := len(slices.DeleteFunc(slices.Clone(rows), func(r Row) bool { return r.Jitter <= busyJitter })); busy > 0 {
		fmt.Fprintf(&b, "\nThe machine was busy: the jitter exceeds %s in %d of %d rows. The simulator doesn't model competition for cores.", harness.Short(busyJitter), busy, len(rows))
	}
	return b.String() + "\n"
}
