package replica

import (
	"time"

	"github.com/holdfast-db/holdfast/member/internal/expiry"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
)

// This file connects the apply actor to package expiry, which decides when leases expire.

func expiryConfig(cfg *Config) expiry.Config {
	return expiry.Config{
		TickLength:          cfg.tickLength(),
		LateTicks:           uint64(cfg.LateTicks),
		HeartbeatTicks:      uint64(cfg.HeartbeatTicks),
		ElectionTicks:       uint64(cfg.ElectionTicks),
		RequestTimeoutTicks: uint64(cfg.RequestTimeoutTicks),
		CheckpointTicks:     uint64(cfg.CheckpointTicks),
	}
}

// checkLead starts to track lease deadlines once this member is the leader and has applied an entry of its own term.
// At that point the state contains every lease that an earlier leader granted.
func (a *Apply) checkLead() {
	if a.leadTerm == 0 || a.lessor.Term() == a.leadTerm || raft.Term(a.state.AppliedTerm()) != a.leadTerm {
		return
	}
	a.lessor.Lead(a.leadTerm, a.state)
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

// auditLease reports the end of a lease, with its last renewal.
func (a *Apply) auditLease(end state.LeaseEnd) {
	if a.cfg.LeaseAudit == nil {
		return
	}
	history := a.lessor.LastRemoved(end.Lease.TTL)
	last := LastRenewal{Age: history.Age}
	switch {
	case a.lessor.Term() == 0:
		last.Kind = RenewalUnknown
	case history.Renewed && history.Shifted:
		last.Kind = Renewed
	case history.Renewed:
		last.Kind = RenewedAt
	case history.Shifted:
		last.Kind = NotRenewedHere
	default:
		last.Kind = NeverRenewed
	}
	a.cfg.LeaseAudit(end, last)
}

// keepAlive renews a lease and returns the reply for the client. It fails unless this member still leads in
// round.Term, the term in which a quorum confirmed its leadership.
func (a *Apply) keepAlive(id int64, round *readyEvent) Reply {
	if !a.lessor.Leads(round.Term) {
		return Reply{Err: ErrLeaderChanged}
	}
	lease, ok := a.state.Lease(id)
	if !ok || a.lessor.Expiring(id) {
		return Reply{TTL: -1, Term: round.Term}
	}
	checkpointed := a.lessor.Renew(lease)
	reply := Reply{TTL: lease.TTL, GrantedTTL: lease.TTL, Term: round.Term}
	if checkpointed {
		reply.GrantedTTL = 0
	}
	return reply
}

// timeToLive returns a reply with a lease's remaining TTL. It fails unless this member still leads in round.Term, the
// term in which a quorum confirmed its leadership.
func (a *Apply) timeToLive(id int64, round *readyEvent) Reply {
	if !a.lessor.Leads(round.Term) {
		return Reply{Err: ErrLeaderChanged}
	}
	lease, ok := a.state.Lease(id)
	if !ok {
		return Reply{TTL: -1, Term: round.Term}
	}
	return Reply{TTL: a.lessor.TTL(id), GrantedTTL: lease.TTL, Term: round.Term}
}

// expireLeases proposes the revocation of expired leases. It runs in Flush, so that the lessor knows the renewals that
// have arrived with a tick.
func (a *Apply) expireLeases(out *Output) {
	var commands []state.Encoded
	for _, id := range a.lessor.Expire(a.state) {
		commands = append(commands, a.leaseCommand(&state.LeaseRevokeRequest{ID: id, Expired: true}))
	}
	if len(commands) > 0 {
		out.Events = append(out.Events, proposeEvent{Term: a.lessor.Term(), Commands: commands})
	}
}

// checkpointLeases proposes the lease checkpoints that are due.
func (a *Apply) checkpointLeases(out *Output) {
	if list := a.lessor.Checkpoint(a.state); len(list) > 0 {
		command := a.leaseCommand(&state.LeaseCheckpointRequest{AsOf: a.state.AppliedIndex(), Checkpoints: list})
		out.Events = append(out.Events, proposeEvent{Term: a.lessor.Term(), Commands: []state.Encoded{command}})
	}
}

// leaseCommand encodes a decision of the lessor, with the term in which the decision is valid.
func (a *Apply) leaseCommand(body state.Body) state.Encoded {
	return state.Encoded{Term: uint64(a.lessor.Term()), Body: state.AppendBody(nil, body)}
}
