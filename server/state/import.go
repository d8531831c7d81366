package state

import (
	"errors"
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/server/auth"
	"github.com/holdfast-db/holdfast/server/internal/statehash"
)

// Import is the initial content of a new cluster: all client-visible data of another cluster.
type Import struct {
	Store  *mvcc.Store
	Leases []Lease
	Alarms []Alarm // sorted; all have member ID 0
	Auth   *auth.Table
	// Published holds the names and client URLs of members of the new cluster.
	Published []MemberAttributesRequest
}

// Content returns the client-visible data of s, for starting a new cluster. s must not be used
// afterwards. All alarms get member ID 0 (the whole cluster), because a member that doesn't join the
// new cluster could never disarm its own alarm.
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

// ErrBadImport is wrapped by errors about an inconsistent [Import].
var ErrBadImport = errors.New("state: bad import")

// Begin returns the initial state of a cluster with the given members, as if it had applied a log that
// ends at index and term. Begin may be called only once.
func (in *Import) Begin(index, term uint64, members []ConfigMember) (*State, error) {
	s := New(Options{})
	s.applied, s.term = index, term
	s.store, s.auth, s.alarms = in.Store, in.Auth, in.Alarms
	for _, l := range in.Leases {
		if l.ID == 0 || l.TTL > LeaseTTLMax || s.leases.Exists(l.ID) {
			return nil, fmt.Errorf("%w: lease %+v", ErrBadImport, l)
		}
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

// attachAll attaches each key to the lease that its newest version names.
func (s *State) attachAll() error {
	if err := s.leases.attachAll(s.store); err != nil {
		return fmt.Errorf("%w: %w", ErrBadImport, err)
	}
	return nil
}

// raiseTo applies Membership.RevisionFloor.
func (s *State) raiseTo(floor int64) error {
	switch by := floor - s.store.Revision(); {
	case floor == 0:
		return nil
	case by > 0:
		return s.store.Raise(by)
	}
	return s.store.Raise(1e9) // the floor, derived from the leader's clock, is too low for the backup
}
