package member

import (
	"sync"

	"github.com/holdfast-db/holdfast/server/replica"
)

// turn holds the lock and the state for running an actor. A turn is one pass over the actor's mailbox. Normally
// the actor's own goroutine runs it. Under low load, a goroutine that has an event for an idle actor runs the
// turn inline (see runOrWake), which is cheaper than waking the actor's goroutine:
//
//	client's reader:  request ─▶ core ─▶ log's goroutine: write, sync ─▶ core
//	peer's reader:    acknowledgement ─▶ core ─▶ apply ─▶ the client's response
//
// The log actor blocks on the disk, so only its own goroutine runs its turns.
type turn struct {
	mu            sync.Mutex
	out           replica.Output
	ticksReported int // ticks reported to the actor so far
	stopped       bool
}

// actorSet is a set of actors, with one bit for each replica.ActorID.
type actorSet uint8

func (s actorSet) has(id replica.ActorID) bool { return s&(1<<id) != 0 }

// deliver puts the events that actor from has emitted into their mailboxes. The caller must hold that actor's
// turn lock. After releasing the lock, the caller must pass the returned actors to runOrWake.
func (d *driver) deliver(from replica.ActorID, events []replica.Event) (next actorSet) {
	for _, ev := range events {
		to := replica.ActorOf(ev)
		bit := actorSet(1) << to
		switch {
		case replica.CanWait(ev):
			d.mailboxes[to].addLazy(ev)
		case to == from || to == replica.ToLog || !d.lowLoad.Now() || !replica.Short(ev):
			next &^= bit
			d.mailboxes[to].put(ev)
		case d.mailboxes[to].add(ev):
			next |= bit
		}
	}
	return next
}

// turnsMax limits the consecutive turns that a goroutine runs inline before it returns to its own work.
const turnsMax = 8

// runOrWake ensures that the given actors' mailboxes are drained. Under low load it runs an idle actor's turn
// on the calling goroutine; otherwise it wakes the actor's own goroutine. It never waits for a turn's lock.
func (d *driver) runOrWake(next actorSet) {
	for taken := 0; next != 0; taken++ {
		id := replica.ToApply
		if next.has(replica.ToCore) {
			id = replica.ToCore
		}
		next &^= 1 << id
		t := &d.turns[id]
		if taken >= turnsMax || !d.lowLoad.Now() || !t.mu.TryLock() {
			d.mailboxes[id].signal()
			continue
		}
		next |= d.step(id, false)
		t.mu.Unlock()
	}
}

// submit queues a request for the core, and ensures that the core processes it.
func (d *driver) submit(r *replica.Request) {
	if d.mailboxes[replica.ToCore].submit(r) {
		d.runOrWake(1 << replica.ToCore)
	}
}

// enqueue queues a direct request for the core without waking it. Member.Begun later runs or wakes the core
// once for the whole batch.
func (d *driver) enqueue(r *replica.Request) {
	if d.mailboxes[replica.ToCore].submit(r) {
		d.pendingActors.Or(1 << replica.ToCore)
	}
}
