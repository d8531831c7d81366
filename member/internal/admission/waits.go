package admission

import (
	"cmp"
	"errors"
	"slices"
	"time"
)

// This file puts an end to every wait.

// Errors of a [Decision], besides those of Request.Canceled and FailAll.
var (
	ErrLate = errors.New("admission: the write can't complete before its deadline")
	ErrShed = errors.New("admission: the waiting writes take too much memory")
)

// Tick fails the waiting writes that can't succeed any more, and keeps lost writes from blocking the lanes. It also
// moves overdue flows to the front: beside many busy flows, a long command's turn would come after its deadline.
//
// passed exceeds 1 after a stall. unsent is the number of admitted writes that have been neither proposed nor forwarded.
func (c *Controller) Tick(passed uint64, unsent int) {
	c.bytesWindow.Suspended(time.Duration(passed-1) * c.cfg.TickLength)
	if unsent == 0 && c.blockedByLostWrites() {
		c.forgetInFlight()
	}
	// A write that is admitted just before its deadline times out anyway. If its whole flow did that, the flow would
	// make no progress.
	margin := min(2*c.latency, c.cfg.RequestTimeoutTicks/4)
	for _, f := range c.flows {
		c.dropEnded(f, margin)
		c.admitModest(f)
		if f.heapAt != 0 && f.finish > c.virtual && c.overdue(f) {
			f.start -= f.finish - c.virtual
			c.schedule(f)
		}
	}
	c.flows = slices.DeleteFunc(c.flows, func(f *Flow) bool {
		f.listed = len(f.waiting) > 0
		return !f.listed
	})
}

// blockedByLostWrites reports whether writes wait behind a main lane that hasn't moved for half an election timeout,
// although neither an election, the apply actor nor a sync explains the delay.
func (c *Controller) blockedByLostWrites() bool {
	patience := max(c.cfg.ElectionTicks/2, 1)
	unapplied := c.lag.unapplied
	upToDate := len(unapplied) == 0 || c.now-unapplied[0].tick <= patience/4
	blocked := c.count > 0 && c.main.cost.get() > 0 && c.now-c.movedAt >= patience
	inLog := c.main.bytes.get() > 0 && c.commits.ownAppended() // the writes wait for a slow sync
	return blocked && c.leader != 0 && upToDate && !inLog
}

// dropEnded fails the writes at the front of a flow that are canceled, or within margin ticks of their deadline. A
// canceled write behind a live write is dropped when it reaches the front.
func (c *Controller) dropEnded(f *Flow, margin uint64) {
	for len(f.waiting) > 0 {
		w := f.waiting[0]
		err := w.Request.Canceled()
		if err == nil && w.Deadline <= c.now+margin {
			err = ErrLate
		}
		if err == nil {
			return
		}
		c.takeFirst(f)
		c.decide(w, err)
		c.schedule(f)
	}
}

// Shed refuses the newest writes of the largest flows, until the waiting writes have at most limit bytes. A flow keeps
// at least an equal share of the limit.
func (c *Controller) Shed(limit int) {
	if c.bytes <= limit {
		return
	}
	slices.SortStableFunc(c.flows, func(a, b *Flow) int { return cmp.Compare(b.bytes, a.bytes) })
	for _, f := range c.flows {
		room := max(f.bytes-(c.bytes-limit), limit/len(c.flows))
		c.fail(f, func(w *Write) error {
			if room <= 0 {
				return ErrShed
			}
			room -= w.Bytes
			return nil
		})
	}
}

// FailAll fails every waiting write with err.
func (c *Controller) FailAll(err error) {
	for _, f := range c.flows {
		c.fail(f, func(*Write) error { return err })
	}
}

// fail removes and fails each waiting write of a flow for which reason returns an error.
func (c *Controller) fail(f *Flow, reason func(*Write) error) {
	before := len(f.waiting)
	f.waiting = slices.DeleteFunc(f.waiting, func(w *Write) bool {
		err := reason(w)
		if err != nil {
			c.uncount(f, w)
			c.decide(w, err)
		}
		return err != nil
	})
	if len(f.waiting) < before {
		c.schedule(f)
	}
}
