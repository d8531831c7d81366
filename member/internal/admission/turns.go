package admission

import (
	"container/heap"
	"time"
)

// Submit admits a new write, or queues the write in its client's flow. If client is nil, the write shares a flow with the
// member's own commands.
func (c *Controller) Submit(client *Flow, w *Write) {
	if c.cfg.Disabled {
		c.decide(w, nil)
		return
	}
	f := c.flowOf(client, w.Request.Command())
	w.flow = f
	c.estimateNow(f, w)
	cost := f.costOf(w)
	lane := c.laneFor(f, cost)
	hasTurn := lane == &c.modest || lane != nil && len(c.ready) == 0
	switch {
	case w.estimated && len(f.waiting) == 0 && hasTurn:
		c.admit(w, lane, cost)
	case c.count == 0 && c.main.cost.get() == 0 && !c.lag.paused:
		// An empty main lane admits any cost, so an estimate would only delay this command.
		c.admit(w, &c.main, c.costMax()/2)
		c.bytesWindow.BeginBurst(c.cfg.Clock())
	default:
		c.queue(f, w)
	}
}

// queue appends a write to the waiting writes of its flow.
func (c *Controller) queue(f *Flow, w *Write) {
	f.waiting = append(f.waiting, w)
	f.bytes += w.Bytes
	c.bytes += w.Bytes
	c.count++
	if !f.listed {
		f.listed = true
		c.flows = append(c.flows, f)
	}
	if len(f.waiting) == 1 {
		f.start = c.virtual
		f.servedAt = c.now
		c.schedule(f)
	}
}

// schedule restores invariant 2 after a flow's first write has changed.
func (c *Controller) schedule(f *Flow) {
	if f.heapAt != 0 {
		heap.Remove(&c.ready, f.heapAt-1)
	}
	switch {
	case len(f.waiting) == 0:
	case f.waiting[0].estimated:
		f.finish = f.start + f.costOf(f.waiting[0])
		heap.Push(&c.ready, f)
	case !f.asking:
		f.asking = true
		c.unestimated = append(c.unestimated, f)
	}
}

// TakeTurns admits waiting writes while their lanes have room. If the result is positive, the caller must start a
// timer, and call [Controller.PauseEnded] after that time.
func (c *Controller) TakeTurns() (pause time.Duration) {
	if c.held {
		c.observeApply()
	}
	for len(c.ready) > 0 {
		f := c.ready[0]
		lane := c.laneFor(f, f.finish-f.start)
		if lane == nil && c.main.cost.get() == 0 && c.overdue(f) && c.now-c.movedAt >= c.cfg.ElectionTicks {
			lane = &c.main // no lagging peer stops a client completely
		}
		if lane == nil {
			c.bytesWindow.Held()
			pause = c.beginPause()
			break
		}
		c.virtual = max(c.virtual, f.finish)
		c.admitFirst(f, lane, f.finish)
	}
	if held := len(c.ready) > 0 && c.main.cost.get() >= c.costMax(); held != c.held {
		c.held = held
		c.observeApply()
	}
	return pause
}

// admitFirst admits the first write of a ready flow. The flow's next write starts at the given virtual time.
func (c *Controller) admitFirst(f *Flow, lane *lane, next time.Duration) {
	w := c.takeFirst(f)
	if err := w.Request.Canceled(); err != nil {
		c.decide(w, err)
	} else {
		c.admit(w, lane, f.finish-f.start)
		f.start = next
		f.servedAt = c.now
	}
	c.schedule(f)
}

// admitModest admits a flow's waiting writes while they fit into the modest lane, even if other flows are ahead.
func (c *Controller) admitModest(f *Flow) {
	for f.heapAt != 0 && c.laneFor(f, f.finish-f.start) == &c.modest {
		c.admitFirst(f, &c.modest, f.start)
	}
}

// overdue reports whether a flow has had no turn for an election timeout.
func (c *Controller) overdue(f *Flow) bool { return c.now-f.servedAt >= c.cfg.ElectionTicks }

// takeFirst removes a flow's oldest waiting write.
func (c *Controller) takeFirst(f *Flow) *Write {
	w := f.waiting[0]
	f.waiting[0] = nil // for the garbage collector
	f.waiting = f.waiting[1:]
	if len(f.waiting) == 0 {
		f.waiting = nil
	}
	c.uncount(f, w)
	return w
}

func (c *Controller) uncount(f *Flow, w *Write) {
	f.bytes -= w.Bytes
	c.bytes -= w.Bytes
	c.count--
}
