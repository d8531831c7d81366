package replica

import (
	"time"

	"github.com/holdfast-db/holdfast/member/internal/admission"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
)

// This file connects the core to package admission, which decides when a write may be proposed or forwarded.

// Flow is one client's share of a member's writes. A driver keeps a Flow for each client connection, and passes its
// address in each [Request]. The zero value is ready for use. A Flow belongs to one [Replica], and must not be copied.
type Flow admission.Flow

func admissionConfig(cfg *Config, origin state.RequestID, clock func() time.Duration) admission.Config {
	return admission.Config{
		Disabled:            cfg.DisableAdmission,
		BytesMax:            2 * int64(cfg.UncommittedBytesMax),
		Origin:              origin,
		TickLength:          cfg.tickLength(),
		ElectionTicks:       uint64(cfg.ElectionTicks),
		RequestTimeoutTicks: uint64(cfg.RequestTimeoutTicks),
		Clock:               clock,
	}
}

// waitingRequest implements admission.Request, whose methods [Request] doesn't export.
type waitingRequest Request

func (r *waitingRequest) Command() []byte { return r.Body }
func (r *waitingRequest) Canceled() error { return (*Request)(r).canceled() }

// awaitTurn passes a new write to admission.
func (c *Core) awaitTurn(r *Request) {
	if r.Unawaited { // the write may never complete, and would then keep its place in a lane
		c.enqueue(r)
		return
	}
	r.turn.Request = (*waitingRequest)(r)
	r.turn.Bytes = requestBytes(r)
	r.turn.Deadline = r.deadline
	c.admission.Submit((*admission.Flow)(r.Flow), &r.turn)
	c.takeDecisions()
}

// takeDecisions queues the writes that have been admitted, and responds to the writes that have failed.
func (c *Core) takeDecisions() {
	decisions := c.admission.Decisions()
	for _, d := range decisions {
		r := (*Request)(d.Request.(*waitingRequest))
		switch d.Err {
		case nil:
			c.enqueue(r)
		case admission.ErrLate:
			r.Done(Reply{Err: c.timeout(r)})
		case admission.ErrShed:
			r.Done(Reply{Err: ErrTooManyRequests})
		default:
			r.Done(Reply{Err: d.Err})
		}
	}
	clear(decisions)
}

// enqueue lets a write be proposed or forwarded.
func (c *Core) enqueue(r *Request) {
	if r.Timing != nil {
		r.Timing.Admitted.Store(c.clock.batchMicros())
	}
	c.writes.own = append(c.writes.own, r)
}

// flushAdmission admits the waiting writes for which the last events have made space.
func (c *Core) flushAdmission(out *Output) {
	c.admission.Committed(c.node.Commit())
	if pause := c.admission.TakeTurns(); pause > 0 {
		out.Timers = append(out.Timers, Timer{Micros: pause.Microseconds(), Event: pacedEvent{}})
	}
	c.takeDecisions()
	if asked := c.admission.AskForEstimates(); asked != nil {
		out.Events = append(out.Events, estimateEvent{Estimates: asked})
	}
}

// noticeBoot is the boot number in a notice of lag. The notice is a forward frame without requests.
const noticeBoot = 0

// tickAdmission ends the waits that have become too long or too large, and tells the peers if this member lags.
func (c *Core) tickAdmission(passed uint64, out *Output) {
	c.admission.Tick(passed, len(c.writes.own))
	c.takeDecisions()
	c.shedBacklog()
	for _, peer := range c.admission.TickLag() {
		c.sendFrame(peer, appendForward(c.origin.Incarnation, noticeBoot, nil, raft.Confirmation{}), out)
	}
}

// pacedEvent (core → core, by timer) reports that a pause between two bursts of admitted writes has elapsed.
type pacedEvent struct{}

func (pacedEvent) actor() ActorID { return ToCore }

// estimateEvent (core → apply → core) asks for the costs of writes that depend on the stored data.
type estimateEvent struct {
	Estimates admission.Estimates
	Answered  bool
}

func (e estimateEvent) actor() ActorID {
	if e.Answered {
		return ToCore
	}
	return ToApply
}

func (a *Apply) estimate(ev estimateEvent, out *Output) {
	ev.Estimates.Compute(func(command []byte) time.Duration {
		cost, _ := a.estimator.Estimate(command, a.state)
		return cost
	})
	ev.Answered = true
	out.Events = append(out.Events, ev)
}
