package admission

import "time"

// The cost of a command on a key range depends on the number of keys, which only the apply actor can count. Such a write
// waits in its flow until Estimates have made the round trip, unless the write repeats its flow's last such write.

// Estimates asks for the costs of the first writes of some flows. The apply actor only reads the commands, so the
// Controller may fail a write in the meantime.
type Estimates []flowEstimate

type flowEstimate struct {
	flow   *Flow
	writes []*Write
	costs  []time.Duration // of a prefix of writes
}

// One round trip covers at most estimatesMax writes of a flow, and ends the flow once their cost reaches estimatesCostMax.
// Later writes are estimated nearer to their turn.
const (
	estimatesMax     = 256
	estimatesCostMax = 100 * time.Millisecond
)

// lastEstimate is the estimate of a flow's last applied write whose cost depended on the stored data. A client that
// repeats such a write needs no round trip, which would wait for the apply actor's backlog and could miss a commit.
type lastEstimate struct {
	shape uint64
	cost  time.Duration
	at    uint64 // tick
}

// confirm records an applied write. Only the apply actor's estimates count, so an estimate expires however often it is reused.
func (l *lastEstimate) confirm(w *Write, now uint64) {
	if !w.fixed && w.estimated && !w.reused && w.Cost > 0 {
		*l = lastEstimate{shape: w.shape, cost: max(w.estimate, w.Cost), at: now}
	}
}

// estimateNow estimates a new write, unless that needs the apply actor.
func (c *Controller) estimateNow(f *Flow, w *Write) {
	w.estimate, w.fixed = c.estimator.Estimate(w.Request.Command(), nil)
	w.estimated = w.fixed
	if w.fixed {
		return
	}
	w.shape = c.estimator.Shape()
	if w.shape == f.last.shape && c.now-f.last.at < c.cfg.ElectionTicks {
		w.estimate = max(w.estimate, f.last.cost)
		w.estimated = true
		w.reused = true
	}
}

// AskForEstimates returns the Estimates that the apply actor must compute. It returns nil if no write needs an estimate,
// or if earlier Estimates are in flight.
func (c *Controller) AskForEstimates() Estimates {
	if c.estimating || len(c.unestimated) == 0 {
		return nil
	}
	var list Estimates
	for _, f := range c.unestimated {
		asked := flowEstimate{flow: f}
		for _, w := range f.waiting[:min(len(f.waiting), estimatesMax)] {
			if !w.estimated {
				asked.writes = append(asked.writes, w)
			}
		}
		list = append(list, asked)
	}
	c.estimating = true
	c.unestimated = nil
	return list
}

// Compute fills in the costs. It touches no state of the Controller, so it may run on the apply actor's goroutine.
func (list Estimates) Compute(costOf func(command []byte) time.Duration) {
	for i := range list {
		asked := &list[i]
		var total time.Duration
		for _, w := range asked.writes {
			cost := costOf(w.Request.Command())
			asked.costs = append(asked.costs, cost)
			total += cost
			if total >= estimatesCostMax {
				break
			}
		}
	}
}

// Estimated takes back computed Estimates, and lets their flows take turns again.
func (c *Controller) Estimated(list Estimates) {
	c.estimating = false
	for _, asked := range list {
		for i, cost := range asked.costs {
			asked.writes[i].estimate = cost
			asked.writes[i].estimated = true
		}
		asked.flow.asking = false
		c.schedule(asked.flow)
		c.admitModest(asked.flow)
	}
}

// costOf returns the estimated cost of one of the flow's writes. An estimate that depends on the data is corrected by
// the error of the flow's recent estimates: for example, a comparison of a range may end at the first key.
func (f *Flow) costOf(w *Write) time.Duration {
	const overestimateMax = 64
	if w.fixed || f.estimated == 0 {
		return w.estimate
	}
	corrected := time.Duration(float64(w.estimate) * float64(f.actual) / float64(f.estimated))
	return min(max(corrected, w.estimate/overestimateMax), w.estimate+f.actual)
}

// learn compares an applied write's cost with its estimate.
func (f *Flow) learn(w *Write) {
	if !w.fixed && w.estimated && w.Cost > 0 {
		f.estimated = f.estimated*3/4 + w.estimate
		f.actual = f.actual*3/4 + w.Cost
	}
}
