package driver

import (
	"math"
	"time"

	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/server/settings"
)

const tickInterval = settings.TickMS * time.Millisecond

// coreIdleTicksMax limits how many ticks the core (Raft) actor sleeps through when idle. The core's ticks also drive
// the recovery.Monitor, which must run once per recovery.TickEvery.
const coreIdleTicksMax = int(recovery.TickEvery/tickInterval) - 1

// busySteps is the number of steps per tick from which checking for idleness in each step costs more than a wake-up.
const busySteps = 12

// actorClock delivers ticks to one actor. Ticks are not queued: each step (one batch of the actor's events) begins
// with the ticks that have passed since the previous step. A timer starts a step at the next tick. An idle actor
// sleeps until the next tick that has work instead (replica.Replica.IdleTicks), because waking at every tick would
// dominate an idle member's CPU time.
//
// The fields are guarded by the lock of the actor's runner.
type actorClock struct {
	reported int64       // ticks delivered to the actor so far
	due      int64       // the tick for which timer is set; the ticks before it are idle
	timer    *time.Timer // nil before the driver starts
	steps    int         // since the last step with a tick
}

// sleeping reports whether the actor may not run at the next tick.
func (c *actorClock) sleeping() bool { return c.due > c.reported+1 }

// passed returns the number of ticks to deliver, given the time since the driver began. Ticks that don't fit in one
// replica.TickEvent are left for the next call.
func (c *actorClock) passed(uptime time.Duration) int {
	return int(min(int64(uptime/tickInterval)-c.reported, math.MaxInt))
}

// startClock schedules the first tick of actor id.
func (d *driver) startClock(id replica.ActorID) {
	wake := d.mailboxes[id].signal
	if id == replica.ToCore {
		wake = func() { d.runOrWake(1 << replica.ToCore) }
	}
	r := &d.runners[id]
	r.mu.Lock()
	defer r.mu.Unlock()
	r.clock.due = r.clock.reported + 1
	r.clock.timer = time.AfterFunc(d.untilTick(r.clock.due), wake)
}

func (d *driver) untilTick(tick int64) time.Duration {
	return time.Until(d.began.Add(time.Duration(tick) * tickInterval))
}

// deliverTicks gives the actor the ticks that have passed since it last ran. An actor treats a single event with
// many ticks as a sign that it was stalled. The ticks that it slept through on purpose are therefore delivered one
// by one. The remaining ticks are combined into one event.
func (d *driver) deliverTicks(id replica.ActorID, passed int, out *replica.Output) {
	c, actor := &d.runners[id].clock, d.replica.Actor(id)
	var oneTick replica.Event = replica.TickEvent{To: id, Ticks: 1}
	for ; passed > 1 && c.sleeping(); passed-- {
		actor.Step(oneTick, out)
		c.reported++
	}
	if id == replica.ToCore && c.reported > 0 { // the first tick also covers the start
		d.notePause(time.Duration(passed-1) * tickInterval)
	}
	c.reported += int64(passed)
	rest := replica.TickEvent{To: id, Ticks: passed}
	if id == replica.ToLog {
		d.stepWAL(rest, out) // a tick can cause a WAL write, which the metrics must count
	} else {
		actor.Step(rest, out)
	}
}

// scheduleTick sets the actor's timer at the end of a step (one batch of events). ticked is true if the step included
// a tick.
//
// Any step may move the timer earlier. Only a step with a tick may move it later, so that alternating busy and idle
// steps don't reset the timer many times per tick. Under high load no actor sleeps.
func (d *driver) scheduleTick(id replica.ActorID, ticked bool) {
	c := &d.runners[id].clock
	due, busy := c.reported+1, ticked && c.steps >= busySteps
	c.steps++
	if ticked {
		c.steps = 0
	}
	if c.timer == nil || due == c.due {
		return
	}
	// Ticks that passed during this step were not slept through, and must reach the actor as a stall.
	if !busy && d.lowLoad.Now() && d.untilTick(due) > 0 {
		due += int64(d.idleTicks(id))
	}
	if ticked && due != c.due || due < c.due {
		c.due = due
		c.timer.Reset(d.untilTick(due))
	}
}

// idleTicks returns the number of ticks through which actor id may sleep.
func (d *driver) idleTicks(id replica.ActorID) int {
	idle := d.replica.IdleTicks(id)
	if id == replica.ToCore {
		idle = min(idle, coreIdleTicksMax)
	}
	if idle > 0 && !d.mailboxes[id].sleep() {
		return 0
	}
	return idle
}
