package window

import "time"

// latency separates the samples' time into work and waiting. The time of the apply actor and of this member's disk is
// measured. The links and the peers' disks can't be observed, but the highest recent rate of bytes bounds the time that
// bytes can explain.
type latency struct {
	last   time.Duration
	queued bool     // the last sample has queued behind bytes
	flight counters // of the last sample
	// own is the transfer time of the last sample's own bytes.
	own time.Duration
	// base is the latency of a write that meets no queue. Any sample can lower the base. Only two successive quiet samples
	// can raise the base, or else a queue would raise the window that causes the queue. quiet is the last such sample.
	base, quiet time.Duration
	// write is the mean duration of the last few WAL writes.
	write time.Duration
	// stall and diskStall are the mean times, of samples and of WAL writes, that neither work nor the usual latency explains.
	stall, diskStall time.Duration
	lastStall        time.Duration // decays slowly
	// current and previous cover the recent samples.
	current, previous extremes
	probe             probeSchedule
}

// extremes summarize some samples.
type extremes struct {
	began     time.Duration
	bandwidth float64       // the highest rate, in bytes per second
	sync      time.Duration // the shortest WAL write, or 0
	congested bool          // a sample has queued behind enough bytes to show the bandwidth
}

const (
	// assumedBandwidth holds until bytes have queued. A disk is taken to write a quarter to half as fast.
	assumedBandwidth = 64 << 20
	// A sample is quiet if it has met fewer than quietBytes, or fewer than trickleBytes at a rate that any link carries.
	quietBytes   = 64 << 10
	trickleBytes = 1 << 20
	trickleRate  = 4 << 20
	// extremesSpan is the least time that extremes cover. A lower bandwidth is noticed within twice that time.
	extremesSpan = time.Second
)

// shorter is min for durations of which zero is unknown.
func shorter(a, b time.Duration) time.Duration {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}

// average adds a value that has lasted for some time to a mean over about a second. A stall thus counts by the square of
// its length, and brief hiccups hardly count.
func average(mean *time.Duration, value, lasted time.Duration) {
	*mean += times(max(value, 0)-*mean, ratio(lasted, lasted+time.Second))
}

func atRate(bytes int64, perSecond float64) time.Duration {
	return times(time.Second, float64(bytes)/perSecond)
}

func (l *latency) peak() float64 {
	return max(l.current.bandwidth, l.previous.bandwidth, trickleRate/4)
}

func (l *latency) congested() bool { return l.current.congested || l.previous.congested }

// bandwidth returns the bytes per second that the cluster replicates. Without congestion, a low rate only shows that
// the clients send little.
func (l *latency) bandwidth() float64 {
	if l.congested() {
		return l.peak()
	}
	return max(l.peak(), assumedBandwidth)
}

func isQuiet(bytes int64, took time.Duration) bool {
	return bytes < quietBytes || bytes < trickleBytes && atRate(bytes, trickleRate) < took
}

// transfer returns the part of a sample's time that bytes can explain.
func (l *latency) transfer(bytes int64, took time.Duration) time.Duration {
	if isQuiet(bytes, took) {
		return atRate(bytes, assumedBandwidth)
	}
	return atRate(bytes, l.peak())
}

// sync returns the usual latency of a sync.
func (l *latency) sync() time.Duration { return min(shorter(l.current.sync, l.previous.sync), l.base) }

func (l *latency) written(took time.Duration, bytes int64) {
	l.current.sync = shorter(l.current.sync, took)
	l.write += (took - l.write) / 4
	rate := min(max(l.bandwidth()*2/3, assumedBandwidth/4), assumedBandwidth/2)
	average(&l.diskStall, took-l.sync()-atRate(bytes, rate), took)
}

// unexplained returns how long a sample has stalled. The factors keep ordinary variation from counting. Steady
// progress is no stall, however slow, so the result is at most the longest gap between applied entries.
func (l *latency) unexplained(flight counters, gap time.Duration) time.Duration {
	work := max(flight.busy, 2*l.transfer(max(flight.moved(), flight.written), flight.elapsed))
	return min(flight.elapsed-work-2*l.base, gap)
}

