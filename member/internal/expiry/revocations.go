package expiry

import (
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
)

// Revocations tracks the lease revocations that this leader has appended and not yet applied. A revocation is either a
// client's request or an expiry, which the leader issues when a lease's TTL runs out.
//
// The apply actor issues an expiry based on the applied state, but the expiry is appended after any unapplied entries,
// and names only the lease's ID. If those entries revoke the lease and grant the ID again, the expiry would revoke the
// new lease. The core discards such an expiry, as well as one that duplicates an unapplied expiry. If the lease
// survives those entries, the apply actor retries. A client's revocation without a new grant is no reason to discard an
// expiry: the revocation may fail, and a stream of failing requests must not keep a lease alive.
//
// Events from the apply actor arrive in order. When an expiry reaches the core, the revocations that were unapplied
// when it was issued are therefore still tracked. Entries of earlier terms need no tracking: no lease expires until
// they are all applied (see Lessor.Lead). The zero value is ready for use.
type Revocations struct {
	byLease map[int64]revocation // the last revocation of each lease
	order   []revocation         // all revocations, in index order
}

type revocation struct {
	lease int64
	index raft.Index // last entry of the batch in which the revocation was proposed
	// blocked is the log index that must be applied before the core accepts another expiry (a revocation that the
	// leader issues when the TTL runs out) for this lease. It is set when an expiry is proposed, and when a client's
	// revocation is followed by a new grant of the same lease ID.
	blocked raft.Index
}

// Proposed records the lease revocations among commands, and any grants that reuse the ID of a lease being revoked.
// The leader has just appended the commands in entries that end at the given index.
func (v *Revocations) Proposed(commands []state.Encoded, last raft.Index) {
	for i := range commands {
		encoded := commands[i].Body
		if !state.IsLeaseRevoke(encoded) && (len(v.order) == 0 || !state.IsLeaseGrant(encoded)) {
			continue
		}
		switch body, _ := state.DecodeBody(encoded); body := body.(type) {
		case *state.LeaseRevokeRequest:
			v.add(body, last)
		case *state.LeaseGrantRequest:
			if r, ok := v.byLease[body.ID]; ok {
				r.blocked = r.index
				v.byLease[body.ID] = r
			}
		}
	}
}

func (v *Revocations) add(q *state.LeaseRevokeRequest, index raft.Index) {
	r := revocation{lease: q.ID, index: index, blocked: v.byLease[q.ID].blocked}
	if q.Expired {
		r.blocked = index
	}
	if v.byLease == nil {
		v.byLease = map[int64]revocation{}
	}
	v.byLease[q.ID], v.order = r, append(v.order, r)
}

// Applied stops tracking the revocations at or before index, which the state machine has now applied.
func (v *Revocations) Applied(index raft.Index) {
	for ; len(v.order) > 0 && v.order[0].index <= index; v.order = v.order[1:] {
		if lease := v.order[0].lease; v.byLease[lease].index <= index {
			delete(v.byLease, lease)
		}
	}
	if len(v.order) == 0 {
		*v = Revocations{} // releases the memory of a mass expiry
	}
}

// Obsolete reports whether command is a lease expiry that must be discarded. That is the case if the entries after
// the applied index already expire the lease, or revoke it and grant a new lease with the same ID.
func (v *Revocations) Obsolete(command state.Encoded, applied raft.Index) bool {
	if len(v.order) == 0 || !state.IsLeaseRevoke(command.Body) {
		return false
	}
	body, _ := state.DecodeBody(command.Body)
	q, ok := body.(*state.LeaseRevokeRequest)
	return ok && v.byLease[q.ID].blocked > applied
}

// Pending reports whether an unapplied entry revokes the lease.
func (v *Revocations) Pending(lease int64) bool {
	_, ok := v.byLease[lease]
	return ok
}
