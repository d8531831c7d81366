package replica

import (
	"slices"

	"github.com/holdfast-db/holdfast/member/state"
)

// A request's ID consists of the member, its disk's incarnation, a boot number and a sequence number. The ID routes a
// result to its client, and lets the state machine skip duplicates, so two requests must never share an ID.
//
// The first three parts don't suffice to tell two processes apart. A member that starts on an older copy of its disk
// repeats a boot number, and no peer may be able to notice. Two rules cover that case, and neither needs a clock:
//
//  1. Each process numbers its requests from a random point (firstSeq), so it doesn't repeat another process's IDs.
//  2. The state machine rejects an ID that precedes the member's latest applied ID. A process that finds such a later ID
//     in the state is overtaken. It continues after that ID, and submits its pending writes again:
//
//	apply: finds the later ID      ─ overtakenEvent ─▶   core: assigns IDs after it, and drops queued copies
//	apply: takes pending requests  ◀─ renumberedEvent ─
//	                               ─ retryEvent ─────▶   core: gives each write a new ID
//
// An overtaken process adopts the later ID's boot number, and never exceeds it. The next start, also of an older
// release, therefore needs no higher boot number than it needed before.

// firstSeq returns the sequence number after which a process numbers its requests, given the process's random nonce.
// The result has 55 bits, so it takes 8 bytes as a varint, and stays below leaseRequestBit.
func firstSeq(nonce uint64) uint64 { return nonce >> 9 }

// seqGap returns the distance that an overtaken process keeps from the later ID. The distance covers the requests that
// the other process may have left in the network. It is random, because a third process may find the same ID.
func seqGap(nonce uint64) uint64 { return 2*state.WindowSize + nonce&(1<<48-1) }

// overtakenEvent (apply → core) reports that the state has the ID Latest, which another process of this member has issued.
type overtakenEvent struct{ Latest state.RequestID }

// renumberedEvent (core → apply) reports that the IDs of all further requests follow Origin.
type renumberedEvent struct{ Origin state.RequestID }

func (overtakenEvent) actor() ActorID  { return ToCore }
func (renumberedEvent) actor() ActorID { return ToApply }

// assignIDs gives each new request its ID, just before it is proposed or forwarded. The state machine detects
// duplicates only within a limited window of sequence numbers. Assigning IDs this late keeps requests that are
// rejected earlier from using up that window.
func (c *Core) assignIDs(rs []*Request) {
	for _, r := range rs {
		if r.id.Seq == 0 {
			c.origin.Seq++
			r.id = c.origin
		}
	}
}

// releaseIDs undoes assignIDs for requests that were not proposed after all. A request that is being resent
// keeps its ID. The other IDs must be the most recently assigned.
func (c *Core) releaseIDs(rs []*Request) {
	for _, r := range rs {
		if !r.resent() && r.id.Seq != 0 {
			c.origin.Seq--
			r.id = state.RequestID{}
		}
	}
}

// overtakenBy returns the member's latest applied ID, and whether that ID is later than every ID of this process.
func (a *Apply) overtakenBy() (latest state.RequestID, overtaken bool) {
	latest = a.state.LatestRequest(a.origin.Member)
	later := latest.Boot > a.origin.Boot || latest.Boot == a.origin.Boot && latest.Seq >= a.pending.high
	return latest, later && latest.Incarnation == a.origin.Incarnation
}

// checkOvertaken asks the core for new IDs if this process is overtaken.
func (a *Apply) checkOvertaken(out *Output) {
	if latest, overtaken := a.overtakenBy(); overtaken && !a.renumbering {
		a.renumbering = true
		out.Events = append(out.Events, overtakenEvent{Latest: latest})
	}
}

// renumber makes the IDs of further requests follow the given ID.
func (c *Core) renumber(latest state.RequestID, out *Output) {
	c.origin.Boot = latest.Boot
	c.origin.Seq = max(c.origin.Seq, latest.Seq) + seqGap(c.node.Epoch().Nonce)
	c.pendingFrom = c.origin.Seq + 1
	c.admission.SetOrigin(c.origin)
	// A forward frame names one boot number for all its requests, so a queued copy would be sent under another ID.
	c.writes.dropCopies()
	// The leader's replies to forwarded lease requests name the former boot number, and would be ignored.
	c.reads.waiting = append(c.reads.waiting, c.leaseRequests.takeAll()...)
	out.Events = append(out.Events, renumberedEvent{Origin: c.origin})
}

// dropCopies removes the requests that wait to be resent. The apply actor holds their originals.
func (w *writeQueue) dropCopies() {
	localCopy := func(r *Request) bool { return r.forwardedBy == 0 && r.resent() }
	w.own = slices.DeleteFunc(w.own, localCopy)
	w.reconfigure = slices.DeleteFunc(w.reconfigure, localCopy)
	w.later = nil
	w.laterSeq = nil
	w.refusedSeq = nil
}

// retry queues a copy that is being resent, or a write that needs a new ID.
func (c *Core) retry(ev retryEvent) {
	switch r := ev.Request; {
	case r.resent() && r.id.Seq < c.pendingFrom: // the copy has a former ID
		c.writes.lastRetry = ev.Number
	case !r.resent() && c.unansweredWrites() >= c.cfg.PendingMax: // other writes have taken its place since Core.renumber
		c.writes.lastRetry = ev.Number
		c.admission.Completed(&r.turn)
		r.Done(Reply{Err: ErrTooManyRequests})
	default:
		c.writes.retry(ev, c.now)
	}
}

// renumbered ends the wait of all requests with the former IDs.
//
// A write is submitted again if it provably has no effect: this actor has seen every entry since the write was sent, and
// the state rejects the write's ID from now on. For any other request, the outcome is unknown. A snapshot may contain the
// write, and a membership change takes effect before the state machine checks its ID.
func (a *Apply) renumbered(origin state.RequestID, out *Output) {
	for _, r := range a.pending.restartAt(origin.Seq + 1) {
		if r.Kind != Write || r.id.Seq < a.restoredBelow || !a.state.Applied(r.id) {
			a.complete(r, Reply{Err: a.timeoutOf(r)})
			continue
		}
		r.id = state.RequestID{}
		r.duplicated = false
		a.lastRetry++
		out.Events = append(out.Events, retryEvent{Number: a.lastRetry, Request: r, Left: max(r.deadline, a.now) - a.now})
	}
	a.origin = origin
	a.renumbering = false
}
