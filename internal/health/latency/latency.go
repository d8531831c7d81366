// Package latency summarizes recent durations for a member's report and for doctor. Prometheus's histograms can't serve
// that purpose: they count from the start of the process, and their buckets double in size.
package latency

import (
	"math"
	"sync"
	"time"

	"github.com/holdfast-db/holdfast/internal/health/reason"
)

const (
	// The window advances in steps, and so covers between four and five fifths of reason.LatencyWindow.
	steps = 5
	step  = reason.LatencyWindow / steps

	// Each bucket's upper bound is 9 % above the one before. The bounds run from about 30 µs to 30 s, and the
	// bound of slowBucket is reason.SlowSync.
	bucketsPerDoubling = 8
	slowBucket         = 10 * bucketsPerDoubling
	buckets            = 2*slowBucket + 1
)

// Window has the durations of the last reason.LatencyWindow. The zero value is empty, and is safe for concurrent use.
type Window struct {
	mu    sync.Mutex
	began time.Time // of the first step
	steps [steps]histogram
}

type histogram struct {
	step    int64 // counted from Window.began
	buckets [buckets]bucket
}

type bucket struct {
	count   uint64
	longest time.Duration // stands for the bucket, so that a percentile is a duration that was measured
}

func (b *bucket) add(other bucket) {
	b.count += other.count
	b.longest = max(b.longest, other.longest)
}

// Add records an operation that has just ended.
func (w *Window) Add(took time.Duration) {
	position := slowBucket + math.Ceil(bucketsPerDoubling*math.Log2(float64(max(took, 1))/float64(reason.SlowSync)))
	w.mu.Lock()
	defer w.mu.Unlock()
	now := w.currentStep()
	h := &w.steps[now%steps]
	if h.step != now {
		*h = histogram{step: now}
	}
	h.buckets[int(min(max(position, 0), buckets-1))].add(bucket{1, took})
}

func (w *Window) currentStep() int64 {
	if w.began.IsZero() {
		w.began = time.Now()
	}
	return int64(time.Since(w.began) / step)
}

// Summary returns the latency of the operations in the window. A percentile is at most 9 % too high.
func (w *Window) Summary() (l reason.Latency) {
	recent := w.merged()
	for i, b := range recent {
		l.Count += b.count
		if i > slowBucket {
			l.Slow += b.count
		}
	}
	var faster uint64
	for _, b := range recent {
		if faster*2 < l.Count {
			l.MedianSeconds = b.longest.Seconds()
		}
		if faster*100 < l.Count*99 {
			l.P99Seconds = b.longest.Seconds()
		}
		faster += b.count
	}
	return l
}

func (w *Window) merged() (all [buckets]bucket) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := w.currentStep()
	for s := range w.steps {
		if h := &w.steps[s]; now-h.step < steps {
			for i, b := range h.buckets {
				all[i].add(b)
			}
		}
	}
	return all
}
