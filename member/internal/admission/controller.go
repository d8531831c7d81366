package admission

import (
	"time"

	"github.com/holdfast-db/holdfast/member/internal/window"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
)

// Config holds the settings of a [Controller].
type Config struct {
	// Disabled admits each write as it arrives.
	Disabled bool
	// BytesMax is the largest size of the window of uncommitted bytes.
	BytesMax int64
	// Origin is the ID of this process's requests, without a sequence number.
	Origin state.RequestID

	TickLength                         time.Duration
	ElectionTicks, RequestTimeoutTicks uint64
	// Clock returns the time since any fixed instant. The windows need a finer resolution than ticks.
	Clock func() time.Duration
}

func (c *Config) ticksIn(d time.Duration) uint64 { return uint64(d / c.TickLength) }

// Controller admits the writes of one member.
//
// Invariants:
//  1. A flow's writes are admitted in the order of their submission. A waiting write has no request ID.
//  2. A flow with waiting writes is in flows. It is in ready if its first write is estimated, and otherwise
//     in unestimated or in the Estimates in flight.
type Controller struct {
	cfg       Config
	decisions []Decision

	// The member, as last reported.
	now      uint64 // ticks since the start
	leader   raft.NodeID
	applying bool // the apply actor has entries that it has yet to report as applied

	// The waiting writes (turns.go).
	own          Flow // of the writes without a Flow
	flows        []*Flow
	ready        flowHeap
	count, bytes int           // of all waiting writes
	virtual      time.Duration // virtual time: the finish time of the last write that has had to wait

	// The admitted writes (lanes.go).
	main, modest lane
	costWindow   window.Cost
	bytesWindow  window.Bytes
	held         bool   // a write waits for room in costWindow
	latency      uint64 // the ticks from admission to result of the last write in the main lane
	pacing       bool   // the timer for PauseEnded runs
	movedAt      uint64 // tick of the last admission or completion in the main lane

	// The costs that depend on the stored data (estimates.go).
	estimator   state.Estimator
	unestimated []*Flow
	estimating  bool // Estimates are in flight

	commits commits
	lag     lag
}

// New returns the Controller of a member that has just started.
func New(cfg Config) *Controller {
	return &Controller{cfg: cfg, bytesWindow: window.NewBytes(cfg.BytesMax)}
}

// Decision ends the wait of a write. If Err is nil, the write is admitted, and must later be passed to
// [Controller.Completed]. Otherwise the write has failed without any effect.
type Decision struct {
	Request Request
	Err     error
}

func (c *Controller) decide(w *Write, err error) {
	c.decisions = append(c.decisions, Decision{Request: w.Request, Err: err})
}

// Decisions returns the decisions since its last call, in order. Submit, TakeTurns, Estimated, Tick, Shed and FailAll
// make decisions. The result is valid until the next of those calls. The caller should clear it, to release the requests.
func (c *Controller) Decisions() []Decision {
	list := c.decisions
	c.decisions = list[:0]
	return list
}

// SetTick reports the ticks since the member's start, whenever that count changes.
func (c *Controller) SetTick(now uint64) { c.now = now }

// LeaderChanged reports a new leader or term. The writes in flight may have been lost with the old leader.
func (c *Controller) LeaderChanged(leader raft.NodeID) {
	c.leader = leader
	c.forgetInFlight()
	c.commits = commits{}
	c.observeApply()
	c.costWindow.ForgetGap()
}

// Reconfigured reports the cluster's members, and how many voters there are besides this member.
func (c *Controller) Reconfigured(config *raft.Configuration, otherVoters int) {
	c.lag.setPeers(config, raft.NodeID(c.cfg.Origin.Member))
	c.bytesWindow.SetPeers(otherVoters)
}

// Written reports the duration and the size of a completed WAL write.
func (c *Controller) Written(took time.Duration, bytes int64) { c.bytesWindow.Written(took, bytes) }

// Delivered reports that committed entries have been sent to the apply actor.
func (c *Controller) Delivered() {
	c.applying = true
	c.observeApply()
	c.costWindow.EndGap(c.bytesWindow.Base())
}

// Work is the cost of the commands that the apply actor has applied since its last report.
type Work = window.Report

// Progress is a report of the apply actor.
type Progress struct {
	Applied raft.Index
	// PendingFrom is the lowest sequence number that a pending request may have.
	PendingFrom uint64
	// Applying is true if the apply actor has further entries.
	Applying bool
	Work     Work
}

// Applied reports the apply actor's progress.
func (c *Controller) Applied(p Progress) {
	c.applying = p.Applying
	c.lag.applied(p.Applied)
	c.commits.forgetCompleted(p.PendingFrom)
	c.observeApply()
	c.costWindow.Applied(p.Work)
}

// Waiting returns the number of writes that wait for a turn.
func (c *Controller) Waiting() int { return c.count }

// Stats describes a [Controller], for metrics and for checks of leaks.
type Stats struct {
	// Limit is the load below which a lane admits another write.
	Limit, Main, Modest Load
	// Sent and Appended count the records of uncommitted writes and entries.
	Sent, Appended int
	// LagTicks counts the ticks at which writes have waited while a peer lagged.
	LagTicks uint64
}

// Load is the unapplied cost and the uncommitted bytes of a lane.
type Load struct {
	Cost  time.Duration
	Bytes int64
}

// Stats returns the present limits and loads.
func (c *Controller) Stats() Stats {
	return Stats{
		Limit:    Load{c.costMax(), c.bytesWindow.Size()},
		Main:     Load{c.main.cost.get(), c.main.bytes.get()},
		Modest:   Load{c.modest.cost.get(), c.modest.bytes.get()},
		Sent:     len(c.commits.sent),
		Appended: len(c.commits.appended),
		LagTicks: c.lag.heldTicks,
	}
}
