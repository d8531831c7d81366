package replica

import (
	"cmp"
	"container/heap"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/server/internal/window"
	"github.com/holdfast-db/holdfast/server/state"
)

// turns decides when the writes of this member's clients are admitted, which means that they may be proposed or
// forwarded. The log is applied in order, so every admitted write delays all later writes, reads and watch events.
// A member therefore limits the cost and the bytes of its writes in flight (package window), and the other writes wait:
//
//	flow A ▮▮▮▮▮▮▮▮ ─┐ lowest finish  ┌ main lane ──┐
//	flow B      ▮▮▮ ─┴─────time──────▶│             ├─▶ request ID ─▶ log ─▶ apply
//	flow C        ▪ ─────────────────▶└ modest lane ┘
//
// Waiting flows take turns by cost (self-clocked fair queueing). A flow with little in flight uses a second lane, so that
// it doesn't also wait for the long command that fills the main lane. The leader and the followers follow the same
// rules, so the leader needs no knowledge of a follower's clients.
//
// Invariants:
//  1. A flow's writes are admitted in the order of their submission. A waiting write has no request ID.
//  2. A flow with waiting writes is in flows. It is in ready if its first write is estimated, and otherwise
//     in unestimated or in the estimateEvent in flight.
type turns struct {
	own          Flow // of the requests without a Flow
	flows        []*Flow
	ready        flowHeap
	count, bytes int           // of all waiting writes
	now          time.Duration // virtual time: the finish time of the last write that has had to wait

	main, modest lane
	costWindow   window.Cost
	bytesWindow  window.Bytes
	held         bool   // a write waits for room in costWindow
	latency      uint64 // the ticks from admission to result of the last write in the main lane
	pacing       bool   // the timer for a pacedEvent runs
	movedAt      uint64 // tick of the last admission or completion in the main lane

	estimator   state.Estimator
	unestimated []*Flow
	estimating  bool // an estimateEvent is in flight
}

// modestCost is the most that a flow may have in flight in the modest lane: about fifty small puts, or 30 KiB.
const modestCost = 250 * time.Microsecond

// largeWriteBytes is the size above which a write takes turns with its own client's smaller writes.
const largeWriteBytes = 128 << 10

// flowOf returns the queue of a write. A client's large writes have their own queue, so that its small writes don't wait
// for them. No client can rely on the order of the two: HTTP/2 interleaves the frames of concurrent requests.
func (t *turns) flowOf(r *Request) *Flow {
	f := r.Flow
	if f == nil {
		return &t.own
	}
	if len(r.Body) <= largeWriteBytes {
		return f
	}
	if f.large == nil {
		f.large = new(Flow)
	}
	return f.large
}

// awaitTurn admits a new write, or queues the write in its flow.
func (c *Core) awaitTurn(r *Request) {
	if c.cfg.DisableAdmission || r.Unawaited { // an unawaited write may never complete
		c.enqueue(r)
		return
	}
	t := &c.turns
	f := t.flowOf(r)
	c.estimateNow(f, r)
	cost := f.costOf(r)
	switch lane := c.laneFor(f, cost); {
	case r.turn.estimated && len(f.waiting) == 0 && (lane == &t.modest || lane != nil && len(t.ready) == 0):
		c.admit(r, lane, cost)
	case t.count == 0 && t.main.cost.get() == 0 && !c.lag.paused:
		// One command is always admitted, so an estimate would only delay this command.
		c.admit(r, &t.main, t.costMax()/2)
		t.bytesWindow.BeginBurst(c.windowTime())
	default:
		f.waiting, f.bytes = append(f.waiting, r), f.bytes+requestBytes(r)
		t.count, t.bytes = t.count+1, t.bytes+requestBytes(r)
		if !f.listed {
			f.listed, t.flows = true, append(t.flows, f)
		}
		if len(f.waiting) == 1 {
			f.start, f.servedAt = t.now, c.now
			t.schedule(f)
		}
	}
}

// laneFor returns the lane that has room for a flow's next write, or nil. An empty lane has room for any write.
func (c *Core) laneFor(f *Flow, cost time.Duration) *lane {
	t := &c.turns
	costMax := t.costMax()
	if f.inFlight.get()+cost <= modestCost && t.modest.cost.get() < costMax && t.modest.bytes.get() < t.bytesWindow.Size() {
		return &t.modest
	}
	if t.main.cost.get() >= costMax || c.lag.paused {
		return nil
	}
	if wait, _ := t.bytesWindow.Wait(c.windowTime(), t.main.bytes.get()); wait {
		return nil
	}
	return &t.main
}

