package replica

import "time"

// The cost of a command on a key range depends on the number of keys, which only the apply actor can count. Such a write
// waits in its flow until an estimateEvent has made the round trip, unless the write repeats its flow's last such write.

// estimateEvent (core → apply → core) asks for the costs of the first writes of some flows. The apply actor only reads
// the bodies, and the core may fail a request in the meantime.
type estimateEvent struct {
	Flows    []flowEstimate
	Answered bool
}

type flowEstimate struct {
	flow     *Flow
	requests []*Request
	costs    []time.Duration // of a prefix of requests
}

func (e estimateEvent) actor() ActorID {
	if e.Answered {
		return ToCore
	}
	return ToApply
}

// One event covers at most estimatesMax writes of a flow, and ends the flow once their cost reaches estimatesCostMax.
// Later writes are estimated nearer to their turn.
const (
	estimatesMax     = 256
	estimatesCostMax = 100 * time.Millisecond
)

// lastEstimate is the estimate of a flow's last applied write whose cost depended on the stored data. A client that
// repeats such a write needs no estimateEvent, which would wait for the apply actor's backlog and could miss a commit.
type lastEstimate struct {
	shape uint64
	cost  time.Duration
	at    uint64 // tick
}

// confirm records an applied write. Only the apply actor's estimates count, so an estimate expires however often it is reused.
func (l *lastEstimate) confirm(t *turn, now uint64) {
	if !t.fixed && t.estimated && !t.reused && t.cost > 0 {
		*l = lastEstimate{shape: t.shape, cost: max(t.estimate, t.cost), at: now}
	}
}

// estimateNow estimates a new write, unless that needs the apply actor.
func (c *Core) estimateNow(f *Flow, r *Request) {
	t, e := &r.turn, &c.turns.estimator
	t.estimate, t.fixed = e.Estimate(r.Body, nil)
	t.estimated = t.fixed
	if t.fixed {
		return
	}
	t.shape = e.Shape()
	if t.shape == f.last.shape && c.now-f.last.at < uint64(c.cfg.ElectionTicks) {
		t.estimate = max(t.estimate, f.last.cost)
		t.estimated = true
		t.reused = true
	}
}

// askForEstimates sends an estimateEvent, unless an earlier event is in flight.
func (t *turns) askForEstimates(out *Output) {
	if t.estimating || len(t.unestimated) == 0 {
		return
	}
	var ev estimateEvent
	for _, f := range t.unestimated {
		asked := flowEstimate{flow: f}
		for _, r := range f.waiting[:min(len(f.waiting), estimatesMax)] {
			if !r.turn.estimated {
				asked.requests = append(asked.requests, r)
			}
		}
		ev.Flows = append(ev.Flows, asked)
	}
	t.estimating, t.unestimated = true, nil
	out.Events = append(out.Events, ev)
}

func (a *Apply) estimate(ev estimateEvent, out *Output) {
	for i := range ev.Flows {
		asked, total := &ev.Flows[i], time.Duration(0)
		for _, r := range asked.requests {
			cost, _ := a.estimator.Estimate(r.Body, a.state)
			if asked.costs, total = append(asked.costs, cost), total+cost; total >= estimatesCostMax {
				break
			}
		}
	}
	ev.Answered = true
	out.Events = append(out.Events, ev)
}

// noteEstimates lets the flows of an answered event take turns again.
func (c *Core) noteEstimates(ev estimateEvent) {
	t := &c.turns
	t.estimating = false
	for _, asked := range ev.Flows {
		for i, cost := range asked.costs {
			turn := &asked.requests[i].turn
			turn.estimate, turn.estimated = cost, true
		}
		asked.flow.asking = false
		t.schedule(asked.flow)
		c.admitModest(asked.flow)
	}
}
