package calibrate

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/sim"
)

// settings are a server's timeouts and segment size, in place of the simulator's smaller values.
const settings = `nodes %d
election 1s heartbeat 100ms
set Replica.RequestTimeoutTicks 700
set Replica.SegmentBytes 16777216
set Replica.SnapshotLogBytesMin 268435456
set Load.Timeout %d
closing off
probe off
`

// seeds is the number of simulated runs behind each figure.
const seeds = 5

// Simulate measures a policy in the simulator as servers.measure does on real processes: the load
// warms up, ends, starts again for slice, and ends. The figures cover the second load of all seeds.
func Simulate(policy string, c Condition, jitter, slice time.Duration) (Figures, error) {
	var latencies []time.Duration
	var took time.Duration
	var failed int64
	for seed := range uint64(seeds) {
		s, err := sim.ParseScenario(scenario(c, jitter, slice))
		if err != nil {
			return Figures{}, err
		}
		s.Seed = seed + 1
		r := sim.Run(sim.Options{Seed: s.Seed, Scenario: s, BatchPolicy: policy})
		if r.Failure != nil {
			return Figures{}, fmt.Errorf("the simulation failed: %w", r.Failure)
		}
		w := r.Metrics.Window("window")
		for _, response := range r.Metrics.Responses {
			if response.At > w.From {
				latencies = append(latencies, response.Latency)
			}
		}
		failed, took = failed+w.Failed, took+c.Load.Elapsed(slice, w.Duration(), fastest(latencies))
	}
	if len(latencies) == 0 {
		return Figures{Failed: 1}, nil
	}
	slices.Sort(latencies)
	n := len(latencies)
	return Figures{float64(n) / took.Seconds(), latencies[(n-1)/2], float64(failed) / float64(failed+int64(n))}, nil
}

func fastest(latencies []time.Duration) time.Duration {
	if len(latencies) == 0 {
		return 0
	}
	return slices.Min(latencies)
}

func scenario(c Condition, jitter, slice time.Duration) string {
	var b strings.Builder
	fmt.Fprintf(&b, settings, members, patience.Microseconds())
	fmt.Fprintf(&b, "fsync %dus\njitter %dus\n", c.Sync.Microseconds(), jitter.Microseconds())
	if c.RTT > 0 {
		fmt.Fprintf(&b, "rtt %dus\n", c.RTT.Microseconds())
	}
	fmt.Fprintf(&b, "expect leader\n%smeasure window\n%send window\n", loadSteps(c, warmUp), loadSteps(c, slice))
	return b.String()
}

// loadSteps sends the condition's load for a duration, and waits for the last response.
func loadSteps(c Condition, d time.Duration) string {
	put := func(kind string) string { return fmt.Sprintf("load put %s on leader size %d\n", kind, valueBytes) }
	start := put(fmt.Sprintf("clients %d", c.Load.Proposers))
	switch {
	case c.Load.Rate > 0:
		start = put(fmt.Sprintf("rate %d/s", c.Load.Rate))
	case c.Load.Stagger > 0:
		start = strings.Repeat(put("clients 1")+fmt.Sprintf("wait %dus\n", c.Load.Stagger.Microseconds()), c.Load.Proposers)
	}
	return fmt.Sprintf("%swait %dus\nload off drain\n", start, d.Microseconds())
}
