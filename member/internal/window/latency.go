package window

import "time"

// latency finds the part of a commit's latency that is no queue: round trips, syncs and stalls. Only samples with few
// bytes can raise that part. Otherwise a queue would raise the window, which would in turn lengthen the queue.
type latency struct {
	last time.Duration // of the last sample
	// write is the duration of the last WAL write, and sync is that duration when the base was last measured.
	write, sync time.Duration
	// slowWrite is the longest WAL write since the last sample whose bytes can't explain its duration.
	slowWrite time.Duration
	// suspended is the part of the sample's flight in which the member's process hasn't run.
	suspended time.Duration
	// ownQueue is the size of this member's other writes in the sample's flight.
	ownQueue int64
	// rate is the mean of the last few samples' rates, in bytes per second of all members. A long sample counts no more
	// than a short sample, so stalls hardly lower the mean.
	rate float64
	slow bool // the last sample's rate was at most 1/stallRatio of that mean

	// base is the latency without a queue. Any sample can lower the base. A run of quiet samples raises the base to the
	// lowest sample since the run began. A sample above busyRate ends the run: a saturated machine delays some samples at
	// random, and those samples look quiet.
	base, lowest time.Duration
	quiet        int // the length of that run
	known        bool

	// stall is the weighted length of the longest recent stall, and counts until the time expires.
	stall, expires time.Duration
	// The last stall had the length previous, ended at previousAt, and has a weight from 0 to 1.
	previous, previousAt time.Duration
	weight               float64
	// unsaturatedAt is the end of the last sample during which no write had to wait.
	unsaturatedAt time.Duration
}

const (
	// quietBytes and quietRate limit the other writes in a quiet sample's flight. The smallest windows of all members
	// together stay below quietBytes.
	quietBytes = 10 * bytesMin
	quietRate  = 16 << 20
	quietRun   = 4
	// busyRate is well above quietRate, so that a load near quietRate can complete a run on a disk that stalls.
	busyRate = 2 * quietRate
	// quietRatio is the multiple of the target from which quietBytes doesn't apply. A member that mistakes a peer's queue for
	// the base doubles that queue. The peer must not make the same mistake in turn, so the ratio is well above 2.
	quietRatio = 4
	// A sample has stalled if its rate is at most 1/stallRatio of the mean.
	stallRatio = 4
	// slowWriteRate is below the bandwidth of any disk, in bytes per second.
	slowWriteRate = 4 << 20
	// stallMin keeps the scheduling of a busy machine from counting.
	stallMin = 25 * time.Millisecond
	// stallHold is the number of its weighted lengths for which a stall counts.
	stallHold = 24
	// weightGrowth is the factor by which back-to-back stalls raise their weight, beginning at weightMin.
	weightGrowth = 4
	weightMin    = 1.0 / 128
	// writesMax limits a WAL write, as a multiple of a sync. A disk that syncs for an eighth of its time is nearly saturated.
	writesMax = 8
	// forDisksMax keeps a full window well below the timeout of a request.
	forDisksMax = 1500 * time.Millisecond
)

// measure records a sample. bytes were committed during its flight, and own of those bytes are the sample's own.
func (l *latency) measure(now, took time.Duration, bytes, own int64) {
	rate := float64(bytes) / took.Seconds()
	l.last = took
	l.rate += (rate - l.rate) / 8
	l.measureBase(took, bytes-own)
	if now >= l.expires {
		l.stall = 0
	}
	slow := rate*stallRatio <= l.rate
	if l.isStall(took, slow && !l.slow) { // a rate that stays low is a slower link
		l.stalled(now, took)
	}
	l.slow = slow
	l.slowWrite = 0
}

// isStall reports whether a sample has met a stall, during which a larger window would have collected a larger batch.
func (l *latency) isStall(took time.Duration, rateFell bool) bool {
	long := stallMin + 2*l.base
	if took < long || l.wasSuspended(took) {
		return false
	}
	// Other members' bytes can hide a stall from the rate. The member's own disk is then the evidence.
	return rateFell || l.slowWrite >= max(long, took/3)
}

// wasSuspended reports whether pauses of the process explain much of a sample. A paused process collects no batch, so
// such a sample is no stall. Only a whole run with few bytes raises the base: a CPU quota can pause every sample.
func (l *latency) wasSuspended(took time.Duration) bool { return l.suspended >= max(stallMin, took/3) }

func (l *latency) written(took time.Duration, bytes int64) {
	l.write = took
	if float64(bytes) <= slowWriteRate*took.Seconds() {
		l.slowWrite = max(l.slowWrite, took)
	}
}

// isQuiet reports whether a sample has met no queue. Under load that needs a window that has shrunk in vain:
// the member has few bytes in flight, and the sample is still far too late.
func (l *latency) isQuiet(took time.Duration, others int64) bool {
	if float64(others) > quietRate*took.Seconds() {
		return false
	}
	if others > quietBytes { // during a long round trip, even a moderate load commits many bytes
		return l.ownQueue <= quietBytes && took > quietRatio*l.target() && !l.wasSuspended(took)
	}
	return others <= bytesMin/2 || took > l.usual()*3/2
}

// measureBase records a sample, given the bytes of the other writes in its flight.
func (l *latency) measureBase(took time.Duration, others int64) {
	l.base = min(l.base, took)
	l.lowest = min(l.lowest, took)
	if float64(others) > busyRate*took.Seconds() {
		l.quiet = 0
	}
	if !l.isQuiet(took, others) {
		return
	}
	if l.quiet == 0 {
		l.lowest = took
	}
	l.quiet++
	if l.quiet == quietRun || !l.known && !l.wasSuspended(took) {
		l.base = l.lowest
		l.sync = l.write
		l.quiet = 0
		l.known = true
	}
}

// stalled records a stall. A single stall doesn't enlarge the window.
func (l *latency) stalled(now, took time.Duration) {
	l.weight = l.nextWeight(now, took)
	weighted := times(min(took, l.previous), l.weight)
	l.stall = max(l.stall, weighted)
	l.expires = max(l.expires, now+stallHold*weighted)
	l.previous = took
	l.previousAt = now
}

// nextWeight returns the weight of a stall. A larger window helps only if stalls recur, and otherwise lets a saturating
// client delay every client. The weight therefore grows only while stalls take more than 1/weightGrowth of the time.
func (l *latency) nextWeight(now, took time.Duration) float64 {
	since := l.previousAt
	if now-took >= l.expires {
		since = l.expires // until then, the larger window may have avoided or hidden stalls
	}
	growth := weightGrowth * ratio(took, max(now-since, took))
	switch {
	case l.unsaturatedAt == now: // the window has sufficed
		growth = min(growth, 1)
	case growth > 1 && now-l.unsaturatedAt <= weightGrowth*took:
		return 1 // the window sufficed until the stalls began, and such a load would time out while the weight grows
	}
	return min(max(l.weight, weightMin)*growth, 1)
}

// usual returns the latency of a full window on fast disks. Under group commit, a write also waits for the preceding commit.
func (l *latency) usual() time.Duration { return queue + 2*l.base }

// forDisks returns the time by which disks extend the target. A disk writes nothing while it syncs, so a slow disk needs
// two batches that take much longer than a sync. A write can also wait for two stalls, and a third lets the window grow.
func (l *latency) forDisks() time.Duration {
	batches := l.base + 2*min(l.write, writesMax*min(l.sync, l.base))
	return min(max(batches-l.usual(), 0)+3*l.stall, forDisksMax)
}

// target returns the latency that a full window should have.
func (l *latency) target() time.Duration { return l.usual() + l.forDisks() }
