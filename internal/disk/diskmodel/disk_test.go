package diskmodel

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

const ms = time.Millisecond

func newDisk(t *testing.T, text string) *Disk {
	t.Helper()
	p, err := Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return New(p, rand.New(rand.NewPCG(1, 2)), 0)
}

// perSecond syncs continuously from one time to another, and returns the rate.
func perSecond(d *Disk, from, to time.Duration, bytes int64) float64 {
	n := 0
	for now := from; now < to; now += d.Sync(now, bytes) {
		n++
	}
	return float64(n) / (to - from).Seconds()
}

func near(got, want float64) bool { return math.Abs(got/want-1) < 0.02 }

func TestLimits(t *testing.T) {
	for _, c := range []struct {
		limits string
		bytes  int64
		want   float64
	}{
		{"", 4096, 1000},
		{"iops 100", 0, 100},
		{"iops 100", 256 << 10, 100},
		{"iops 100", 256<<10 + 1, 50},
		{"iops 100; io-size 16KiB", 64 << 10, 25},
		{"iops 100; bandwidth 10MiB/s", 1 << 20, 10},
		{"bandwidth 400KiB/s", 1, 100},
		{"iops 100 burst 500 for 30m", 4096, 100},
		{"iops 100 burst 500 for 30m; credits 100%", 4096, 500},
		{"iops 100 burst 500 for 20s; credits 50%", 4096, 300}, // half of the time at each rate
		{"bandwidth 10MiB/s burst 40MiB/s for 10s; credits 100%", 1 << 20, 25},
		{"iops 1 burst 10000000 for 24h; credits 100%", 4096, 1000},
	} {
		if got := perSecond(newDisk(t, "latency 4KiB p50 1ms;"+c.limits), 0, 20*time.Second, c.bytes); !near(got, c.want) {
			t.Errorf("%q, %d bytes: %.1f syncs per second, want %.0f", c.limits, c.bytes, got, c.want)
		}
	}
}

// TestPublishedBurst uses the table in Amazon's guide: the smallest gp2 volumes refill in 54,000 s, and then burst for
// 1,862 s.
func TestPublishedBurst(t *testing.T) {
	for idle, burst := range map[time.Duration]time.Duration{27_000: 931, 54_000: 1862, 500_000: 1862} {
		d, from, to := newDisk(t, "aws-gp2; latency 4KiB p50 1us; io-size 4KiB"), idle*time.Second, (idle+burst)*time.Second
		during := 10 * perSecond(d, from, to, 10*4096)
		after := 10 * perSecond(d, to, to+1000*time.Second, 10*4096)
		if !near(during, 3000) || !near(after, 100) {
			t.Errorf("after %d s without I/O: %.0f IOPS, then %.0f", idle, during, after)
		}
	}
}

func TestConcurrentSyncsQueueOnlyAtALimit(t *testing.T) {
	d := newDisk(t, "latency 4KiB p50 1ms; iops 10")
	if got := []time.Duration{d.Sync(0, 1), d.Sync(0, 1), d.Sync(0, 1), d.Sync(time.Second, 1)}; !slices.Equal(got, []time.Duration{ms, 100 * ms, 200 * ms, ms}) {
		t.Errorf("durations %v", got)
	}
}

func TestLatency(t *testing.T) {
	d := newDisk(t, "latency 24KiB min 3ms p50 6ms p90 8ms; latency 8KiB min 1ms p50 2ms p90 4ms; latency 40KiB min 3ms p50 6ms p90 10ms")
	for kib, want := range map[int64][3]float64{0: {1.5, 3, 4}, 8: {1.5, 3, 4}, 16: {3, 5, 6}, 32: {4.5, 7.5, 9}, 72: {4.5, 10, 14}} {
		took := make([]time.Duration, 20_000)
		for i := range took {
			took[i] = d.Sync(0, kib<<10)
		}
		slices.Sort(took)
		for i, percent := range []int{25, 70, 95} {
			if got := took[len(took)*percent/100]; !near(got.Seconds()*1000, want[i]) {
				t.Errorf("%d KiB: p%d is %v, want %v ms", kib, percent, got, want[i])
			}
		}
	}
	if got := newDisk(t, "latency 4KiB p50 2ms; latency 8KiB p50 1ms").Sync(0, 1<<30); got != ms {
		t.Errorf("a falling latency is extrapolated to %v", got)
	}
}
