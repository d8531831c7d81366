package simcmd

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/sim"
)

// planHead is the beginning of a plan's first line, such as "seed 7: 3 nodes".
func planHead(plan string) string {
	head, _, _ := strings.Cut(plan, ",")
	return head
}

// printSummary describes a random run in a few lines.
func printSummary(w io.Writer, r *sim.Result) {
	line := func(label, format string, args ...any) {
		fmt.Fprintf(w, "  %-11s %s\n", label, fmt.Sprintf(format, args...))
	}
	n := r.Count
	count := func(name, noun string) string { return cli.Plural(uint64(n[name]), noun) }
	line("simulated", "%.1f s, %d events", float64(r.Virtual)/1e6, r.Events)
	line("faults", "%d%s", n[sim.CountFaults], frequentFaults(n))
	line("requests", "%d sent: %d acknowledged, %d refused, %d with an unknown outcome",
		n[sim.CountOps], n[sim.CountAcked], n["operations refused"], n[sim.CountAmbiguous])
	line("raft", "%s elected, %s", count(sim.CountLeaderChanges, "leader"), count(sim.CountConfigs, "configuration change"))
	line("recovery", "%s, %s, %s installed", count("starts", "process start"), count(sim.CountTornTails, "torn log tail"), count(sim.CountInstalls, "snapshot"))
	if r.Failure != nil {
		fmt.Fprintln(w, "--verbose prints the settings, all counters and the last events")
		return
	}
	if r.Fork == "" {
		line("checked", "Raft's invariants, durability, linearizability and liveness")
	}
	fmt.Fprintln(w, "--verbose prints the settings and all counters")
}

// frequentFaults lists the kinds of faults that were injected most often, by their names for --faults.
func frequentFaults(n sim.Counters) string {
	const prefix, listed = "fault ", 4
	kinds := slices.DeleteFunc(n.Names(), func(name string) bool { return !strings.HasPrefix(name, prefix) || name == sim.CountKindsOn })
	slices.SortStableFunc(kinds, func(a, b string) int { return cmp.Compare(n[b], n[a]) })
	var parts []string
	for _, name := range kinds[:min(listed, len(kinds))] {
		parts = append(parts, fmt.Sprintf("%d %s", n[name], strings.TrimPrefix(name, prefix)))
	}
	if len(kinds) > listed {
		parts = append(parts, "and "+cli.Plural(uint64(len(kinds)-listed), "other kind"))
	}
	if len(parts) == 0 {
		return " injected"
	}
	return " injected: " + strings.Join(parts, ", ")
}
