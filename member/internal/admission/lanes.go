package admission

import "time"

// lane holds a write's cost until the write is applied, and its bytes until the write is committed.
type lane struct {
	cost  outstanding[time.Duration]
	bytes outstanding[int64]
}

// modestCost is the most that a flow may have in flight in the modest lane: about fifty small puts, or 30 KiB.
const modestCost = 250 * time.Microsecond

// laneFor returns the lane that has room for a flow's next write, or nil. A lane's last write may exceed its limits.
func (c *Controller) laneFor(f *Flow, cost time.Duration) *lane {
	costMax := c.costMax()
	if f.inFlight.get()+cost <= modestCost && c.modest.cost.get() < costMax && c.modest.bytes.get() < c.bytesWindow.Size() {
		return &c.modest
	}
	if c.main.cost.get() >= costMax || c.lag.paused {
		return nil
	}
	if wait, _ := c.bytesWindow.Wait(c.cfg.Clock(), c.main.bytes.get()); wait {
		return nil
	}
	return &c.main
}

// costMax returns the cost below which a lane admits another write.
func (c *Controller) costMax() time.Duration { return c.costWindow.Size(c.bytesWindow.Base()) }

// observeApply must be called when applying or held changes.
func (c *Controller) observeApply() { c.costWindow.Observe(c.cfg.Clock(), c.applying, c.held) }

func (c *Controller) admit(w *Write, lane *lane, cost time.Duration) {
	bytes := int64(w.Bytes)
	c.bytesWindow.Admitted(c.cfg.Clock(), bytes)
	w.lane = lane
	w.laneMark = lane.cost.add(cost)
	w.byteMark = lane.bytes.add(bytes)
	w.flowMark = w.flow.inFlight.add(cost)
	w.admittedAt = c.now
	if lane == &c.main {
		c.movedAt = c.now
	}
	c.decide(w, nil)
}

// beginPause returns the time until the main lane's next burst, if the lane waits for nothing else and no timer runs yet.
// Otherwise it returns 0.
func (c *Controller) beginPause() time.Duration {
	if c.pacing || c.main.cost.get() >= c.costMax() {
		return 0
	}
	_, pause := c.bytesWindow.Wait(c.cfg.Clock(), c.main.bytes.get())
	c.pacing = pause > 0
	return pause
}

// PauseEnded reports that the pause that [Controller.TakeTurns] returned has elapsed.
func (c *Controller) PauseEnded() {
	c.pacing = false
	c.bytesWindow.BeginBurst(c.cfg.Clock())
}

// Completed releases the cost of a write that has been applied or has failed. It ignores a write that is in no lane.
func (c *Controller) Completed(w *Write) {
	if w.lane == nil {
		return
	}
	f := w.flow
	w.lane.cost.release(w.laneMark)
	if lost := w.lane.bytes.release(w.byteMark); lost > 0 {
		c.bytesWindow.Lost(lost)
	}
	f.inFlight.release(w.flowMark)
	f.learn(w)
	f.last.confirm(w, c.now)
	if w.lane == &c.main {
		c.latency = c.now - w.admittedAt
		c.movedAt = c.now
	}
}

// forgetInFlight empties the lanes, because their writes may have been lost. Such writes complete only at their deadline.
func (c *Controller) forgetInFlight() {
	for _, l := range []*lane{&c.main, &c.modest} {
		l.cost.release(l.cost.admitted)
		c.bytesWindow.Lost(l.bytes.release(l.bytes.admitted))
	}
}

// outstanding is the cost or size of writes that are in flight. Writes complete in the order of their admission
// unless they are lost, so each completion also releases all earlier writes, as in TCP.
type outstanding[T time.Duration | int64] struct{ admitted, completed T }

func (o *outstanding[T]) get() T { return o.admitted - o.completed }

// add admits a write, and returns the mark to pass to release.
func (o *outstanding[T]) add(amount T) (mark T) {
	o.admitted += amount
	return o.admitted
}

// release returns the amount that was still outstanding up to the mark.
func (o *outstanding[T]) release(mark T) (released T) {
	released = max(mark-o.completed, 0)
	o.completed += released
	return released
}
