package replica

import (
	"cmp"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/internal/sorted"
)

// lessor keeps the deadlines of leases, in ticks of this member, while this
// member leads. Deadlines are not replicated: a lease's only shared facts are
// its ID, TTL, checkpoint and keys (server/state).
//
// A lease never expires early, whatever the leaders do:
//
//   - a keep-alive is confirmed by a quorum round that began after the request
//     came, so a deposed leader can't promise time that its successor doesn't give;
//   - a new leader starts every lease afresh with its full TTL (or checkpointed
//     remainder) plus an election timeout, as etcd does;
//   - a revocation carries the term it was decided in and is void in another
//     (etcd #15247);
//   - a revocation never follows a new grant of the same ID in the log (revocations);
//   - a leader that stood still hears the renewals that wait before it ends what
//     came due meanwhile (gaps);
//   - once it is decided, keep-alives of that lease find it gone: one that
//     succeeded now would be overtaken by the revocation on its way.
type lessor struct {
	term raft.Term // leading in this term; 0: not leading
	// Both hold every deadline, and are nil while this member doesn't lead. The flags count in byID only.
	byID, queue *sorted.Set[leaseDeadline]
}

// leaseDeadline is a lease's deadline in 16 bytes: there may be tens of millions.
type leaseDeadline struct {
	id   int64
	bits uint64 // the tick, above the flags
}

const (
	// leaseRevoking: its revocation was proposed and will be until it is applied.
	leaseRevoking = 1 << iota
	// leaseCheckpointed: a checkpoint was proposed since the lease's TTL was last its own.
	leaseCheckpointed

	leaseFlagBits = iota
	leaseFlags    = 1<<leaseFlagBits - 1
)

func (d leaseDeadline) tick() uint64 { return d.bits >> leaseFlagBits }

// lead makes the lessor primary for a term, without any deadline yet.
func (l *lessor) lead(term raft.Term) {
	*l = lessor{
		term: term,
		byID: sorted.New(func(a, b leaseDeadline) int { return cmp.Compare(a.id, b.id) }),
		// By tick, then ID, so that expiry is the same in every run.
		queue: sorted.New(func(a, b leaseDeadline) int {
			if a.tick() != b.tick() {
				return cmp.Compare(a.tick(), b.tick())
			}
			return cmp.Compare(a.id, b.id)
		}),
	}
}

// follow forgets all deadlines.
func (l *lessor) follow() { *l = lessor{} }

// count is the number of deadlines.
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

// set gives a lease a deadline, later or earlier than it had.
func (l *lessor) set(id int64, tick uint64) {
	old, had := l.get(id)
	l.replace(old, had, id, tick)
}

// extend moves a deadline, never to an earlier tick.
func (l *lessor) extend(id int64, tick uint64) {
	if old, had := l.get(id); !had || old.tick() < tick {
		l.replace(old, had, id, tick)
	}
}

// replace keeps the flags of old.
func (l *lessor) replace(old leaseDeadline, had bool, id int64, tick uint64) {
	if had {
		l.queue.Delete(old)
	}
	d := leaseDeadline{id: id, bits: tick<<leaseFlagBits | old.bits&leaseFlags}
	l.byID.Put(d)
	l.queue.Put(d)
}

// remove forgets a lease.
func (l *lessor) remove(id int64) {
	if d, had := l.byID.Delete(leaseDeadline{id: id}); had {
		l.queue.Delete(d)
	}
}

// remaining returns the ticks until the deadline, 0 if it has passed.
func (l *lessor) remaining(id int64, now uint64) (ticks uint64, ok bool) {
	d, ok := l.get(id)
	if !ok || d.tick() <= now || d.bits&leaseRevoking != 0 {
		return 0, ok
	}
	return d.tick() - now, true
}

// ending reports whether the lease's revocation is on its way.
func (l *lessor) ending(id int64) bool {
	d, _ := l.get(id)
	return d.bits&leaseRevoking != 0
}

// checkpointed reports what setCheckpointed was last told.
func (l *lessor) checkpointed(id int64) bool {
	d, _ := l.get(id)
	return d.bits&leaseCheckpointed != 0
}

// setCheckpointed notes whether a checkpoint of a lease with a deadline may be on its way.
func (l *lessor) setCheckpointed(id int64, on bool) {
	if d, ok := l.get(id); ok && on != (d.bits&leaseCheckpointed != 0) {
		d.bits ^= leaseCheckpointed
		l.byID.Put(d)
	}
}

// expired returns a lease whose deadline was due by a tick and puts its next try at
// another, in case the revocation is lost. again is true for such a retry.
func (l *lessor) expired(due, retry uint64) (id int64, again, ok bool) {
	if l.term == 0 {
		return 0, false, false
	}
	first, ok := l.queue.Min()
	if !ok || first.tick() > due {
		return 0, false, false
	}
	d, _ := l.get(first.id)
	again = d.bits&leaseRevoking != 0
	d.bits |= leaseRevoking
	l.replace(d, true, d.id, retry)
	return d.id, again, true
}
