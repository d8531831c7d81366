package expiry

import (
	"time"

	"github.com/holdfast-db/holdfast/member/state"
)

// waitingRenewal is the newest renewal of a lease that has yet to be served.
type waitingRenewal struct {
	request any    // serves only as an identity
	until   uint64 // tick of its deadline
}

// RenewalArrived defers the expiry of a lease until the request is served or times out, because a backlog of writes
// must not cost a client its lease. The request is any comparable value.
func (l *Lessor) RenewalArrived(id int64, request any) {
	until := l.now + l.cfg.RequestTimeoutTicks
	if d, ok := l.deadlines.get(id); ok && d.tick() < until {
		l.waiting[id] = waitingRenewal{request, until}
	}
}

// RenewalServed ends the deferral by a request, unless a newer renewal of the lease waits.
func (l *Lessor) RenewalServed(id int64, request any) {
	if l.waiting[id].request == request {
		delete(l.waiting, id)
	}
}

// deferRenewed postpones the first deadlines up to the tick `due` whose leases have a waiting renewal. It moves a
// deadline by at most a heartbeat interval, so that the renewal's TTL decides once the renewal is served.
func (l *Lessor) deferRenewed(due uint64) {
	for len(l.waiting) > 0 {
		first, _ := l.deadlines.queue.Min()
		until := l.waiting[first.id].until
		if first.tick() > due || until <= l.now || !l.Live(first.id) {
			return
		}
		l.deadlines.set(first.id, min(l.now+l.cfg.HeartbeatTicks, until))
	}
}

// Renew gives a lease its full TTL again. The new deadline is measured from now, not from the request's arrival,
// because the client may measure the TTL from when it receives the reply. Renew reports whether the lease has a
// checkpoint, which must be cleared before the client may rely on the renewal (checkpoint.go).
func (l *Lessor) Renew(lease state.Lease) (checkpointed bool) {
	l.deadlines.renew(lease.ID, l.now+l.cfg.leaseTicks(lease.TTL))
	return lease.Remaining > 0 || l.deadlines.checkpointed(lease.ID)
}

// History is the leader's knowledge of the renewals of a lease.
type History struct {
	// Renewed is true if this leader has served a renewal.
	Renewed bool
	// Shifted is true if neither the grant nor the last renewal has set the deadline (see leaseShifted).
	Shifted bool
	// Age is the time since the last renewal. It is set only if Renewed is true and Shifted is false.
	Age time.Duration
}

// LastRemoved returns the history of the lease that was deleted last, given its TTL. The time of the last renewal
// follows from the lease's deadline, so that a renewal stores nothing more.
func (l *Lessor) LastRemoved(ttl int64) History {
	d := l.deadlines.removed
	h := History{Renewed: d.bits&leaseRenewed != 0, Shifted: d.bits&leaseShifted != 0}
	if h.Renewed && !h.Shifted {
		h.Age = time.Duration(l.now+l.cfg.leaseTicks(ttl)-d.tick()) * l.cfg.TickLength
	}
	return h
}
