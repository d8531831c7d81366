package model

import (
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/mvcc/mvccmodel"
)

// Model is the expected state of a member. It extends the naive key-value store that the tests of mvcc also use
// with leases, users and roles. It shares no logic with mvcc or member/state.
type Model struct {
	*mvccmodel.Store
	Index   uint64 // the index of the entry that is being applied
	Granted map[int64]*Lease
	Auth    AuthHistory
}

// Lease describes a granted lease. The Store tracks the lease's keys.
type Lease struct {
	ID, TTL int64
	// Remaining is the remaining TTL at the last checkpoint, in seconds, or 0. Since is the index of the entry that
	// granted the lease or last cleared its checkpoint. Checkpoints taken before Since are ignored.
	Remaining int64
	Since     uint64
}

func New() *Model {
	return &Model{Store: mvccmodel.New(), Granted: map[int64]*Lease{}, Auth: newAuthHistory()}
}

// Apply authorizes and executes one command. term is the term of the command's entry.
func (m *Model) Apply(c *state.Encoded, body state.Body, term uint64) state.Result {
	r := state.Result{Err: m.permit(c.Caller, body)}
	if r.Err == nil {
		r = m.run(c, body, term)
	}
	r.Revision = m.Revision
	return r
}

func (m *Model) run(c *state.Encoded, body state.Body, term uint64) (r state.Result) {
	switch b := body.(type) {
	case *mvcc.PutRequest:
		r.Put, r.Err = m.Put(b)
	case *mvcc.DeleteRangeRequest:
		r.Delete = m.DeleteRange(b)
	case *mvcc.TxnRequest:
		r.Txn, r.Err = m.Txn(b)
	case *state.CompactRequest:
		r.Err = m.Compact(b.Revision)
	case *state.LeaseGrantRequest:
		return m.applyGrant(b)
	case *state.LeaseRevokeRequest:
		r.Err = m.applyRevoke(b, c.Term != term)
	case *state.LeaseCheckpointRequest:
		m.applyCheckpoint(b)
	case *state.MemberAttributesRequest, *state.AlarmRequest:
		// The model doesn't track member attributes or alarms.
	case auth.Change:
		r.Err = m.ChangeAuth(b)
	default:
		panic(fmt.Sprintf("sim: command %T", body))
	}
	return r
}

func (m *Model) applyGrant(b *state.LeaseGrantRequest) state.Result {
	if m.Granted[b.ID] != nil {
		return state.Result{Err: state.ErrLeaseExists}
	}
	m.Granted[b.ID] = &Lease{ID: b.ID, TTL: b.TTL, Since: m.Index}
	m.Leases[b.ID] = map[string]bool{}
	return state.Result{Lease: &state.LeaseGrantRequest{ID: b.ID, TTL: b.TTL}}
}

func (m *Model) applyCheckpoint(b *state.LeaseCheckpointRequest) {
	for _, c := range b.Checkpoints {
		switch l := m.Granted[c.ID]; {
		case l == nil:
		case c.Remaining == 0:
			l.Remaining, l.Since = 0, m.Index
		case l.Since <= b.AsOf:
			l.Remaining = c.Remaining
		}
	}
}

func (m *Model) applyRevoke(b *state.LeaseRevokeRequest, stale bool) error {
	switch {
	case b.Expired && stale:
		return state.ErrStaleTerm
	case m.Granted[b.ID] == nil:
		return state.ErrLeaseNotFound
	}
	m.DeleteKeys(m.keysOf(b.ID))
	delete(m.Granted, b.ID)
	delete(m.Leases, b.ID)
	return nil
}

// keysOf lists the keys that are attached to a lease, in order.
func (m *Model) keysOf(lease int64) (keys [][]byte) {
	for key := range m.Leases[lease] {
		keys = append(keys, []byte(key))
	}
	slices.SortFunc(keys, slices.Compare)
	return keys
}

// TimesPut counts the puts of each value. It ignores puts that keep the key's current value.
func (m *Model) TimesPut() map[string]int {
	times := map[string]int{}
	for i := range m.Changes {
		if c := &m.Changes[i]; !c.Deleted() && !c.ValueKept {
			times[string(c.Value)]++
		}
	}
	return times
}
