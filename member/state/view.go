package state

import (
	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/mvcc"
)

// View is an immutable snapshot of the state after one log entry, and is safe for concurrent use. As long as a
// View is referenced, its data stays in memory even if the State has since overwritten or deleted that data.
type View struct {
	// KV is the view of keys and their history.
	KV *mvcc.View

	applied, term uint64
	leases        *leaseTable
	alarms        alarms
	members       []Member
	auth          *auth.View
}

// View returns a view of the current state. It takes about a microsecond, and returns the same view
// until the state changes.
func (s *State) View() *View {
	if s.view == nil {
		s.view = &View{
			KV:      s.store.View(),
			applied: s.applied,
			term:    s.term,
			leases:  s.leases.share(),
			alarms:  s.alarms,
			members: s.members.list(),
			auth:    s.auth.Share(),
		}
	}
	return s.view
}

// AppliedIndex returns the index of the last entry that the view contains.
func (v *View) AppliedIndex() uint64 { return v.applied }

// AppliedTerm returns the term of the entry at AppliedIndex.
func (v *View) AppliedTerm() uint64 { return v.term }

// Revision returns the store's revision.
func (v *View) Revision() int64 { return v.KV.Revision() }

// CompactRevision returns the revision at which the history was compacted.
func (v *View) CompactRevision() int64 { return v.KV.CompactRevision() }

// Bytes returns the logical size that counts toward the quota (see [State.Bytes]).
func (v *View) Bytes() int64 { return v.KV.Bytes() + int64(v.leases.byID.Len())*leaseBytes }

// Lease returns the lease with the given ID, if it exists.
func (v *View) Lease(id int64) (Lease, bool) { return v.leases.get(id) }

// LeaseCount returns the number of leases.
func (v *View) LeaseCount() int { return v.leases.byID.Len() }

// AscendLeases calls visit for each lease in ID order, until visit returns false.
func (v *View) AscendLeases(visit func(Lease) bool) {
	v.leases.byID.Ascend(func(l Lease) bool { return visit(l) })
}

// WithoutKeys returns a copy of the view that keeps no keys or values in memory, for callers that need only the
// rest of the state. The copy's KV is nil, and its leases have no keys.
func (v *View) WithoutKeys() *View {
	rest, leases := *v, newLeaseTable()
	leases.byID = v.leases.byID
	rest.KV, rest.leases = nil, &leases
	return &rest
}

// LeaseKeys returns copies of the keys of a lease, sorted.
func (v *View) LeaseKeys(id int64) [][]byte { return v.leases.keysOf(id) }

// Alarms returns the raised alarms, sorted by member and kind. The caller must not modify the result.
func (v *View) Alarms() []Alarm { return v.alarms }

// Members returns the members, sorted by ID. The caller must not modify the result.
func (v *View) Members() []Member { return v.members }

// Auth returns the users, roles and permissions.
func (v *View) Auth() *auth.View { return v.auth }
