package latency

import (
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-db/holdfast/internal/health/reason"
)

func TestPercentilesMatchASortedList(t *testing.T) {
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 0))
		var w Window
		all := make([]time.Duration, 1+random.IntN(1000))
		for i := range all {
			all[i] = 50*time.Microsecond + time.Duration(random.Int64N(int64(time.Second)>>random.IntN(14)))
			w.Add(all[i])
		}
		slices.Sort(all)
		l := w.Summary()
		for percent, got := range map[int]float64{50: l.MedianSeconds, 99: l.P99Seconds} {
			if want := all[(len(all)*percent+99)/100-1].Seconds(); got < want || got > want*1.091 {
				t.Errorf("seed %d: p%d is %v, want %v", seed, percent, got, want)
			}
		}
	}
}

func TestWindowForgets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w Window
		w.Add(time.Hour)
		time.Sleep(4 * time.Minute)
		w.Add(0)
		for _, want := range []uint64{2, 1, 1, 1, 1, 0} {
			if got := w.Summary().Count; got != want {
				t.Errorf("at %v: %d operations, want %d", time.Now(), got, want)
			}
			time.Sleep(time.Minute)
		}
		w.Add(time.Millisecond) // reuses the first step's histogram
		if got, want := w.Summary(), (reason.Latency{Count: 1, MedianSeconds: 0.001, P99Seconds: 0.001}); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

func TestSlowDisk(t *testing.T) {
	for _, c := range []struct {
		fast, others int
		took         time.Duration // of the others
		want         bool
	}{
		{0, 100, reason.SlowSync, false},
		{0, 100, reason.SlowSync + time.Microsecond, true},
		{10, 4, time.Second, false},
		{10, 5, time.Second, true},
		{990, 10, time.Second, false},
		{989, 11, time.Second, true},
	} {
		var w Window
		for _, took := range slices.Concat(slices.Repeat([]time.Duration{time.Millisecond}, c.fast), slices.Repeat([]time.Duration{c.took}, c.others)) {
			w.Add(took)
		}
		if got := w.Summary().DiskIsSlow(); got != c.want {
			t.Errorf("%+v: slow is %v", c, got)
		}
	}
}

func TestAlertHasTheSameThreshold(t *testing.T) {
	rules, err := os.ReadFile("../../../deploy/prometheus/rules.yaml")
	if err != nil {
		t.Fatal(err)
	}
	want := fmt.Sprintf(`alert: HoldfastDiskSlow\s+expr: histogram_quantile\(0.99, .*\[%.0fm\]\)+ > %v and .* >= %d\n`,
		reason.LatencyWindow.Minutes(), reason.SlowSync.Seconds(), reason.SlowSyncsMin)
	if !regexp.MustCompile(want).Match(rules) {
		t.Errorf("no rule matches %s", want)
	}
}
