package sim

import (
	"slices"

	"github.com/holdfast-db/holdfast/server/replica"
)

// checkIdle checks that an actor, one of a member's event loops, has no output at a tick that it has declared
// idle with replica.Replica.IdleTicks (property V8). The server sleeps through such ticks, so their output
// would be late. checkIdle runs after each batch of the actor's input: a.turnTicks ticks and the events in
// a.events.
func (ck *nodeChecker) checkIdle(a *actor) {
	n := ck.n
	if len(a.events) > 0 {
		a.idleTicks = 0
	} else if a.idleTicks -= a.turnTicks; a.idleTicks >= 0 && a.turnTicks > 0 && hasTimelyOutput(&a.out) {
		n.w.fail(Stuck, "V8 idle ticks have no work", uint8(n.id), "n%d's %s actor had output at a tick that it had declared idle: %d frames, %d events, %d jobs",
			n.id, actorNames[a.id], len(a.out.Frames), len(a.out.Events), len(a.out.Jobs))
	}
	if a.idleTicks <= 0 && a.out.Fatal == nil {
		a.idleTicks = n.rep.IdleTicks(a.id)
	}
}

// hasTimelyOutput reports whether the output has an action that must not be delayed. Starting a snapshot may be
// delayed, so it doesn't count.
func hasTimelyOutput(out *replica.Output) bool {
	return len(out.Frames)+len(out.Jobs)+len(out.Timers)+len(out.Snapshots)+len(out.Trace) > 0 || out.Removed || out.Fatal != nil ||
		slices.ContainsFunc(out.Events, func(ev replica.Event) bool { return !replica.BeginsSnapshot(ev) })
}
