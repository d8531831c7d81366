package replica

import (
	"slices"
	"time"
)

// window is the cost that a member admits into each lane (see turns). A small window leaves disks and links idle, and a
// large window makes every client wait. The member therefore times one write after another, from admission to apply,
// and measures the cost that it completes in that time. As in FAST TCP, the next window is
//
//	windowMin + rate × (2 × base latency + queueTarget)
//
// The base latency is doubled because under group commit a write also waits for the preceding sync. All members see the
// same queue, so together they keep that queue near the target, and windowMin divides the throughput among them.
//
// Only writes that meet no queue measure the base latency. Otherwise a queue would raise the latency, which would in
// turn raise the window.
type window struct {
	size, most time.Duration
	clock      func() int64 // microseconds
	// full is true if a write has waited for room since the last sample.
	full bool
	// finished is the actual cost of this member's completed writes, and applied that of all applied commands.
	finished, applied time.Duration

	sample  sample
	latency time.Duration    // of the last sample
	bases   [8]time.Duration // the last measurements of the base latency, newest first
}

// sample is the write that is being timed, with the window's counters at its admission.
type sample struct {
	request           *Request
	began             int64
	ahead             time.Duration // this member's writes in flight
	finished, applied time.Duration
	over              bool // the write has been applied
}

const (
	windowMin   = 2 * time.Millisecond
	queueTarget = 20 * time.Millisecond
)

func newWindow(most time.Duration, clock func() int64) window {
	return window{size: min(queueTarget/2, most), most: most, clock: clock}
}

// admitted begins a sample unless a sample is in progress.
func (w *window) admitted(r *Request, ahead time.Duration) {
	if w.sample.request == nil {
		w.sample = sample{request: r, began: w.clock(), ahead: ahead, finished: w.finished, applied: w.applied}
	}
}

func (w *window) completed(r *Request) {
	w.finished += r.turn.cost
	switch {
	case r != w.sample.request:
	case r.turn.cost == 0:
		w.sample = sample{}
	default:
		w.sample.over = true
	}
}

// adjust is called after the completed writes of an AppliedEvent, and ends the sample if its write was among them.
func (w *window) adjust(applied time.Duration) {
	w.applied += applied
	s := w.sample
	if !s.over {
		return
	}
	w.latency = time.Duration(w.clock()-s.began) * time.Microsecond
	cost := s.request.turn.cost
	quiet := s.ahead <= windowMin && w.applied-s.applied-cost <= w.latency/4
	if quiet {
		w.noteBase(max(w.latency-cost, 1))
	}
	base := min(slices.Min(w.bases[:]), w.latency)
	// The last term lets the next long command commit while the previous command is applied, unless commits are so fast
	// that little would be gained.
	target := 2*base + queueTarget + min(cost, 8*base)
	next := windowMin + time.Duration(float64(w.finished-s.finished)*float64(target)/float64(max(w.latency, time.Microsecond)))
	switch {
	case next > w.size:
		w.size = min(next, 4*w.size)
	case w.full || w.latency > target: // otherwise the low rate only shows that the clients send little
		w.size = (w.size + next) / 2
	}
	if quiet && !w.full {
		w.size = max(w.size, target/2) // the next burst doesn't have to start slowly
	}
	w.size, w.full, w.sample = min(w.size, w.most), false, sample{}
}

func (w *window) noteBase(latency time.Duration) {
	copy(w.bases[1:], w.bases[:])
	w.bases[0] = latency
	for i := range w.bases {
		if w.bases[i] == 0 {
			w.bases[i] = latency
		}
	}
}
