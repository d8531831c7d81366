package window

import "time"

const (
	// The smallest window holds about 200 small puts. Smaller batches would be dominated by their overhead.
	minCost  = time.Millisecond
	minBytes = 128 << 10
	// speedMax limits the harm when long commands follow large puts, which are applied much faster than their cost says.
	speedMax = 4
	// queue is the backlog that a full window adds.
	queue = 20 * time.Millisecond
	// targetMax keeps a full window well below the timeout of a request.
	targetMax = 2 * time.Second
)

// Amount is the work of some writes.
type Amount struct {
	Cost  time.Duration
	Bytes int64
}

// Plus returns the sum of two amounts.
func (a Amount) Plus(b Amount) Amount { return Amount{a.Cost + b.Cost, a.Bytes + b.Bytes} }

// Window measures a member's writes. One write at a time, the sample, is timed from its admission to its completion.
type Window struct {
	clock   func() int64 // microseconds
	members int

	size    Amount
	target  time.Duration
	latency latency
	// longest is the apply time of the longest recent command, as of atReport.
	longest time.Duration

	tickets uint64 // the number of admitted writes
	sample  sample
	// total counts since the start. atSample and atReport are its values at the end of the last sample, and at the last
	// call of Applied. recent is a decaying sum over the last few samples.
	total, atSample, atReport, recent counters
	applying                          bool

	// burst is the work that has been spent since burstAt (see Pause).
	burst   Amount
	burstAt time.Duration
}

// counters describe the applied commands of all members.
type counters struct {
	elapsed, busy   time.Duration // busy is the time for which the apply actor had entries
	cost, own       time.Duration // own and ownBytes count this member's writes
	bytes, ownBytes int64
	received        int64 // bytes of entries and forwarded writes from peers, applied or not
	written         int64 // bytes whose WAL write has begun
}

// plus returns c + factor × d.
func (c counters) plus(d counters, factor float64) counters {
	c.elapsed += times(d.elapsed, factor)
	c.busy += times(d.busy, factor)
	c.cost += times(d.cost, factor)
	c.own += times(d.own, factor)
	c.bytes += int64(float64(d.bytes) * factor)
	c.ownBytes += int64(float64(d.ownBytes) * factor)
	return c
}

func (c counters) since(d counters) counters {
	c.elapsed -= d.elapsed
	c.busy -= d.busy
	c.cost -= d.cost
	c.own -= d.own
	c.bytes -= d.bytes
	c.ownBytes -= d.ownBytes
	c.written -= d.written
	c.received -= d.received
	return c
}

// moved returns the bytes that may have occupied the links and disks.
func (c counters) moved() int64 { return max(c.bytes, c.received) }

// rate returns the applied bytes per second.
func (c counters) rate() float64 { return float64(c.bytes) / max(c.elapsed, 1).Seconds() }

func times(d time.Duration, factor float64) time.Duration { return time.Duration(float64(d) * factor) }

func ratio(a, b time.Duration) float64 { return float64(a) / float64(max(b, 1)) }

type sample struct {
	ticket uint64 // 0 if there is no sample
	began  counters
	// bytes is the size of the write. ahead is the size of this member's earlier writes in flight.
	bytes, ahead int64
	gap          time.Duration // the longest time for which the apply actor has had no entries
	after        time.Duration // the time since the end of the previous sample
	probe, over  bool
}

// New returns the window of a sole member. The clock counts microseconds.
func New(clock func() int64) *Window {
	w := &Window{clock: clock, members: 1}
	w.resize(0)
	return w
}

// SetMembers sets the number of members that may admit writes.
func (w *Window) SetMembers(n int) { w.members = max(n, 1) }

// Size returns the work below which the member admits another write.
func (w *Window) Size() Amount { return w.size }

// Target returns the expected latency of a write behind a full window.
func (w *Window) Target() time.Duration { return w.target }

// Longest returns the apply time of the longest recent command.
func (w *Window) Longest() time.Duration { return w.longest }

// Latency returns the latency of the last sample.
func (w *Window) Latency() time.Duration { return w.latency.last }

// advance reads the clock.
func (w *Window) advance() (now time.Duration) {
	now = time.Duration(w.clock()) * time.Microsecond
	if w.applying {
		w.total.busy += now - w.total.elapsed
	} else {
		w.longest = max(w.longest-(now-w.total.elapsed)/2, 0)
		w.sample.gap = max(w.sample.gap, now-w.atReport.elapsed)
	}
	w.total.elapsed = now
	return now
}

// Applying records that the apply actor has received entries.
func (w *Window) Applying() {
	if !w.applying {
		w.advance()
		w.applying = true
	}
}

// Received records entries or forwarded writes from a peer. The news of a commit may have waited behind their bytes.
func (w *Window) Received(bytes int) { w.total.received += int64(bytes) }

// Writing records the start of a WAL write. A write waits for all bytes of its batch, also for those behind it.
func (w *Window) Writing(bytes int) { w.total.written += int64(bytes) }

// Written records for how long a WAL write has delayed the commit of its entries.
func (w *Window) Written(took time.Duration, bytes int) { w.latency.written(took, int64(bytes)) }