// measure records a sample, and the work that was completed during its flight.
func (l *latency) measure(s sample, flight counters, target time.Duration) {
	l.age(s.began.elapsed)
	flight.elapsed = max(flight.elapsed, time.Microsecond)
	l.last = flight.elapsed
	others := max(flight.moved()-s.bytes, 0)
	quiet := s.probe || isQuiet(others, l.last)
	l.measureBytes(s, flight, !quiet && flight.busy < l.last*3/4, target)

	l.probe.sampled(ratio(l.last, target))
	l.base = min(l.base, l.last)
	if quiet {
		l.raiseBase(l.last-max(flight.busy, l.transfer(others, l.last)), s.probe || flight.busy < l.last/4)
	} else {
		l.quiet = 0
	}
	// A stall counts only if a similar stall has preceded it.
	stalled := l.unexplained(flight, s.gap)
	average(&l.stall, min(stalled, l.lastStall), l.last)
	l.lastStall = max(stalled, l.lastStall-l.last/32, 0)
}

// age forgets old extremes. It also lets stalls fade under a light load, whose few samples hardly move the means.
func (l *latency) age(now time.Duration) {
	span := now - l.current.began
	if span <= max(extremesSpan, 16*l.base) {
		return
	}
	l.previous = l.current
	l.current = extremes{began: now}
	average(&l.stall, 0, span/8)
	average(&l.diskStall, 0, span/8)
}

// measureBytes updates the bandwidth and the congestion. If behindBytes is set, other bytes may explain the sample.
func (l *latency) measureBytes(s sample, flight counters, behindBytes bool, target time.Duration) {
	// One sample may end just after a batch that had long been in flight, so a rate needs two samples, and
	// includes the time between them while writes wait.
	if s.ahead > 0 && l.probe.doubt > 0 {
		flight.elapsed += min(s.after, target)
	}
	rate := max(min(flight.rate(), l.flight.rate()), float64(s.bytes)/l.last.Seconds())
	l.queued = behindBytes && l.last > queue+2*l.base+stallFactor*l.diskStall
	switch {
	case l.queued && flight.moved() >= trickleBytes/2 && (l.congested() || l.last-flight.busy > queue+2*l.base):
		if !l.congested() {
			l.probe.hasten() // a higher base latency looks the same
		}
		l.current.congested = true
		rate = max(rate, min(flight.rate(), flight.plus(l.flight, 1).rate()))
	case behindBytes && l.probe.held && l.last > target*7/8: // only the window prevents a longer queue
		l.current.congested = l.congested()
	}
	l.current.bandwidth = max(l.current.bandwidth, rate)
	l.own = atRate(s.bytes, l.bandwidth())
	l.flight = flight
}

// busy returns the apply actor's time during the last sample, unless that sample has queued behind bytes.
func (l *latency) busy() time.Duration {
	if l.queued {
		return 0
	}
	return l.flight.busy
}

// raiseBase records for how long a quiet sample has waited. Unless that time is exact, it is a lower bound.
func (l *latency) raiseBase(waited time.Duration, exact bool) {
	confirmed := min(waited, l.quiet)
	if l.congested() && confirmed > 2*l.base+queue/2 { // the latency, not the bandwidth, may have limited the earlier samples
		l.current.bandwidth = max(l.peak(), min(3*l.peak(), assumedBandwidth))
	}
	l.base = max(l.base, confirmed)
	l.quiet = waited
	if exact && waited < l.base*3/2+queue/4 { // otherwise the next sample must confirm the rise
		l.probe = probeSchedule{}
	}
}

const (
	// stallFactor lets the work that is queued outlast several stalls in a row.
	stallFactor = 6
	// A disk writes nothing while it syncs. Two batches may therefore grow until they take as long as batchSyncs syncs
	// and two commits.
	batchSyncs = 14
)

// target returns the latency that a window must cover, given the length of the stall in progress. Under group commit,
// a write also waits for the preceding commit, or for the preceding WAL write.
func (l *latency) target(stalled time.Duration) time.Duration {
	usual := queue + max(2*l.base-l.own, l.base+l.own)
	if waitsForDisk := 3*l.write > l.last-l.base; waitsForDisk {
		usual = max(usual, l.base-l.sync()+min(l.write*5/2, batchSyncs*l.sync()+2*l.base))
	}
	return usual + max(stallFactor*max(l.stall, l.diskStall), stalled)
}
