package state

import (
	"errors"
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/internal/statehash"
	"github.com/holdfast-db/holdfast/mvcc"
)

// Import is the initial content of a new cluster that is created from another cluster's data, for example from a
// backup. It holds everything that the other cluster's clients could see.
type Import struct {
	Store  *mvcc.Store
	Leases []Lease
	Alarms []Alarm // sorted; all have member ID 0, which means the whole cluster
	Auth   *auth.Table
	// Published holds the names and client URLs of members of the new cluster.
	Published []MemberAttributesRequest
}

// Content returns the client-visible data of s, for starting a new cluster. s must not be used
// afterwards. Conflict alarms are dropped. The other alarms get member ID 0 (the whole cluster), because a member
// that doesn't join the new cluster could never disarm its own alarm.
func (s *State) Content() *Import {
	in := &Import{Store: s.store, Auth: s.auth}
	s.AscendLeases(func(l Lease) bool {
		in.Leases = append(in.Leases, l)
		return true
	})
	for _, a := range s.alarms {
		if a.Kind != AlarmConflict && !slices.Contains(in.Alarms, Alarm{Kind: a.Kind}) {
			in.Alarms = append(in.Alarms, Alarm{Kind: a.Kind})
		}
	}
	slices.SortFunc(in.Alarms, compareAlarms)
	return in
}

// Hash returns a hash of the content. Equal imports have equal hashes.
func (in *Import) Hash() uint64 {
	h := statehash.Sum(in.Store.Hash()).Add(in.Auth.Hash())
	for _, l := range in.Leases {
		h = h.Add(uint64(l.ID)).Add(uint64(l.TTL)).Add(uint64(l.Remaining))
	}
	for _, a := range in.Alarms {
		h = h.Add(uint64(a.Kind))
	}
	return uint64(h)
}

// Bytes returns the size of the content, as [State.Bytes] counts it.
func (in *Import) Bytes() int64 { return in.Store.Bytes() + int64(len(in.Leases))*leaseBytes }

// ErrBadImport is wrapped by errors about an inconsistent [Import].
var ErrBadImport = errors.New("state: bad import")

// Begin returns the initial State of the new cluster, with the imported data and the given members, as if it had
// applied a log that ends at index and term. The State takes ownership of the data, so Begin may be called only
// once.
func (in *Import) Begin(index, term uint64, members []ConfigMember) (*State, error) {
	s := New(Options{})
	s.applied, s.term = index, term
	s.store, s.auth, s.alarms = in.Store, in.Auth, in.Alarms
	for _, l := range in.Leases {
		if l.ID == 0 || l.TTL > LeaseTTLMax || s.leases.Exists(l.ID) {
			return nil, fmt.Errorf("%w: lease %+v", ErrBadImport, l)
		}
		l.Since = 0 // an index in the other cluster's log would make this cluster's checkpoints look stale
		s.leases.set(l)
	}
	if err := s.attachAll(); err != nil {
		return nil, err
	}
	s.members.setConfig(members)
	for i := range in.Published {
		if err := s.members.publish(&in.Published[i]); err != nil {
			return nil, fmt.Errorf("%w: member %x: %w", ErrBadImport, in.Published[i].Member, err)
		}
	}
	return s, nil
}

// attachAll rebuilds the list of each lease's keys after an import, from the lease IDs stored with the keys. It
// fails if a key names a lease that doesn't exist.
func (s *State) attachAll() error {
	if err := s.leases.attachAll(s.store); err != nil {
		return fmt.Errorf("%w: %w", ErrBadImport, err)
	}
	return nil
}

// raiseTo raises the store's revision to at least floor (see Membership.RevisionFloor), and compacts the store at the
// new revision. A floor of 0 means no change.
func (s *State) raiseTo(floor int64) error {
	switch by := floor - s.store.Revision(); {
	case floor == 0:
		return nil
	case by > 0:
		return s.store.Raise(by)
	}
	// The floor, which is derived from a clock, is not above the restored revision. Raise the revision by a large
	// fixed amount instead, to get past the revisions that clients are likely to have seen.
	return s.store.Raise(1e9)
}
