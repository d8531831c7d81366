package sim

import "testing"

// BenchmarkRun runs one world after another, all checks on. It reports
// simulated seconds and operations a second of one core: of two, twice that.
func BenchmarkRun(b *testing.B) { benchmarkSeeds(b, 1) }

// BenchmarkProfile is the simulator's part of make profile. Its seeds differ from those on which the
// speed is measured.
func BenchmarkProfile(b *testing.B) { benchmarkSeeds(b, 1_000_001) }

func benchmarkSeeds(b *testing.B, first uint64) {
	b.ReportAllocs()
	var virtual, ops int64
	for i := range b.N {
		r := Run(Options{Seed: first + uint64(i), Porcupine: true})
		if r.Failure != nil {
			b.Fatalf("seed %d: %v", r.Seed, r.Failure)
		}
		virtual += r.Virtual
		ops += r.Count[CountOps]
	}
	wall := b.Elapsed().Seconds()
	b.ReportMetric(float64(virtual)/float64(second)/wall, "×real")
	b.ReportMetric(float64(ops)/wall, "ops/s")
	b.ReportMetric(float64(ops)/(float64(virtual)/float64(second)), "ops/simulated-s")
}
