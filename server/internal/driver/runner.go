package driver

import (
	"sync"

	"github.com/holdfast-db/holdfast/member/replica"
)

// runner holds the lock and the state for running one actor. A step is the processing of one batch: all events
// queued in the actor's mailbox. Normally the actor's own goroutine runs each step. Under low load, a goroutine
// that has an event for an idle actor runs the step itself (see runOrWake), which is cheaper than waking the
// actor's goroutine. On the leader, a write then typically passes through three goroutines:
//
//  1. The goroutine that read the client's request runs the core actor, which proposes the entry.
//  2. The log actor's goroutine writes and syncs the entry, then runs the core actor to report the sync.
//  3. The goroutine that read a follower's acknowledgement runs the core actor, which commits the entry, and then
//     the apply actor, which responds to the client.
//
// The log actor, which writes the WAL, blocks on the disk, so only its own goroutine runs its steps.
type runner struct {
	mu      sync.Mutex
	out     replica.Output
	clock   actorClock
	stopped bool
}

// actorSet is a set of actors, with one bit for each replica.ActorID.
type actorSet uint8

func (s actorSet) has(id replica.ActorID) bool { return s&(1<<id) != 0 }

// deliver puts each event that an actor has emitted into the recipient's mailbox. It returns the recipients that the
// caller can cheaply run itself, and wakes the others unless their events can wait. The caller must hold
// d.runners[from].mu, and after unlocking must pass the result to runOrWake.
func (d *driver) deliver(from replica.ActorID, events []replica.Event) (next actorSet) {
	for _, ev := range events {
		to := replica.ActorOf(ev)
		bit := actorSet(1) << to
		switch {
		case replica.CanWait(ev):
			if d.mailboxes[to].addLazy(ev) {
				next |= bit
			}
		case to == from || to == replica.ToLog || !d.lowLoad.Now() || !replica.Short(ev):
			next &^= bit
			d.mailboxes[to].put(ev)
		case d.mailboxes[to].add(ev):
			next |= bit
		}
	}
	return next
}

// inlineStepsMax limits how many batches of actor events one call of runOrWake processes on the calling goroutine.
// Further batches are left to the actors' own goroutines, so that the caller can return to its own work.
const inlineStepsMax = 8

// runOrWake ensures that the given actors process their queued events. Under low load it runs them on the calling
// goroutine, along with the actors to which they send cheap events. It wakes an actor's own goroutine instead if the
// load is high, the actor is already running, or inlineStepsMax is reached. It never waits for a running actor.
func (d *driver) runOrWake(next actorSet) {
	for taken := 0; next != 0; taken++ {
		id := replica.ToApply
		if next.has(replica.ToCore) {
			id = replica.ToCore
		}
		next &^= 1 << id
		r := &d.runners[id]
		if taken >= inlineStepsMax || !d.lowLoad.Now() || !r.mu.TryLock() {
			d.mailboxes[id].signal()
			continue
		}
		next |= d.step(id, false)
		r.mu.Unlock()
	}
}

// submit queues a client request for the core actor, which runs Raft, and runs or wakes that actor.
func (d *driver) submit(r *replica.Request) {
	if d.mailboxes[replica.ToCore].submit(r) {
		d.runOrWake(1 << replica.ToCore)
	}
}

// enqueue queues a client request for the core actor, which runs Raft, without waking that actor. Member.Flush
// later runs or wakes the actor once for all requests that arrived together.
func (d *driver) enqueue(r *replica.Request) {
	if d.mailboxes[replica.ToCore].submit(r) {
		d.pendingActors.Or(1 << replica.ToCore)
	}
}
