package replica

import (
	"math"

	"github.com/holdfast-db/holdfast/raft"
)

// This file lets a driver sleep through the ticks at which an actor has nothing to do. The idleTicks methods must
// account for all tick-driven work, or the server will oversleep and start that work late. The simulator delivers every
// tick, and checks that those reported as idle produce no output.

// IdleTicks returns how many of the next ticks are certain to have no work for the given actor, unless another event
// arrives first. The driver may sleep through those ticks. When it wakes up, it must deliver each of them as a
// separate [TickEvent] before any other event, because a TickEvent for many ticks reports a stall.
//
// The start of a snapshot is not accounted for: a snapshot that becomes due at an idle tick begins when the core next
// runs. IdleTicks may be called only by the goroutine that runs the actor, after Flush.
func (r *Replica) IdleTicks(id ActorID) int {
	switch id {
	case ToCore:
		return r.Core.idleTicks()
	case ToLog:
		return r.Log.idleTicks()
	}
	return r.Apply.idleTicks()
}

// ticksBefore returns the number of ticks t with now < t < due.
func ticksBefore(due, now uint64) int {
	const most = 1 << 30 // fits an int on every platform
	return int(min(max(due, now+1)-now-1, most))
}

// nextMultiple returns the first multiple of period after now.
func nextMultiple(period, now uint64) uint64 { return now - now%period + period }

func (c *Config) ticksPerSecond() uint64 { return uint64(max(1_000_000/c.TickMicros, 1)) }

func (c *Core) idleTicks() int {
	w := &c.writes
	requests := len(w.own) + len(w.later) + len(w.foreign) + len(w.internal) + len(w.reconfigure) +
		len(c.reads.waiting) + len(c.leaseRequests.order) + len(c.transfers) + c.admission.Waiting()
	if requests > 0 || c.log.low || len(c.joining) > 0 || c.diverged.at != 0 {
		return 0
	}
	if c.role == raft.Leader && c.space.noQuorum != c.node.QuorumLacksSpace() {
		return 0
	}
	idle := min(c.node.IdleTicks(), c.readIdleTicks(), ticksBefore(c.admission.LagsFrom(), c.now))
	idle = min(idle, ticksBefore(c.snapshots.WakeAt(), c.now))
	if c.log.writing || c.handOver.late != 0 {
		// A slow disk needs every tick, for Core.WriteTicks and for checkDisk, which acts after half an election timeout.
		since := c.log.since
		if c.handOver.late != 0 {
			since = min(since, c.handOver.lateSince)
		}
		idle = min(idle, ticksBefore(since+uint64(c.cfg.ElectionTicks/2), c.now))
	}
	if _, changes := c.node.HighWaterMarkChanges(); changes != c.marks.changes {
		idle = min(idle, ticksBefore(c.marks.due, c.now))
	}
	return idle
}

// readIdleTicks returns the number of ticks before a read in flight is retried or times out. It doesn't search among
// several reads, and returns 0 for them.
func (c *Core) readIdleTicks() int {
	switch q := &c.reads; {
	case len(q.rounds) == 0:
		return math.MaxInt
	case len(q.rounds) == 1 && len(q.rounds[0].requests) == 1:
		return ticksBefore(min(q.start+c.readRetryTicks(), q.rounds[0].requests[0].deadline), c.now)
	}
	return 0
}

func (l *Log) idleTicks() int {
	if !l.marked && l.markTimer.events > 0 || l.reclaiming.awaitsTick() {
		return 0
	}
	now := uint64(l.ticks)
	due := nextMultiple(l.cfg.ticksPerSecond(), now)
	if !l.marked {
		due = min(due, now+2) // the first tick after a write never writes the mark
	}
	if l.cfg.ScrubTicks != 0 && !l.scrub.pass.jobRunning {
		due = min(due, uint64(l.scrub.due))
	}
	return ticksBefore(due, now)
}

func (a *Apply) idleTicks() int {
	if a.discarded || len(a.ready) > 0 {
		return 0
	}
	// Wake up every second, together with the log actor. The driver must deliver every skipped tick before the next
	// event, so a longer sleep would delay that event.
	due := nextMultiple(a.cfg.ticksPerSecond(), a.now)
	if p := &a.pending; p.low < p.high {
		due = min(due, p.earliest)
	}
	if a.readUntil > a.now {
		due = min(due, a.readUntil)
	}
	if every := uint64(a.cfg.WatchProgressTicks); every > 0 {
		due = min(due, nextMultiple(every, a.now))
	}
	return ticksBefore(min(due, a.lessor.WakeAt()), a.now)
}
