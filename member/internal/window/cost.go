package window

import "time"

// Cost limits the cost, or nominal time, of a member's writes between admission and apply.
//
// The window holds a short queue at the measured speed of the apply actor. If the apply actor is idle while the window
// holds writes back, the writes in flight are waiting for a round trip or a sync. The window then opens at the speed of
// the apply actor, and keeps that slack. The slack shrinks all the time, so that a backlog can't last.
type Cost struct {
	now            time.Duration
	applying, held bool
	// busy is the apply actor's time since its last report.
	busy time.Duration
	// recent has decaying sums over the last reports.
	recent struct{ busy, all, own time.Duration }

	slack time.Duration // a cost
	// gap is the time for which the window has held writes since the apply actor became idle. longestGap decays.
	gap, longestGap time.Duration
	// The rest are decaying maximums of a command's cost. repeated counts a command only up to the length of an earlier
	// command, so a single large delete doesn't enlarge the window.
	longest, repeated, ownLongest time.Duration
}

// Report describes the commands that the apply actor has applied since its last report. All fields are costs.
type Report struct {
	All, Own            time.Duration
	Longest, OwnLongest time.Duration
}

const (
	// costMin is about 200 small puts. A smaller batch would be dominated by its overhead.
	costMin = time.Millisecond
	// memory is the work or time after which a report has lost half of its weight.
	memory = 200 * time.Millisecond
	// slackDecay is the part of its time that the apply actor may idle, to keep the backlog short.
	slackDecay = 1.0 / 32
	// slackMax keeps the backlog well below the timeout of a request.
	slackMax = 2 * time.Second
)

// speed returns the cost that the apply actor completes for this member per unit of time. A member may always use a
// third of the apply actor. The speed is at most 1, because large puts are applied much faster than their cost says.
func (w *Cost) speed() float64 {
	own := max(w.recent.own, w.recent.all/3)
	return min(ratio(own+costMin, w.recent.busy+2*costMin), 1)
}

// Observe accounts for the time since the last call, and records the state from now on: whether the apply actor has
// entries, and whether this window holds writes back.
func (w *Cost) Observe(now time.Duration, applying, held bool) {
	elapsed := now - w.now
	if w.applying {
		w.busy += elapsed
	} else {
		w.repeated = max(w.repeated-times(elapsed, w.speed()), 0)
		w.longest = max(w.longest-times(elapsed, w.speed()/2), 0)
		if w.held {
			w.gap += elapsed
		}
	}
	w.slack = max(w.slack-times(elapsed, slackDecay*w.speed()), 0)
	w.longestGap = max(w.longestGap-elapsed/16, 0)
	w.now = now
	w.applying = applying
	w.held = held
}

// EndGap is called when the apply actor receives entries. roundTrip is the usual latency of a commit.
func (w *Cost) EndGap(roundTrip time.Duration) {
	w.slack = w.currentSlack(roundTrip)
	w.longestGap = max(w.longestGap, w.gap)
	w.gap = 0
}

// currentSlack includes the gap in progress, as far as earlier gaps and the usual latency make such a gap likely to
// recur. A single stall therefore leaves no backlog.
func (w *Cost) currentSlack(roundTrip time.Duration) time.Duration {
	expected := min(w.gap, w.longestGap+2*roundTrip)
	return min(w.slack+times(expected, w.speed()), times(slackMax, w.speed()))
}

// ForgetGap is called when the leader changes. The elections of a rolling restart say nothing about later commits.
func (w *Cost) ForgetGap() { w.gap = 0 }

// Paused records that the member has waited for a peer's backlog, to which the slack has contributed.
func (w *Cost) Paused(d time.Duration) { w.slack = max(w.slack-times(d, w.speed()), 0) }

// Applied records a report of the apply actor.
func (w *Cost) Applied(r Report) {
	kept := ratio(memory, memory+max(r.All, w.busy))
	w.recent.busy = times(w.recent.busy, kept) + w.busy
	w.recent.all = times(w.recent.all, kept) + r.All
	w.recent.own = times(w.recent.own, kept) + r.Own
	w.busy = 0
	w.repeated = max(w.repeated-r.All/2, min(r.Longest, w.longest))
	w.longest = max(w.longest-r.All/8, r.Longest)
	w.ownLongest = max(w.ownLongest-r.All/8, r.OwnLongest)
}

// Size returns the cost in flight below which the member admits another write.
func (w *Cost) Size(roundTrip time.Duration) time.Duration {
	return max(times(queue, w.speed())+w.currentSlack(roundTrip)+w.beside(), costMin)
}

// beside returns the room for the writes that arrive during another member's long command. A write can wait for two such
// commands: the running command, and the next command in the write's batch. Members with equally long commands get no room.
func (w *Cost) beside() time.Duration {
	return min(max(w.repeated-w.ownLongest, 0)*3/2, times(slackMax, w.speed()))
}

// Surplus returns the apply time of the work that the window holds beyond a short queue.
func (w *Cost) Surplus() time.Duration {
	return times(w.slack+w.beside(), ratio(w.recent.busy, w.recent.all))
}

// MostlyOwn reports whether this member's clients have caused most of the apply actor's recent work.
func (w *Cost) MostlyOwn() bool { return w.recent.own > w.recent.all/2 }
