package member

import (
	"time"

	"github.com/holdfast-db/holdfast/internal/recovery"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/internal/settings"
	"github.com/holdfast-db/holdfast/server/replica"
)

const tickInterval = settings.TickMS * time.Millisecond

// coreIdleTicksMax limits the sleep of the core actor, because its turns also run the recovery monitor.
const coreIdleTicksMax = int(recovery.TickEvery/tickInterval) - 1

// actorClock delivers ticks to one actor. Ticks are not queued: each turn begins with the ticks that have passed since
// the previous turn. A timer causes a turn at the next tick, or, if the actor is idle, at the next tick that has work
// (replica.Replica.IdleTicks). Waking up at every tick would be most of the CPU time of an idle member.
//
// The fields are guarded by the actor's turn lock.
type actorClock struct {
	reported int         // ticks delivered to the actor so far
	due      int         // the tick for which timer is set; the ticks before it are idle
	timer    *time.Timer // nil before the driver starts
}

// startClock schedules the first tick of actor id.
func (d *driver) startClock(id replica.ActorID) {
	wake := d.mailboxes[id].signal
	if id == replica.ToCore {
		wake = func() { d.runOrWake(1 << replica.ToCore) }
	}
	t := &d.turns[id]
	t.mu.Lock()
	defer t.mu.Unlock()
	t.clock.due = t.clock.reported + 1
	t.clock.timer = time.AfterFunc(d.untilTick(t.clock.due), wake)
}

func (d *driver) untilTick(tick int) time.Duration {
	return time.Until(d.began.Add(time.Duration(tick) * tickInterval))
}

// deliverTicks passes actor id the ticks that have passed since its last turn. The ticks through which the actor was
// meant to sleep are delivered singly. The remaining ticks form one event, from which the actor can detect a stall.
func (d *driver) deliverTicks(id replica.ActorID, passed int, out *replica.Output) {
	c, actor := &d.turns[id].clock, d.replica.Actor(id)
	var oneTick replica.Event = replica.TickEvent{To: id, Ticks: 1}
	for ; passed > 1 && c.reported+1 < c.due; passed-- {
		actor.Step(oneTick, out)
		c.reported++
	}
	c.reported += passed
	if rest := (replica.TickEvent{To: id, Ticks: passed}); id == replica.ToLog {
		d.stepWAL(rest, out) // a tick can cause a WAL write, which the metrics must count
	} else {
		actor.Step(rest, out)
	}
}

// scheduleTick sets the timer of actor id at the end of a turn. ticked is true if the turn included a tick, and active
// is true if the turn had other input than heartbeats.
//
// An active turn is always followed by a turn at the next tick, which publishes the actor's state. Only a turn with a
// tick postpones the timer, so a busy actor sets its timer once per tick.
func (d *driver) scheduleTick(id replica.ActorID, ticked, active bool) {
	c := &d.turns[id].clock
	due := c.reported + 1
	if c.timer == nil || due == c.due {
		return
	}
	if !active {
		due += d.idleTicks(id)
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

// onlyHeartbeats reports whether all events are Raft heartbeats or responses to heartbeats.
func onlyHeartbeats(events []replica.Event) bool {
	for _, ev := range events {
		if m := replica.MessageOf(ev); m == nil || m.Type != raft.Heartbeat && m.Type != raft.HeartbeatReply {
			return false
		}
	}
	return true
}
