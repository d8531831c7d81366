package replica

import (
	"cmp"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/internal/sorted"
)

// lessor tracks lease deadlines, in local ticks, while this member is the leader. Deadlines are not
// replicated; only a lease's ID, TTL, checkpoint and keys are (package state).
//
// These rules ensure that a lease never expires early, even across leader changes:
//
//   - A keep-alive is confirmed by a quorum round that began after the request arrived, so a deposed
//     leader can't grant time that its successor won't honor.
//   - A new leader restarts every lease with its full TTL (or checkpointed remainder) plus an election
//     timeout, as etcd does.
//   - An expiration carries the term in which it was decided, and is ignored in any other term (etcd
//     #15247).
//   - An expiration never follows a new grant of the same ID in the log (see revocations).
//   - After a stall, the leader processes queued keep-alives before it expires any lease (see stalls).
//   - A keep-alive that waits on the leader defers its lease's expiration (renewals.go).
//   - Once an expiration is proposed, keep-alives report that the lease doesn't exist. Otherwise a
//     keep-alive could succeed just before the revocation is applied.
type lessor struct {
	term raft.Term // the term in which this member leads, or 0
	// byID and queue both contain every deadline: byID is ordered by lease ID, and queue by expiry tick. Both are nil
	// unless this member is the leader.
	byID, queue *sorted.Set[leaseDeadline]
	// waiting holds the renewals that defer an expiry (renewals.go), by lease. It is never ranged over.
	waiting map[int64]waitingRenewal
	// missed holds the deadlines that renewed leases had before their expiry was proposed. It is never ranged over.
	missed map[int64]uint64
	// removed is the deadline that remove has discarded last, as it was before the expiry was proposed.
	removed leaseDeadline
	// anyCheckpoint is true once a lease has had the flag leaseCheckpointed. Until then, a renewal saves a lookup.
	anyCheckpoint bool
}

// leaseDeadline is a lease's deadline, packed into 16 bytes because there may be tens of millions of leases.
type leaseDeadline struct {
	id   int64
	bits uint64 // tick<<leaseFlagBits | flags
}

const (
	// leaseRevoking means that the lease's revocation has been proposed. It is retried until it is applied.
	leaseRevoking = 1 << iota
	// leaseCheckpointed means that the lease's remaining TTL has been proposed for the log (a checkpoint) since the
	// lease last had its full TTL.
	leaseCheckpointed
	// leaseRenewed means that this leader has served a renewal.
	leaseRenewed
	// leaseShifted means that neither the grant nor the last renewal has set the deadline, but a change of leader, a
	// checkpoint or a waiting renewal. No decision depends on this flag or on leaseRenewed.
	leaseShifted

	leaseFlagBits = iota
	leaseFlags    = 1<<leaseFlagBits - 1
)

func (d leaseDeadline) tick() uint64 { return d.bits >> leaseFlagBits }

// lead resets the lessor when this member becomes the leader of term. The caller then adds the deadlines.
func (l *lessor) lead(term raft.Term) {
	*l = lessor{
		term: term, waiting: map[int64]waitingRenewal{}, missed: map[int64]uint64{},
		byID: sorted.New(func(a, b leaseDeadline) int { return cmp.Compare(a.id, b.id) }),
		// Order by tick, then by ID, so that the order of expiry is deterministic.
		queue: sorted.New(func(a, b leaseDeadline) int {
			if a.tick() != b.tick() {
				return cmp.Compare(a.tick(), b.tick())
			}
			return cmp.Compare(a.id, b.id)
		}),
	}
}

// follow discards all deadlines and stops tracking them, as only a leader tracks deadlines.
func (l *lessor) follow() { *l = lessor{} }

// count returns the number of deadlines.
func (l *lessor) count() int {
	if l.term == 0 {
		return 0
	}
	return l.byID.Len()
}

func (l *lessor) get(id int64) (d leaseDeadline, ok bool) {
	if l.term == 0 {
		return d, false
	}
	return l.byID.Get(leaseDeadline{id: id})
}

// set sets a lease's deadline, which may be earlier than its current deadline.
func (l *lessor) set(id int64, tick uint64) {
	old, had := l.get(id)
	old.bits |= leaseShifted
	l.replace(old, had, id, tick)
}

// extend sets a lease's deadline, unless its current deadline is later.
func (l *lessor) extend(id int64, tick uint64) {
	old, had := l.get(id)
	if had {
		old.bits |= leaseShifted
	}
	if !had || old.tick() < tick {
		l.replace(old, had, id, tick)
	}
}

