package window

import "time"

// Bytes limits the size of a member's writes between admission and commit.
//
// One write at a time, the sample, is timed. As in FAST TCP, the window is
//
//	bytesMin + speed × target
//
// where speed is the rate of this member's commits, and target is the latency that a full window should have (see
// latency). All members see the same queue, so together they keep that queue near the target, and bytesMin divides the
// throughput among them.
//
// After stalls, one member can keep the queue above its peers' targets. Their speed then falls without shortening that
// queue. A window therefore allows at least a quarter of the peers' mean throughput.
type Bytes struct {
	size, most int64
	speed      float64 // bytes per second
	latency    latency

	peers     int
	peerBytes int64   // of all peers, committed during the last sample's flight
	peak      float64 // the highest rate of a sample, which this member's upload must have carried

	// admitted and committed count this member's bytes. all counts the committed bytes of all members.
	admitted, committed, all int64
	sample                   sample
	// Since the last sample, a write has waited for any reason (held), for room in this window (full), or for a burst (paced).
	held, full, paced bool

	// burst is the number of bytes that have been admitted since burstAt (see Wait).
	burst   int64
	burstAt time.Duration
}

// sample is the write that is being timed, with the counters at its admission.
type sample struct {
	bytes                    int64 // 0 if there is no sample
	began                    time.Duration
	admitted, committed, all int64
}

const (
	bytesMin = 128 << 10
	// assumedSpeed holds while no write waits. A low rate then only shows that the clients send little.
	assumedSpeed = 48 << 20
	// peerRatio limits how much smaller a window is than the peers' mean. With a ratio near 1, the windows couldn't shrink
	// together.
	peerRatio = 4
)

// NewBytes returns a window that never exceeds the given size.
func NewBytes(most int64) Bytes {
	w := Bytes{most: most, speed: assumedSpeed}
	w.resize()
	return w
}

// SetPeers records the number of other members that can admit writes.
func (w *Bytes) SetPeers(peers int) { w.peers = peers }

// Size returns the bytes in flight below which the member admits another write.
func (w *Bytes) Size() int64 { return w.size }

// Base returns the latency of a commit that meets no queue.
func (w *Bytes) Base() time.Duration { return w.latency.base }

// Admitted records a write, which becomes the sample unless a sample is in flight.
func (w *Bytes) Admitted(now time.Duration, bytes int64) {
	w.admitted += bytes
	w.burst += bytes
	if w.sample.bytes == 0 {
		w.sample = sample{bytes: bytes, began: now, admitted: w.admitted, committed: w.committed, all: w.all}
		w.latency.suspended = 0
	}
}

// Held records that a write has had to wait, for either window.
func (w *Bytes) Held() { w.held = true }

// Written records the duration and size of a WAL write.
func (w *Bytes) Written(took time.Duration, bytes int64) { w.latency.written(took, bytes) }

// Suspended records that the member's process hasn't run for the given time.
func (w *Bytes) Suspended(d time.Duration) { w.latency.suspended += d }

// Lost records that bytes have left the window without a commit. The sample may be among those bytes.
func (w *Bytes) Lost(bytes int64) {
	w.committed += bytes
	w.sample = sample{}
}

// Committed records the commit of some bytes of this member, among the bytes of all members.
func (w *Bytes) Committed(now time.Duration, own, all int64) {
	w.committed += own
	w.all += all
	s := w.sample
	if s.bytes == 0 || w.committed < s.admitted {
		return
	}
	took := max(now-s.began, time.Microsecond)
	if !w.held {
		w.latency.unsaturatedAt = now
	}
	ownBytes := w.committed - s.committed
	w.latency.ownQueue = ownBytes - s.bytes
	w.latency.measure(now, took, max(w.all-s.all, s.bytes), s.bytes)
	w.peerBytes = w.all - s.all - ownBytes
	rate := float64(ownBytes) / took.Seconds()
	w.peak = max(w.peak, rate)
	if took > forDisksMax { // no peer aims at such a queue, so the upload may have become slow
		w.peak = rate
	}
	switch {
	case !w.held:
		w.speed = max(w.speed, rate, assumedSpeed)
	case w.isLate(took):
		w.speed = max(w.speed/4, rate)
	default:
		w.speed = max(w.speed, rate)
	}
	w.held = false
	w.full = false
	w.paced = false
	w.sample = sample{}
	w.resize()
}

// isLate reports whether a sample must shrink the window. Unless the window was the limit, the rate understates the speed.
// A queue beyond any member's target counts anyway, because a window can be larger than its clients' whole backlog.
func (w *Bytes) isLate(took time.Duration) bool {
	limited := w.full || w.paced && w.latency.suspended == 0 // after a pause of the process, even writes that fit are paced
	return took > w.latency.target() && (limited || took > forDisksMax)
}

// resize trusts only a demonstrated speed for the disks' time, because a slow link would need many seconds for the excess.
func (w *Bytes) resize() {
	l := &w.latency
	size := w.speed*l.usual().Seconds() + min(w.speed, 3*l.rate)*l.forDisks().Seconds()
	w.size = min(max(bytesMin+int64(size), w.least()), w.most)
}

// least returns the size that keeps this member's share. If the queue is on this member's own upload, more bytes only
// lengthen that queue, so the share stays below the upload's demonstrated speed.
func (w *Bytes) least() int64 {
	share := w.peerBytes / int64(peerRatio*max(w.peers, 1))
	return min(share, int64(w.peak/2*w.latency.last.Seconds()))
}

// Wait reports whether the member must wait before it admits more, and for how long if no commit is needed.
//
// A whole window that travels as one batch would use the link, the disks and the apply actor in turn, rather than
// together. Writes are therefore admitted in eighths of the window, a quarter faster than a window is committed.
func (w *Bytes) Wait(now time.Duration, inFlight int64) (wait bool, pause time.Duration) {
	if inFlight >= w.size {
		w.full = true
		return true, 0
	}
	if inFlight > 0 && w.burst < max(w.size/8, bytesMin) {
		return false, 0
	}
	spacing := times(min(w.latency.last, w.latency.target()), 0.8*float64(w.burst)/float64(w.size))
	spacing = min(spacing, w.latency.last) // a write may be larger than the window
	pause = w.burstAt + spacing - now
	if inFlight > 0 && pause >= time.Microsecond {
		w.paced = true
		return true, pause
	}
	w.BeginBurst(now)
	return false, 0
}

// BeginBurst ends a pause.
func (w *Bytes) BeginBurst(now time.Duration) {
	w.burst = 0
	w.burstAt = now
}
