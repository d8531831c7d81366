package expiry

import (
	"cmp"

	"github.com/holdfast-db/holdfast/member/internal/sorted"
)

// deadlines holds the deadline of every lease. The zero value is empty, and can only be read.
type deadlines struct {
	// byID and queue both contain every deadline: byID is ordered by lease ID, and queue by expiry tick.
	byID, queue *sorted.Set[leaseDeadline]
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

func newDeadlines() deadlines {
	return deadlines{
		missed: map[int64]uint64{},
		byID:   sorted.New(func(a, b leaseDeadline) int { return cmp.Compare(a.id, b.id) }),
		// Order by tick, then by ID, so that the order of expiry is deterministic.
		queue: sorted.New(func(a, b leaseDeadline) int {
			if a.tick() != b.tick() {
				return cmp.Compare(a.tick(), b.tick())
			}
			return cmp.Compare(a.id, b.id)
		}),
	}
}

// count returns the number of deadlines.
func (s *deadlines) count() int {
	if s.byID == nil {
		return 0
	}
	return s.byID.Len()
}

func (s *deadlines) get(id int64) (d leaseDeadline, ok bool) {
	if s.byID == nil {
		return d, false
	}
	return s.byID.Get(leaseDeadline{id: id})
}

// set sets a lease's deadline, which may be earlier than its current deadline.
func (s *deadlines) set(id int64, tick uint64) {
	old, had := s.get(id)
	old.bits |= leaseShifted
	s.replace(old, had, id, tick)
}

// extend sets a lease's deadline, unless its current deadline is later.
func (s *deadlines) extend(id int64, tick uint64) {
	old, had := s.get(id)
	if had {
		old.bits |= leaseShifted
	}
	if !had || old.tick() < tick {
		s.replace(old, had, id, tick)
	}
}

// renew is like extend, and records that a renewal is the cause.
func (s *deadlines) renew(id int64, tick uint64) {
	old, had := s.get(id)
	d := leaseDeadline{id: id, bits: old.bits&^leaseShifted | leaseRenewed}
	if old.tick() > tick {
		d.bits |= leaseShifted
	}
	if d != old || old.tick() < tick {
		s.replace(d, had, id, max(old.tick(), tick))
	}
}

// replace moves a lease's deadline to the given tick and keeps its flags. `old` and `had` are the results of s.get(id).
// The caller may set additional flags in `old`.
func (s *deadlines) replace(old leaseDeadline, had bool, id int64, tick uint64) {
	if had {
		s.queue.Delete(old)
	}
	d := leaseDeadline{id: id, bits: tick<<leaseFlagBits | old.bits&leaseFlags}
	s.byID.Put(d)
	s.queue.Put(d)
}

// remove discards a lease's deadline.
func (s *deadlines) remove(id int64) {
	d, had := s.byID.Delete(leaseDeadline{id: id})
	if had {
		s.queue.Delete(d)
	}
	if tick, ok := s.missed[id]; ok {
		d.bits = tick<<leaseFlagBits | d.bits&leaseFlags
		delete(s.missed, id)
	}
	s.removed = d
}

// live reports whether the lease exists, and its expiry has not been proposed.
func (s *deadlines) live(id int64) bool {
	d, ok := s.get(id)
	return ok && d.bits&leaseRevoking == 0
}

// remaining returns the ticks until the lease expires, or 0 if its deadline has passed or its revocation has been
// proposed. ok is false if the lease has no deadline on this member.
func (s *deadlines) remaining(id int64, now uint64) (ticks uint64, ok bool) {
	d, ok := s.get(id)
	if !ok || d.tick() <= now || d.bits&leaseRevoking != 0 {
		return 0, ok
	}
	return d.tick() - now, true
}

// revoking reports whether the lease's revocation has been proposed.
func (s *deadlines) revoking(id int64) bool {
	d, _ := s.get(id)
	return d.bits&leaseRevoking != 0
}

// checkpointed reports whether a checkpoint of the lease's remaining TTL has been proposed since the lease last had
// its full TTL.
func (s *deadlines) checkpointed(id int64) bool {
	if !s.anyCheckpoint {
		return false
	}
	d, _ := s.get(id)
	return d.bits&leaseCheckpointed != 0
}

// setCheckpointed records whether a checkpoint of the lease may be in flight. It ignores unknown leases.
func (s *deadlines) setCheckpointed(id int64, on bool) {
	if d, ok := s.get(id); ok && on != (d.bits&leaseCheckpointed != 0) {
		d.bits ^= leaseCheckpointed
		s.replace(d, true, id, d.tick())
		s.anyCheckpoint = true
	}
}

// expired returns the ID of a lease whose deadline is at or before the tick `due`, or ok = false if there is none. It
// marks the lease as being revoked, and moves the deadline to the tick `retry` in case the revocation is lost. `again`
// is true if the lease was already marked.
func (s *deadlines) expired(due, retry uint64) (id int64, again, ok bool) {
	if s.byID == nil {
		return 0, false, false
	}
	d, ok := s.queue.Min()
	if !ok || d.tick() > due {
		return 0, false, false
	}
	again = d.bits&leaseRevoking != 0
	if !again && d.bits&leaseRenewed != 0 {
		s.missed[d.id] = d.tick()
	}
	d.bits |= leaseRevoking
	s.replace(d, true, d.id, retry)
	return d.id, again, true
}