// costMax returns the cost below which a lane admits another write.
func (t *turns) costMax() time.Duration { return t.costWindow.Size(t.bytesWindow.Base()) }

// observeApply must be called when Core.applying or turns.held changes.
func (c *Core) observeApply() { c.turns.costWindow.Observe(c.windowTime(), c.applying(), c.turns.held) }

func (c *Core) admit(r *Request, lane *lane, cost time.Duration) {
	t := &c.turns
	bytes := int64(requestBytes(r))
	t.bytesWindow.Admitted(c.windowTime(), bytes)
	r.turn.lane = lane
	r.turn.laneMark = lane.cost.add(cost)
	r.turn.byteMark = lane.bytes.add(bytes)
	r.turn.flowMark = t.flowOf(r).inFlight.add(cost)
	r.turn.admittedAt = c.now
	if lane == &t.main {
		t.movedAt = c.now
	}
	c.enqueue(r)
}

// enqueue lets a write be proposed or forwarded.
func (c *Core) enqueue(r *Request) {
	if r.Timing != nil {
		r.Timing.Admitted.Store(c.batchTime())
	}
	c.writes.own = append(c.writes.own, r)
}

// schedule restores invariant 2 after a flow's first write has changed.
func (t *turns) schedule(f *Flow) {
	if f.heapAt != 0 {
		heap.Remove(&t.ready, f.heapAt-1)
	}
	switch {
	case len(f.waiting) == 0:
	case f.waiting[0].turn.estimated:
		f.finish = f.start + f.costOf(f.waiting[0])
		heap.Push(&t.ready, f)
	case !f.asking:
		f.asking, t.unestimated = true, append(t.unestimated, f)
	}
}

// takeTurns admits waiting writes while their lanes have room.
func (c *Core) takeTurns(out *Output) {
	t := &c.turns
	if t.held {
		c.observeApply()
	}
	for len(t.ready) > 0 {
		f := t.ready[0]
		lane := c.laneFor(f, f.finish-f.start)
		if lane == nil && t.main.cost.get() == 0 && c.overdue(f) && c.now-t.movedAt >= uint64(c.cfg.ElectionTicks) {
			lane = &t.main // no lagging peer stops a client completely
		}
		if lane == nil {
			t.bytesWindow.Held()
			c.endPauseLater(out)
			break
		}
		t.now = max(t.now, f.finish)
		c.admitFirst(f, lane, f.finish)
	}
	if held := len(t.ready) > 0 && t.main.cost.get() >= t.costMax(); held != t.held {
		t.held = held
		c.observeApply()
	}
	t.askForEstimates(out)
}

// admitFirst admits the first write of a ready flow. The flow's next write starts at the given virtual time.
func (c *Core) admitFirst(f *Flow, lane *lane, next time.Duration) {
	t := &c.turns
	r := t.takeFirst(f)
	if err := r.canceled(); err != nil {
		r.Done(Reply{Err: err})
	} else {
		c.admit(r, lane, f.finish-f.start)
		f.start, f.servedAt = next, c.now
	}
	t.schedule(f)
}

// admitModest admits a flow's waiting writes while they fit into the modest lane, even if other flows are ahead.
func (c *Core) admitModest(f *Flow) {
	for t := &c.turns; f.heapAt != 0 && c.laneFor(f, f.finish-f.start) == &t.modest; {
		c.admitFirst(f, &t.modest, f.start)
	}
}

// overdue reports whether a flow has had no turn for an election timeout.
func (c *Core) overdue(f *Flow) bool { return c.now-f.servedAt >= uint64(c.cfg.ElectionTicks) }

// pacedEvent (core → core, by timer) reports that a pause of the main lane has elapsed (see window.Bytes.Wait).
type pacedEvent struct{}

func (pacedEvent) actor() ActorID { return ToCore }

func (c *Core) endPauseLater(out *Output) {
	t := &c.turns
	if t.pacing || t.main.cost.get() >= t.costMax() {
		return
	}
	if _, wait := t.bytesWindow.Wait(c.windowTime(), t.main.bytes.get()); wait > 0 {
		t.pacing = true
		out.Timers = append(out.Timers, Timer{Micros: wait.Microseconds(), Event: pacedEvent{}})
	}
}

func (r *Request) canceled() error {
	if r.Client == nil {
		return nil
	}
	return r.Client.Err()
}

