package replica

import (
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/server/state"
)

// window is the cost that a member admits into each lane (see turns). A small window leaves disks and links idle, and a
// large window makes every client wait. The member therefore measures the rate at which it completes its writes, and
// the base latency of a commit. As in FAST TCP, the next window is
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
	target     time.Duration // the latency that a full window should have
	clock      func() int64  // microseconds

	// The rate is measured in periods that last at least the target, and end with a sample.
	began    int64
	finished time.Duration // the actual cost of this member's writes in the period
	full     bool          // a write has had to wait in the period

	sample  sample
	latency time.Duration // of the last sample
	base    baseLatency

	applied time.Duration // the cost of all applied commands
	// busy is the time, in microseconds, for which the apply actor has had entries. It excludes the time since busySince.
	busy, busySince int64
	applying        bool

	// burst is the cost that the main lane has admitted since the time burstAt (see pause).
	burst   time.Duration
	burstAt int64
}

// sample is the write that is being timed from admission to apply, with the window's counters at its admission.
type sample struct {
	request     *Request
	began, busy int64
	applied     time.Duration
	over        bool // the write has been applied
}

const (
	windowMin   = time.Millisecond
	queueTarget = 20 * time.Millisecond
	// A write has met no queue if its own bytes and the other commands explain at most 1/quietShare of its latency, and
	// cost at most quietMax. The smallest windows of all members together stay below that cost.
	quietShare = 8
	quietMax   = 10 * windowMin
)

func newWindow(most time.Duration, clock func() int64) window {
	return window{size: min(queueTarget/2, most), most: most, target: queueTarget, clock: clock}
}

func micros(n int64) time.Duration { return time.Duration(n) * time.Microsecond }

// scale returns d × a / b without overflow.
func scale(d, a, b time.Duration) time.Duration {
	return time.Duration(float64(d) * float64(a) / float64(b))
}

// setApplying records whether the apply actor has entries.
func (w *window) setApplying(applying bool) {
	if applying != w.applying {
		now := w.clock()
		w.busy, w.busySince, w.applying = w.busyAt(now), now, applying
	}
}

func (w *window) busyAt(now int64) int64 {
	if w.applying {
		return w.busy + now - w.busySince
	}
	return w.busy
}

// admitted begins a sample unless a sample is in progress. After an idle time, it also begins a period.
func (w *window) admitted(r *Request, ahead time.Duration) {
	if w.sample.request != nil {
		return
	}
	now := w.clock()
	w.sample = sample{request: r, began: now, busy: w.busyAt(now), applied: w.applied}
	if ahead == 0 && w.finished == 0 {
		w.began = now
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
	now, cost := w.clock(), s.request.turn.cost
	w.latency, w.sample = micros(now-s.began), sample{}
	committing := w.latency - micros(w.busyAt(now)-s.busy)
	others := w.applied - s.applied - cost + state.BytesCost(len(s.request.Body))
	if others <= min(committing/quietShare, quietMax) {
		w.base.measured(committing)
	} else {
		w.base.bounded(committing, w.latency)
	}
	base := w.base.get()
	// The last term lets the next long command commit while the previous command is applied, unless commits are so fast
	// that little would be gained.
	w.target = 2*base + queueTarget + min(cost, 8*base)
	if period := micros(now - w.began); period >= w.target || !w.full {
		w.resize(max(period, w.target))
		w.began, w.finished, w.full = now, 0, false
	}
}

// resize ends a period. If no write has waited, a low rate only shows that the clients send little. The window then
// returns to a size from which the next burst doesn't have to start slowly.
func (w *window) resize(period time.Duration) {
	next := windowMin + scale(w.finished, w.target, period)
	if !w.full {
		next = max(next, w.target/2)
	}
	w.size = min(max(next, (w.size+next)/2), w.most)
}

// pause returns how long the main lane must wait before it admits more. A whole window that travels as one batch would
// use the link, the disks and the apply actor in turn, rather than together. Writes are therefore admitted in eighths of
// the window, a quarter faster than the window can sustain.
func (w *window) pause(inFlight time.Duration) time.Duration {
	if inFlight > 0 && w.burst < max(w.size/8, windowMin) {
		return 0
	}
	if wait := scale(w.burst, w.target*4/5, w.size) - micros(w.clock()-w.burstAt); inFlight > 0 && wait >= time.Microsecond {
		return wait
	}
	w.beginBurst()
	return 0
}

func (w *window) beginBurst() { w.burst, w.burstAt = 0, w.clock() }

// baseLatency is the time from admission to commit without a queue. Any sample can lower it. It rises only after eight
// consecutive samples that have met no queue, which happens under load too: a higher latency shrinks the window.
type baseLatency struct {
	last         [8]time.Duration // newest first
	measurements int64
	doubted      int // the number of further samples that may raise the base latency although they meet a queue
}

func (b *baseLatency) get() time.Duration { return slices.Min(b.last[:]) }

func (b *baseLatency) push(latency time.Duration) {
	copy(b.last[1:], b.last[:])
	b.last[0] = latency
}

// doubt is called when the leader changes. The latency may now be higher, and other members' load may leave no sample
// without a queue.
func (b *baseLatency) doubt() { b.doubted = len(b.last) }

// bounded records a sample that may have met a queue.
func (b *baseLatency) bounded(committing, latency time.Duration) {
	base := b.get()
	if b.doubted > 0 {
		base, b.doubted = max(base, committing), b.doubted-1
	}
	b.push(min(base, latency))
}

// measured records a sample that has met no queue. A process's first write may have waited for the member to catch up,
// so that measurement is capped, and the second measurement replaces it.
func (b *baseLatency) measured(latency time.Duration) {
	b.doubted = 0
	if b.measurements++; b.measurements == 1 && latency > queueTarget {
		latency = queueTarget
		b.doubt()
	}
	if b.measurements <= 2 {
		for range b.last {
			b.push(latency)
		}
	}
	b.push(latency)
}
