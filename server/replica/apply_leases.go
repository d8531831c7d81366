package replica

import (
	"time"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/state"
)

// checkLead starts to track lease deadlines once this member is the leader and has applied an entry of its own term.
// At that point the state contains every lease that an earlier leader granted. Each lease gets its remaining TTL plus
// one election timeout.
func (a *Apply) checkLead() {
	if a.leadTerm == 0 || a.lessor.term == a.leadTerm || raft.Term(a.state.AppliedTerm()) != a.leadTerm {
		return
	}
	a.lessor.lead(a.leadTerm)
	a.checkpoints.wait(a.now, uint64(a.cfg.CheckpointTicks))
	grace := uint64(a.cfg.ElectionTicks)
	a.state.AscendLeases(func(l state.Lease) bool {
		a.lessor.set(l.ID, a.now+a.leaseTicks(l.RemainingTTL())+grace)
		return true
	})
}

// leaseTicks converts a TTL in seconds to ticks. It adds Config.LateTicks, the most by which this actor's clock can
// lag real time, so that the lease doesn't expire early.
func (a *Apply) leaseTicks(seconds int64) uint64 {
	return uint64(max(seconds, 0))*a.cfg.ticksPerSecond() + uint64(a.cfg.LateTicks)
}

func (a *Apply) seconds(ticks uint64) int64 {
	return int64(ticks / a.cfg.ticksPerSecond())
}

// leaseChanged updates the leader's deadline for a lease that the state machine has just created, changed or deleted.
// It does nothing on a follower.
func (a *Apply) leaseChanged(c state.LeaseChange) {
	if a.lessor.term == 0 {
		return
	}
	if c.Gone {
		a.lessor.remove(c.Lease.ID)
		return
	}
	a.lessor.extend(c.Lease.ID, a.now+a.leaseTicks(c.Lease.RemainingTTL()))
	if c.Lease.Remaining == 0 {
		a.lessor.setCheckpointed(c.Lease.ID, false) // the state machine will ignore any checkpoint still in flight
	}
}

// LastRenewal is a member's knowledge of the last renewal of a lease. Only the leader serves renewals.
type LastRenewal struct {
	Kind RenewalKind
	Age  time.Duration // set only for RenewedAt
}

// RenewalKind says how much is known about the last renewal of a lease.
type RenewalKind uint8

const (
	// RenewalUnknown: this member isn't the leader.
	RenewalUnknown RenewalKind = iota
	// NeverRenewed: the lease was granted in this leader's term, and no renewal has followed.
	NeverRenewed
	// NotRenewedHere: this leader has served no renewal in its term. An earlier leader may have.
	NotRenewedHere
	// Renewed: this leader has served a renewal, but the lease's deadline doesn't show when.
	Renewed
	// RenewedAt: this leader has served the last renewal, LastRenewal.Age ago.
	RenewedAt
)

// auditLease reports the end of a lease. The time of the last renewal follows from the lease's deadline, so that
// a renewal stores nothing more.
func (a *Apply) auditLease(end state.LeaseEnd) {
	if a.cfg.LeaseAudit == nil {
		return
	}
	kind, deadline := a.lessor.lastRenewal()
	last := LastRenewal{Kind: kind}
	if kind == RenewedAt {
		ticks := a.now + a.leaseTicks(end.Lease.TTL) - deadline
		last.Age = time.Duration(ticks) * time.Duration(a.cfg.TickMicros) * time.Microsecond
	}
	a.cfg.LeaseAudit(end, last)
}

// keepAlive renews a lease and returns the reply for the client. It fails unless this member still leads in
// round.Term, the term in which a quorum confirmed its leadership. The new deadline is measured from now, not from
// the request's arrival, because the client may measure the TTL from when it receives the reply.
func (a *Apply) keepAlive(id int64, round *readyEvent) Reply {
	if a.lessor.term == 0 || a.lessor.term != round.Term {
		return Reply{Err: ErrLeaderChanged}
	}
	lease, ok := a.state.Lease(id)
	if !ok || a.lessor.revoking(id) {
		return Reply{TTL: -1, Term: round.Term}
	}
	a.lessor.renew(id, a.now+a.leaseTicks(lease.TTL))
	reply := Reply{TTL: lease.TTL, GrantedTTL: lease.TTL, Term: round.Term}
	if lease.Remaining > 0 || a.lessor.checkpointed(id) {
		reply.GrantedTTL = 0
	}
	return reply
}

// timeToLive returns a reply with a lease's remaining TTL. It fails unless this member still leads in round.Term, the
// term in which a quorum confirmed its leadership.
func (a *Apply) timeToLive(id int64, round *readyEvent) Reply {
	if a.lessor.term == 0 || a.lessor.term != round.Term {
		return Reply{Err: ErrLeaderChanged}
	}
	lease, ok := a.state.Lease(id)
	if !ok {
		return Reply{TTL: -1, Term: round.Term}
	}
	ticks, _ := a.lessor.remaining(id, a.now)
	ticks -= min(ticks, uint64(a.cfg.LateTicks)+1) // round down as etcd does: a new 90 s lease reports 89
	return Reply{TTL: a.seconds(ticks), GrantedTTL: lease.TTL, Term: round.Term}
}

// leasesPerTick is the maximum number of leases that expire per TickEvent. At the default tick length,
// that is 20,000 per second, in one entry per tick. A member that applies revocations slowly handles
// fewer TickEvents, and therefore proposes fewer revocations.
const leasesPerTick = 200

// expiryPace limits the cost of expiries to half of the time. Expiries take no turns, so leases with many keys that
// expire together would otherwise fill the log ahead of all clients.
type expiryPace struct {
	ticked bool          // a tick has passed since the last expireLeases
	debt   time.Duration // the cost of the issued expiries that time hasn't paid for; negative if time is left
}

func (p *expiryPace) tick(passed uint64, cfg *Config) {
	share := time.Duration(cfg.TickMicros) * time.Microsecond / 2
	p.ticked, p.debt = true, max(p.debt-time.Duration(passed)*share, -share)
}

// expireLeases proposes the revocation of up to leasesPerTick expired leases. It runs at the end of a turn with a tick,
// so that it sees the renewals that have arrived with the tick.
func (a *Apply) expireLeases(out *Output) {
	if !a.expiry.ticked {
		return
	}
	a.expiry.ticked = false
	var commands []state.Encoded
	retry := uint64(2 * a.cfg.ElectionTicks)
	due := a.stalls.due(a.now)
	for len(commands) < leasesPerTick && a.expiry.debt < 0 {
		a.lessor.deferRenewed(due, a.now, uint64(a.cfg.HeartbeatTicks))
		id, again, ok := a.lessor.expired(due, a.now+retry)
		if !ok {
			break
		}
		if !again {
			a.expiries++
			a.expiry.debt += a.state.RevokeCost(id, expiryCostMax)
		}
		body := state.AppendBody(nil, &state.LeaseRevokeRequest{ID: id, Expired: true})
		commands = append(commands, state.Encoded{Term: uint64(a.lessor.term), Body: body})
	}
	if len(commands) > 0 {
		out.Events = append(out.Events, proposeEvent{Term: a.lessor.term, Commands: commands})
	}
}

// expiryCostMax limits the cost of one expiry, so that the next expiry waits at most twice that long.
const expiryCostMax = 500 * time.Millisecond
