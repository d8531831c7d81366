package replica

import (
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/state"
)

// checkLead makes the lessor primary once this member leads and has applied an
// entry of its term: then it holds every lease that any earlier leader granted.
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

// leaseTicks is how many ticks after now a lease ends: its TTL and what this
// member's clock may lag behind.
func (a *Apply) leaseTicks(seconds int64) uint64 {
	perSecond := uint64(max(1_000_000/a.cfg.TickMicros, 1))
	return uint64(max(seconds, 0))*perSecond + uint64(a.cfg.LateTicks)
}

func (a *Apply) seconds(ticks uint64) int64 {
	perSecond := uint64(max(1_000_000/a.cfg.TickMicros, 1))
	return int64(ticks / perSecond)
}

// leaseChanged follows what the state machine applies.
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
		a.lessor.setCheckpointed(c.Lease.ID, false) // what is on its way is void
	}
}

// keepAlive renews a lease, on the leader of the round's term. The deadline
// counts from now: the client may count from when it gets the answer.
func (a *Apply) keepAlive(id int64, round *readyEvent) Reply {
	if a.lessor.term == 0 || a.lessor.term != round.Term {
		return Reply{Err: ErrLeaderChanged}
	}
	lease, ok := a.state.Lease(id)
	if !ok || a.lessor.ending(id) {
		return Reply{TTL: -1, Term: round.Term}
	}
	a.lessor.extend(id, a.now+a.leaseTicks(lease.TTL))
	reply := Reply{TTL: lease.TTL, GrantedTTL: lease.TTL, Term: round.Term}
	if lease.Remaining > 0 || a.lessor.checkpointed(id) {
		reply.GrantedTTL = 0
	}
	return reply
}

// timeToLive returns what remains of a lease, on the leader.
func (a *Apply) timeToLive(id int64, round *readyEvent) Reply {
	if a.lessor.term == 0 || a.lessor.term != round.Term {
		return Reply{Err: ErrLeaderChanged}
	}
	lease, ok := a.state.Lease(id)
	if !ok {
		return Reply{TTL: -1, Term: round.Term}
	}
	ticks, _ := a.lessor.remaining(id, a.now)
	ticks -= min(ticks, uint64(a.cfg.LateTicks)+1) // whole seconds that are left, as in etcd: 89 of 90 at once
	return Reply{TTL: a.seconds(ticks), GrantedTTL: lease.TTL, Term: round.Term}
}

// leasesPerTick are ended at most with one tick event: up to 20,000 a second at the
// default tick, in one entry each time. A member that is slow to apply them takes
// fewer events, and so proposes fewer.
const leasesPerTick = 200

// expireLeases proposes the revocation of leases that ran out, a bounded number at
// a time.
func (a *Apply) expireLeases(out *Output) {
	var commands []state.Encoded
	retry := uint64(2 * a.cfg.ElectionTicks)
	due := a.gaps.due(a.now)
	for len(commands) < leasesPerTick {
		id, again, ok := a.lessor.expired(due, a.now+retry)
		if !ok {
			break
		}
		if !again {
			a.expiries++
		}
		body := state.AppendBody(nil, &state.LeaseRevokeRequest{ID: id, Expired: true})
		commands = append(commands, state.Encoded{Term: uint64(a.lessor.term), Body: body})
	}
	if len(commands) > 0 {
		out.Events = append(out.Events, proposeEvent{Term: a.lessor.term, Commands: commands})
	}
}