// renew is like extend, and records that a renewal is the cause.
func (l *lessor) renew(id int64, tick uint64) {
	old, had := l.get(id)
	d := leaseDeadline{id: id, bits: old.bits&^leaseShifted | leaseRenewed}
	if old.tick() > tick {
		d.bits |= leaseShifted
	}
	if d != old || old.tick() < tick {
		l.replace(d, had, id, max(old.tick(), tick))
	}
}

// replace moves a lease's deadline to the given tick and keeps its flags. `old` and `had` are the results of l.get(id).
// The caller may set additional flags in `old`.
func (l *lessor) replace(old leaseDeadline, had bool, id int64, tick uint64) {
	if had {
		l.queue.Delete(old)
	}
	d := leaseDeadline{id: id, bits: tick<<leaseFlagBits | old.bits&leaseFlags}
	l.byID.Put(d)
	l.queue.Put(d)
}

// remove discards a lease's deadline.
func (l *lessor) remove(id int64) {
	d, had := l.byID.Delete(leaseDeadline{id: id})
	if had {
		l.queue.Delete(d)
	}
	delete(l.waiting, id)
	if tick, ok := l.missed[id]; ok {
		d.bits = tick<<leaseFlagBits | d.bits&leaseFlags
		delete(l.missed, id)
	}
	l.removed = d
}

// lastRenewal describes the last renewal of the lease that was removed last. For RenewedAt, it also returns the
// deadline that the renewal set.
func (l *lessor) lastRenewal() (kind RenewalKind, deadline uint64) {
	if l.term == 0 {
		return RenewalUnknown, 0
	}
	switch l.removed.bits & (leaseRenewed | leaseShifted) {
	case leaseRenewed:
		return RenewedAt, l.removed.tick()
	case leaseRenewed | leaseShifted:
		return Renewed, 0
	case leaseShifted:
		return NotRenewedHere, 0
	}
	return NeverRenewed, 0
}

// live reports whether the lease exists, and its expiry has not been proposed.
func (l *lessor) live(id int64) bool {
	d, ok := l.get(id)
	return ok && d.bits&leaseRevoking == 0
}

// served ends the deferral by a renewal, unless a newer renewal of the lease waits.
func (l *lessor) served(r *Request) {
	if l.waiting[r.Lease].request == r {
		delete(l.waiting, r.Lease)
	}
}

// deferRenewed postpones the first deadlines up to the tick `due` whose leases have a waiting renewal. It moves a
// deadline by at most step ticks, so that the renewal's TTL decides once the renewal is served.
func (l *lessor) deferRenewed(due, now, step uint64) {
	for len(l.waiting) > 0 {
		first, _ := l.queue.Min()
		until := l.waiting[first.id].until
		if first.tick() > due || until <= now || !l.live(first.id) {
			return
		}
		l.set(first.id, min(now+step, until))
	}
}

// remaining returns the ticks until the lease expires, or 0 if its deadline has passed or its revocation has been
// proposed. ok is false if the lease has no deadline on this member.
func (l *lessor) remaining(id int64, now uint64) (ticks uint64, ok bool) {
	d, ok := l.get(id)
	if !ok || d.tick() <= now || d.bits&leaseRevoking != 0 {
		return 0, ok
	}
	return d.tick() - now, true
}

// revoking reports whether the lease's revocation has been proposed.
func (l *lessor) revoking(id int64) bool {
	d, _ := l.get(id)
	return d.bits&leaseRevoking != 0
}

// checkpointed reports whether a checkpoint of the lease's remaining TTL has been proposed since the lease last had
// its full TTL.
func (l *lessor) checkpointed(id int64) bool {
	if !l.anyCheckpoint {
		return false
	}
	d, _ := l.get(id)
	return d.bits&leaseCheckpointed != 0
}

// setCheckpointed records whether a checkpoint of the lease may be in flight. It ignores unknown leases.
func (l *lessor) setCheckpointed(id int64, on bool) {
	if d, ok := l.get(id); ok && on != (d.bits&leaseCheckpointed != 0) {
		d.bits ^= leaseCheckpointed
		l.replace(d, true, id, d.tick())
		l.anyCheckpoint = true
	}
}

// expired returns the ID of a lease whose deadline is at or before the tick `due`, or ok = false if there is none. It
// marks the lease as being revoked, and moves the deadline to the tick `retry` in case the revocation is lost. `again`
// is true if the lease was already marked.
func (l *lessor) expired(due, retry uint64) (id int64, again, ok bool) {
	if l.term == 0 {
		return 0, false, false
	}
	d, ok := l.queue.Min()
	if !ok || d.tick() > due {
		return 0, false, false
	}
	again = d.bits&leaseRevoking != 0
	if !again && d.bits&leaseRenewed != 0 {
		l.missed[d.id] = d.tick()
	}
	d.bits |= leaseRevoking
	l.replace(d, true, d.id, retry)
	return d.id, again, true
}
