package server

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// reportFastest reports the shortest duration, and fails if it exceeds the limit. A busy machine can only add time.
func reportFastest(b *testing.B, what string, durations []time.Duration, limit time.Duration) {
	b.Helper()
	fastest := slices.Min(durations)
	b.ReportMetric(0, "ns/op") // would include the restarts
	b.ReportMetric(fastest.Seconds()*1000, "ms/"+what)
	if fastest > limit {
		b.Errorf("the fastest %s took %v, want at most %v", what, fastest, limit)
	}
}

func (c *cluster) timeStop(i int) time.Duration {
	began := time.Now()
	c.halt(i)
	return time.Since(began)
}

// BenchmarkStopLeader measures the stop of a leader, and the time from then until another member leads.
func BenchmarkStopLeader(b *testing.B) {
	c := newCluster(b, 3)
	c.client().Watch(b.Context(), "k")
	var stops, gaps []time.Duration
	for b.Loop() {
		c.put("v")
		old := c.leader()
		stops = append(stops, c.timeStop(old))
		stopped := time.Now()
		c.await("a new leader", func() bool { return c.led((old + 1) % 3) })
		gaps = append(gaps, time.Since(stopped))
		c.start(old)
		c.ready(old)
	}
	reportFastest(b, "stop", stops, 1500*time.Millisecond)
	reportFastest(b, "gap", gaps, 500*time.Millisecond)
}

// BenchmarkStopWithoutQuorum measures the stop of the only running member of three.
func BenchmarkStopWithoutQuorum(b *testing.B) {
	c := newCluster(b, 3)
	c.stop()
	var stops []time.Duration
	for b.Loop() {
		c.start(0)
		stops = append(stops, c.timeStop(0))
	}
	reportFastest(b, "stop", stops, 1500*time.Millisecond)
}

// BenchmarkStopWithUnreachableCollector measures a stop with unsent traces. An export takes 10 s to fail.
func BenchmarkStopWithUnreachableCollector(b *testing.B) {
	c := newCluster(b, 1, func(cfg *Config) {
		cfg.Tracing.Enabled, cfg.Tracing.Address, cfg.Tracing.SamplingRate = true, strings.TrimPrefix(freeURL(b), "http://"), 1_000_000
	})
	var stops []time.Duration
	for b.Loop() {
		c.put("v")
		stops = append(stops, c.timeStop(0))
		c.start(0)
		c.ready(0)
	}
	reportFastest(b, "stop", stops, 1500*time.Millisecond)
}
