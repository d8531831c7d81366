// Package batching runs a batching policy (package server/batch) for a member or a benchmark. It
// keeps the counts that the policy sees, validates each decision, and enforces the deadline of each
// wait. It is deterministic: its caller supplies the clock and runs the timers.
package batching

import (
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/batch"
	"github.com/holdfast-db/holdfast/wal"
)

// Gate stands before a member's two queues: commands to propose, and entries to write.
//
// Invariant: a queue is held only while a timer of at most batch.WaitMax is running for it.
type Gate struct {
	policy batch.Policy
	name   string
	// clock returns microseconds. If it is nil, the policy's time stands still.
	clock func() int64
	// interval is the wait of --wal-sync interval, which precedes the policy's wait. It starts with
	// any output of Raft, such as a heartbeat, and also applies to terms and votes.
	interval time.Duration

	commands batch.Commands
	entries  batch.Entries
	inFlight []proposal // oldest first
	writing  bool       // a write of entries is in progress

	propose, write queue
	pause          queue // the wait for interval
	invalid        error // the first invalid decision, until TakeError
	reported       bool
}

// proposal is the commands that were proposed together, in entries up to the index last.
type proposal struct {
	last     uint64
	commands int
}

// queue is the state of one queue's wait.
type queue struct {
	waiting  bool
	deadline time.Duration
	over     bool   // the wait has reached its deadline
	timer    uint64 // ID of the newest timer: odd for commands, even for entries, above pauseTimers for the interval
	max      int    // of the newest decision
}

// pauseTimers separates the IDs of the interval's timers from those of the policy's timers.
const pauseTimers = 1 << 63

// Timer asks the caller to pass ID to TimerEnded after Wait. A Wait of 0 asks for nothing.
type Timer struct {
	Wait time.Duration
	ID   uint64
}

// NewGate creates the chosen policy. clock returns monotonic microseconds.
func NewGate(c Choice, clock func() int64) (*Gate, error) {
	policy, err := c.policy()
	if err != nil {
		return nil, err
	}
	g := &Gate{policy: policy, name: c.Batch, clock: clock, pause: queue{timer: pauseTimers}}
	if c.Sync.Mode == wal.SyncInterval {
		g.interval = c.Sync.Interval
	}
	g.Lead(0)
	return g, nil
}

func (g *Gate) now() time.Duration {
	if g.clock == nil {
		return 0
	}
	return time.Duration(g.clock()) * time.Microsecond
}

// NeedsBytes reports whether the policy may read the size that is passed to HoldCommands.
func (g *Gate) NeedsBytes() bool { return g.name != "" && g.name != "gathered" }

// Lead begins a term as the leader. Commands of earlier terms may never be committed.
func (g *Gate) Lead(term uint64) {
	g.commands, g.inFlight, g.propose = batch.Commands{Term: term}, nil, queue{timer: 1}
}

// Tick counts a timer event of the member.
func (g *Gate) Tick() { g.commands.Ticks++ }

// HoldCommands reports whether the waiting commands must wait for more. A leader calls it after
// every group of events, with its commit index.
func (g *Gate) HoldCommands(count, bytes int, commit uint64) (bool, Timer) {
	c, done := &g.commands, 0
	for ; done < len(g.inFlight) && g.inFlight[done].last <= commit; done++ {
		c.InFlight -= g.inFlight[done].commands
		c.Committed += int64(g.inFlight[done].commands)
	}
	g.inFlight = slices.Delete(g.inFlight, 0, done)
	c.Now, c.Count, c.Bytes = g.now(), count, bytes
	return g.propose.hold(g.checked("Propose", g.policy.Propose(*c)), c.Now, count == 0)
}

// CommandsMax returns the most commands for one entry, given the caller's own limit.
func (g *Gate) CommandsMax(limit int) int {
	if g.propose.max == 0 {
		return limit
	}
	return min(g.propose.max, limit)
}

// Proposed records that commands were proposed, in entries up to the index last.
func (g *Gate) Proposed(commands int, last uint64) {
	g.inFlight = append(g.inFlight, proposal{last, commands})
	g.commands.InFlight += commands
	g.propose.waiting = false
}

// HoldWrite reports whether the node's next write must wait. The caller has no write in progress.
func (g *Gate) HoldWrite(node *raft.Node) (bool, Timer) {
	if g.interval > 0 && !g.pause.expired() && !node.HasReady(raft.Credit{Persist: true}) {
		return true, Timer{}
	}
	count, bytes := node.Unwritten()
	_, voting := node.PendingVote()
	return g.HoldEntries(count, bytes, voting)
}

// HoldEntries is HoldWrite for a WAL without Raft. An urgent write waits only for the interval.
func (g *Gate) HoldEntries(count, bytes int, urgent bool) (bool, Timer) {
	if hold, timer := g.pause.hold(batch.Decision{Wait: g.interval}, 0, false); hold || count == 0 {
		return hold, timer
	}
	e := &g.entries
	e.Now, e.Count, e.Bytes = g.now(), count, bytes
	return g.write.hold(g.checked("Sync", g.policy.Sync(*e)), e.Now, urgent)
}

// Writing records that a write begins. It returns the most entries for one sync; 0 means no limit.
func (g *Gate) Writing(entries int) (entriesMax int) {
	g.write.waiting, g.pause.waiting = false, false
	if g.writing = entries > 0; g.writing {
		g.entries.LastBegan = g.now()
	}
	return g.write.max
}

// Written records that the write is durable.
func (g *Gate) Written() {
	if g.writing {
		g.writing, g.entries.LastEnded = false, g.now()
	}
}

// TimerEnded ends the wait that the timer belongs to, if that wait is still in progress.
func (g *Gate) TimerEnded(id uint64) {
	g.propose.over = g.propose.over || id == g.propose.timer
	g.write.over = g.write.over || id == g.write.timer
	g.pause.over = g.pause.over || id == g.pause.timer
}

func (q *queue) expired() bool { return q.waiting && q.over }

// hold applies a decision. A timer starts with the first decision of a wait, and with each that shortens the wait.
func (q *queue) hold(d batch.Decision, now time.Duration, neverWait bool) (bool, Timer) {
	q.max = d.Max
	switch {
	case d.Wait == 0 || neverWait || q.expired():
		return false, Timer{}
	case q.waiting && now+d.Wait >= q.deadline:
		return true, Timer{}
	}
	q.waiting, q.over, q.deadline = true, false, now+d.Wait
	q.timer += 2
	return true, Timer{d.Wait, q.timer}
}

func valid(d batch.Decision) bool { return 0 <= d.Wait && d.Wait <= batch.WaitMax && d.Max >= 0 }

// checked replaces an invalid decision by the zero value.
func (g *Gate) checked(method string, d batch.Decision) batch.Decision {
	if valid(d) {
		return d
	}
	if !g.reported {
		g.reported = true
		g.invalid = fmt.Errorf("policy %q: %s returned Wait %v and Max %d; return a Wait from 0 to %v and a Max of 0 or more",
			g.name, method, d.Wait, d.Max, batch.WaitMax)
	}
	return batch.Decision{}
}

// TakeError returns the policy's first invalid decision, once.
func (g *Gate) TakeError() (err error) {
	err, g.invalid = g.invalid, nil
	return err
}