// Admitted records a write of the given size behind the member's bytes in flight, and returns its ticket.
func (w *Window) Admitted(bytes, inFlight int64) (ticket uint64) {
	w.tickets++
	probe := w.Draining() && inFlight == 0 && !w.sample.probe
	if w.sample.ticket == 0 || probe {
		w.advance()
		w.sample = sample{ticket: w.tickets, began: w.total, bytes: bytes, ahead: inFlight, probe: probe}
		w.sample.after = w.total.elapsed - w.atSample.elapsed
	}
	return w.tickets
}

// Completed records a write's actual cost, which is 0 if the write has failed.
// A write that overtakes the sample shows that the sample is lost.
func (w *Window) Completed(ticket uint64, write Amount) {
	if write.Cost > 0 {
		w.total.own += write.Cost
		w.total.ownBytes += write.Bytes
	}
	switch s := &w.sample; {
	case ticket < s.ticket || s.over:
	case ticket == s.ticket && write.Cost > 0:
		s.over = true
	default:
		w.Forget()
	}
}

// Forget abandons the sample, because its latency would say nothing about later writes.
func (w *Window) Forget() { w.sample = sample{} }

// Report describes the commands that the apply actor has applied since its last report.
type Report struct {
	Index         uint64
	Cost, Longest time.Duration // Longest is the highest cost of one command
	Bytes         int64
	More          bool // the apply actor has further entries
}

// Applied is called after Completed has been called for the report's writes.
func (w *Window) Applied(r Report) {
	w.advance()
	w.applying = r.More
	w.total.cost += r.Cost
	w.total.bytes += r.Bytes
	took := times(w.total.busy-w.atReport.busy, ratio(r.Longest, r.Cost))
	// A long command is forgotten after twice its duration, of other work or of idle time (see advance).
	w.longest = max(w.longest-(w.total.busy-w.atReport.busy)/2, took)
	w.atReport = w.total
	w.latency.probe.applied(r.Index)
	if w.sample.over {
		w.endSample()
	}
	w.Tick()
}

func (w *Window) endSample() {
	w.latency.measure(w.sample, w.total.since(w.sample.began), w.target)
	// A long time without a sample counts no more than one sample.
	period := w.total.since(w.atSample)
	weight := min(ratio(max(w.latency.last, w.target), period.elapsed), 1)
	w.recent = w.recent.plus(w.recent, -0.25).plus(period, weight)
	w.atSample = w.total
	w.Forget()
}

// Tick lets the window grow while a commit stalls, so that the next commit can take all writes that arrive meanwhile.
func (w *Window) Tick() {
	var stalled time.Duration
	w.advance()
	if s := &w.sample; s.ticket != 0 {
		flight := w.total.since(s.began)
		flight.bytes = max(flight.bytes, s.ahead+s.bytes)
		stalled = w.latency.unexplained(flight, s.gap)
	}
	w.resize(stalled)
}

// resize computes the window, given the length of the stall in progress.
func (w *Window) resize(stalled time.Duration) {
	l := &w.latency
	transferTarget := min(l.target(stalled), targetMax)
	// Other clients' writes fit beside a long command. A third long command doesn't fit.
	w.target = min(transferTarget+w.longest*7/4, targetMax)
	w.size.Cost = max(times(w.target, min(w.applyRate(1), speedMax)), minCost)

	transferTarget = min(transferTarget+2*w.waitedForApply(), w.target)
	others := ratio(atRate(w.recent.bytes-w.recent.ownBytes, l.bandwidth()), w.recent.elapsed)
	if l.queued { // no capacity is free, whatever the highest rate suggests
		others = 1 - float64(w.recent.ownBytes)/float64(max(w.recent.bytes, 1))
	}
	w.size.Bytes = max(int64(l.bandwidth()*w.share(1, others)*transferTarget.Seconds()), minBytes)
}

// waitedForApply returns for how long the last sample, or the sample in flight, has waited for nothing but the apply
// actor. Bytes stay in the window during that time, without occupying a link.
func (w *Window) waitedForApply() time.Duration {
	if w.applying {
		return max(w.latency.busy(), w.total.busy-w.atReport.busy)
	}
	return w.latency.busy()
}

// applyRate returns this member's cost per unit of time, if all members together keep the apply actor busy for the
// given part of the time.
func (w *Window) applyRate(utilization float64) float64 {
	// Overhead dominates the time of a few small commands, so the speed then stays near half of the nominal speed.
	speed := ratio(w.recent.cost+minCost, w.recent.busy+2*minCost)
	others := ratio(w.recent.cost-w.recent.own, w.recent.elapsed) / speed
	return speed * w.share(utilization, others)
}

// share returns the part of a resource's time that the other members leave, and at least an equal part.
func (w *Window) share(all, others float64) float64 {
	return max(all-max(others, 0), all/float64(w.members))
}

// Held records that a write has had to wait for room.
func (w *Window) Held() { w.latency.probe.held = true }

// Draining reports whether the member must admit one write at a time, so that a sample meets no queue.
func (w *Window) Draining() bool { return w.latency.probe.draining }
