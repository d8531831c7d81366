package expiry

import (
	"math"
	"time"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
)

// Config holds the settings of a [Lessor]. Times are in ticks; replica.Config describes the fields of the same names.
type Config struct {
	TickLength                                                                     time.Duration
	LateTicks, HeartbeatTicks, ElectionTicks, RequestTimeoutTicks, CheckpointTicks uint64
}

func (c *Config) ticksPerSecond() uint64 { return uint64(max(time.Second/c.TickLength, 1)) }

// leaseTicks converts a TTL in seconds to ticks. It adds LateTicks, the most by which the lessor's clock can
// lag real time, so that the lease doesn't expire early.
func (c *Config) leaseTicks(seconds int64) uint64 {
	return uint64(max(seconds, 0))*c.ticksPerSecond() + c.LateTicks
}

// Leases is the replicated table of leases, which a Lessor only reads. [state.State] implements it.
type Leases interface {
	AscendLeasesFrom(id int64, visit func(state.Lease) bool)
	RevokeCost(id int64, limit time.Duration) time.Duration
}

// Lessor tracks lease deadlines while this member is the leader. On a follower it only counts ticks.
type Lessor struct {
	cfg    Config
	now    uint64 // ticks since the start
	stalls stalls
	pace   pace
	// expiries counts the leases that have expired since the start.
	expiries uint64

	// The remaining fields begin anew in each term.
	term      raft.Term // the term in which this member leads, or 0
	deadlines deadlines
	// waiting holds the renewals that defer an expiry, by lease. It is never ranged over.
	waiting     map[int64]waitingRenewal
	checkpoints checkpoints
}

// NewLessor returns the Lessor of a follower at tick 0.
func NewLessor(cfg Config) *Lessor { return &Lessor{cfg: cfg} }

// Tick advances the clock by the given number of ticks. Many ticks at once indicate a stall.
func (l *Lessor) Tick(passed uint64) {
	l.stalls.tick(l.now, passed, &l.cfg)
	l.pace.tick(passed, l.cfg.TickLength)
	l.now += passed
}

// Lead starts to track deadlines as the leader of term. The table must contain every lease that an earlier leader
// granted. Each lease gets its remaining TTL plus one election timeout.
func (l *Lessor) Lead(term raft.Term, leases Leases) {
	l.term = term
	l.deadlines = newDeadlines()
	l.waiting = map[int64]waitingRenewal{}
	l.checkpoints.wait(l.now, l.cfg.CheckpointTicks)
	grace := l.cfg.ElectionTicks
	leases.AscendLeasesFrom(math.MinInt64, func(lease state.Lease) bool {
		l.deadlines.set(lease.ID, l.now+l.cfg.leaseTicks(lease.RemainingTTL())+grace)
		return true
	})
}

// Follow discards all deadlines and stops tracking them, as only a leader tracks deadlines.
func (l *Lessor) Follow() {
	l.term = 0
	l.deadlines = deadlines{}
	l.waiting = nil
}

// Term returns the term of the last Lead, or 0 on a follower.
func (l *Lessor) Term() raft.Term { return l.term }

// Leads reports whether this member still leads in term. A renewal or a TTL may be served only if Leads holds for the
// term in which a quorum has confirmed the request.
func (l *Lessor) Leads(term raft.Term) bool { return l.term != 0 && l.term == term }

// Changed updates the deadline of a lease that the state machine has just created, changed or deleted.
// It does nothing on a follower.
func (l *Lessor) Changed(c state.LeaseChange) {
	if l.term == 0 {
		return
	}
	if c.Gone {
		l.deadlines.remove(c.Lease.ID)
		delete(l.waiting, c.Lease.ID)
		return
	}
	l.deadlines.extend(c.Lease.ID, l.now+l.cfg.leaseTicks(c.Lease.RemainingTTL()))
	if c.Lease.Remaining == 0 {
		l.deadlines.setCheckpointed(c.Lease.ID, false) // the state machine will ignore any checkpoint still in flight
	}
}

// Live reports whether the lease exists, and its expiry has not been proposed.
func (l *Lessor) Live(id int64) bool { return l.deadlines.live(id) }

// Expiring reports whether the lease's expiry has been proposed. The lease must then not be renewed.
func (l *Lessor) Expiring(id int64) bool { return l.deadlines.revoking(id) }

// Remaining returns the ticks until the lease expires. ok is false if the lease has no deadline on this member.
func (l *Lessor) Remaining(id int64) (ticks uint64, ok bool) { return l.deadlines.remaining(id, l.now) }

// TTL returns the remaining seconds of a lease, for a client.
func (l *Lessor) TTL(id int64) int64 {
	ticks, _ := l.Remaining(id)
	ticks -= min(ticks, l.cfg.LateTicks+1) // round down as etcd does: a new 90 s lease reports 89
	return int64(ticks / l.cfg.ticksPerSecond())
}

// WakeAt returns the tick from which the Lessor needs every tick, or math.MaxUint64.
func (l *Lessor) WakeAt() uint64 {
	due := uint64(math.MaxUint64)
	if l.term == 0 {
		return due
	}
	if l.cfg.CheckpointTicks != 0 {
		due = l.checkpoints.next
	}
	if first, ok := l.deadlines.queue.Min(); ok {
		// Wake up one election timeout before the earliest lease deadline. A stall in that period must delay the expiry
		// (see stalls), and a sleeping actor wouldn't notice the stall.
		due = min(due, first.tick()-min(first.tick(), l.cfg.ElectionTicks))
	}
	return due
}

// Stats describes a [Lessor], for metrics and for checks of leaks.
type Stats struct {
	Deadlines int
	Missed    int    // renewed leases whose expiry has been proposed, but not applied
	Expiries  uint64 // leases that have expired since the start
}

// Stats returns the present counts.
func (l *Lessor) Stats() Stats {
	return Stats{Deadlines: l.deadlines.count(), Missed: len(l.deadlines.missed), Expiries: l.expiries}
}
