package sim

import (
	"slices"

	"github.com/holdfast-db/holdfast/member/replica"
)

// checkIdle checks that an actor, one of a member's event loops, has no output at a tick that it has declared
// idle with replica.Replica.IdleTicks (property V8). The server sleeps through such ticks, so their output
// would be late. checkIdle runs after each batch of the actor's input: a.stepTicks ticks and the events in
// a.events.
func (ck *nodeChecker) checkIdle(a *actor) {
	n := ck.n
	if len(a.events) > 0 {
		a.idleTicks = 0
	} else if a.idleTicks -= a.stepTicks; a.idleTicks >= 0 && a.stepTicks > 0 && hasTimelyOutput(&a.out) {
		n.w.fail(Stuck, "V8 idle ticks have no work", uint8(n.id), "n%d's %s actor had output at a tick that it had declared idle: %d frames, %d events, %d jobs",
			n.id, actorNames[a.id], len(a.out.Frames), len(a.out.Events), len(a.out.Jobs))
	}
	if a.idleTicks <= 0 && a.out.Fatal == nil {
		a.idleTicks = n.rep.IdleTicks(a.id)
	}
}

// hasTimelyOutput reports whether the output has an action that must not be delayed. Starting a snapshot may be
// delayed, so it doesn't count. Neither does the preceding request to delete spare segments for that snapshot.
func hasTimelyOutput(out *replica.Output) bool {
	events := out.Events
	if len(events) == 2 && replica.ActorOf(events[0]) == replica.ToLog && replica.BeginsSnapshot(events[1]) {
		events = nil
	}
	return len(out.Frames)+len(out.Jobs)+len(out.Timers)+len(out.Snapshots)+len(out.Trace) > 0 || out.Removed || out.Fatal != nil ||
		slices.ContainsFunc(events, func(ev replica.Event) bool { return !replica.BeginsSnapshot(ev) })
}

// stepAsDeclared passes an event to an actor, and checks what the replica has declared about the event (property V9).
// The server delays an event that can wait, and handles a short event on a goroutine that reads from a peer.
func (ck *nodeChecker) stepAsDeclared(a *actor, ev replica.Event) {
	n, s := ck.n, stateOf(ck.n.rep)
	if a.id != replica.ToApply || s == nil {
		a.machine.Step(ev, &a.out)
		return
	}
	short, work, output := replica.Short(ev), s.Work(), len(a.out.Events)+len(a.out.Frames)
	a.machine.Step(ev, &a.out)
	if replica.CanWait(ev) && len(a.out.Events)+len(a.out.Frames) > output {
		n.w.fail(Stuck, "V9 events are as declared", uint8(n.id), "a %T that can wait had output", ev)
	}
	bytes := 0
	for _, e := range replica.EntriesOf(ev) {
		bytes += len(e.Data)
	}
	if short && s.Work()-work > int64(bytes) {
		n.w.fail(Stuck, "V9 events are as declared", uint8(n.id), "a short event of %d bytes examined %d keys", bytes, s.Work()-work)
	}
}