// complete releases the cost of a write that has been applied or has failed.
func (c *Core) complete(r *Request) {
	t := &c.turns
	if r.turn.lane == nil {
		return
	}
	f := t.flowOf(r)
	r.turn.lane.cost.release(r.turn.laneMark)
	if lost := r.turn.lane.bytes.release(r.turn.byteMark); lost > 0 {
		t.bytesWindow.Lost(lost)
	}
	f.inFlight.release(r.turn.flowMark)
	f.learn(&r.turn)
	f.last.confirm(&r.turn, c.now)
	if r.turn.lane == &t.main {
		t.latency = c.now - r.turn.admittedAt
		t.movedAt = c.now
	}
}

// forgetInFlight empties the lanes, because their writes may have been lost. Such writes complete only at their deadline.
func (t *turns) forgetInFlight() {
	for _, l := range []*lane{&t.main, &t.modest} {
		l.cost.release(l.cost.admitted)
		t.bytesWindow.Lost(l.bytes.release(l.bytes.admitted))
	}
}

// tickTurns fails the waiting writes that can't succeed any more, and keeps lost writes from blocking the lanes. It also
// moves overdue flows to the front: beside many busy flows, a long command's turn would come after its deadline.
func (c *Core) tickTurns(passed uint64) {
	t := &c.turns
	t.bytesWindow.Suspended(time.Duration(passed-1) * time.Duration(c.cfg.TickMicros) * time.Microsecond)
	patience, unapplied := c.readRetryTicks(), c.lag.unapplied
	upToDate := len(unapplied) == 0 || c.now-unapplied[0].tick <= patience/4
	blocked := t.count > 0 && t.main.cost.get() > 0 && c.now-t.movedAt >= patience
	inLog := t.main.bytes.get() > 0 && c.commits.ownAppended() // the writes wait for a slow sync
	if blocked && c.leader != 0 && len(c.writes.own) == 0 && upToDate && !inLog {
		t.forgetInFlight()
	}
	// A write that is admitted just before its deadline times out anyway. If its whole flow did that, the flow would
	// make no progress.
	margin := min(2*t.latency, uint64(c.cfg.RequestTimeoutTicks/4))
	for _, f := range t.flows {
		c.dropEnded(f, margin)
		c.admitModest(f)
		if f.heapAt != 0 && f.finish > t.now && c.overdue(f) {
			f.start -= f.finish - t.now
			t.schedule(f)
		}
	}
	t.flows = slices.DeleteFunc(t.flows, func(f *Flow) bool {
		f.listed = len(f.waiting) > 0
		return !f.listed
	})
}

// dropEnded fails the writes at the front of a flow that are canceled, or within margin ticks of their deadline. A
// canceled write behind a live write is dropped when it reaches the front.
func (c *Core) dropEnded(f *Flow, margin uint64) {
	for len(f.waiting) > 0 {
		r := f.waiting[0]
		err := r.canceled()
		if err == nil && r.deadline <= c.now+margin {
			err = c.timeout(r)
		}
		if err == nil {
			return
		}
		c.turns.takeFirst(f)
		r.Done(Reply{Err: err})
		c.turns.schedule(f)
	}
}

// takeFirst removes a flow's oldest waiting write.
func (t *turns) takeFirst(f *Flow) *Request {
	r := f.waiting[0]
	f.waiting = dropFirst(f.waiting, 1)
	t.uncount(f, r)
	return r
}

func (t *turns) uncount(f *Flow, r *Request) {
	f.bytes -= requestBytes(r)
	t.bytes -= requestBytes(r)
	t.count--
}

// fail completes and removes each waiting write of a flow for which reason returns an error.
func (t *turns) fail(f *Flow, reason func(*Request) error) {
	before := len(f.waiting)
	f.waiting = slices.DeleteFunc(f.waiting, func(r *Request) bool {
		err := reason(r)
		if err != nil {
			t.uncount(f, r)
			r.Done(Reply{Err: err})
		}
		return err != nil
	})
	if len(f.waiting) < before {
		t.schedule(f)
	}
}

// shed refuses the newest writes of the largest flows, until the waiting writes have at most limit bytes. A flow keeps
// at least an equal share of the limit.
func (t *turns) shed(limit int) {
	if t.bytes <= limit {
		return
	}
	slices.SortStableFunc(t.flows, func(a, b *Flow) int { return cmp.Compare(b.bytes, a.bytes) })
	for _, f := range t.flows {
		room := max(f.bytes-(t.bytes-limit), limit/len(t.flows))
		t.fail(f, func(r *Request) error {
			if room <= 0 {
				return ErrTooManyRequests
			}
			room -= requestBytes(r)
			return nil
		})
	}
}
