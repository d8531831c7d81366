package state

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/server/internal/statehash"
)

// ConfigMember is a member in raft's configuration.
type ConfigMember struct {
	ID uint64
	// Incarnation is the member's disk ID, or 0 if the configuration doesn't record it yet.
	Incarnation uint64
	PeerURLs    []string
	Learner     bool
}

// Membership is a committed configuration.
type Membership struct {
	Members []ConfigMember
	// Context is the encoded RequestID of the request that changed the
	// configuration (AppendRequestID), or empty.
	Context []byte
	// Final is false for a joint configuration, whose change isn't complete yet.
	Final bool
	// RevisionFloor, if not 0, raises the store's revision to at least this value and compacts the store at
	// the new revision.
	RevisionFloor int64
}

// memberRow is a member together with the state that is deleted when the member is removed.
type memberRow struct {
	Member
	incarnation uint64 // from the configuration; 0 if not recorded yet
	window      window
}

func (m *memberRow) hash(h statehash.Sum) statehash.Sum {
	h = h.Add(m.ID).Add(m.incarnation).AddString(m.Name)
	h = hashStrings(h, m.PeerURLs)
	h = hashStrings(h, m.ClientURLs)
	if m.Learner {
		h = h.Add(1)
	}
	return m.window.hash(h)
}

func hashStrings(h statehash.Sum, list []string) statehash.Sum {
	h = h.Add(uint64(len(list)))
	for _, s := range list {
		h = h.AddString(s)
	}
	return h
}

// memberTable joins Raft's configuration with the attributes that members publish.
//
// The initial configuration is not in the log, so a member that joins later and replays the log doesn't
// have it. Until the first configuration entry, known is therefore false, and every member that a
// command names gets a row. No command's result then depends on the configuration with which a replica
// was started. (The first leader appends a configuration entry within its first second, to record the
// incarnations.)
//
// Invariants:
//  1. rows is sorted by ID, without duplicates. If known is true, it holds the members of the
//     last configuration; otherwise, the members that commands have named.
//  2. removed holds the IDs of the members that were removed and not added again, sorted and
//     without duplicates. Messages from these members must be rejected.
//  3. published is nil or the cached result of list. It is never modified once returned.
type memberTable struct {
	rows      []*memberRow
	known     bool
	removed   []uint64
	initial   []ConfigMember // listed while known is false; not part of the replicated state
	published []Member
}

func (t *memberTable) search(id uint64) (at int, found bool) {
	return slices.BinarySearchFunc(t.rows, id, func(m *memberRow, id uint64) int { return cmp.Compare(m.ID, id) })
}

// find returns a member's row, or nil.
func (t *memberTable) find(id uint64) *memberRow {
	if at, found := t.search(id); found {
		return t.rows[at]
	}
	return nil
}

// findOrAdd returns the row of a member that a command names. For an unlisted member, it adds a row
// before the first configuration entry, and returns nil afterwards.
func (t *memberTable) findOrAdd(id uint64) *memberRow {
	at, found := t.search(id)
	switch {
	case found:
		return t.rows[at]
	case t.known:
		return nil
	}
	row := &memberRow{Member: Member{ID: id}}
	t.rows = slices.Insert(t.rows, at, row)
	return row
}

// setConfig replaces the rows with the members of a configuration. Members that remain keep their
// attributes. They also keep their deduplication window, unless their incarnation changes.
func (t *memberTable) setConfig(config []ConfigMember) {
	rows := make([]*memberRow, 0, len(config))
	for _, c := range config {
		row := t.find(c.ID)
		if row == nil {
			row = &memberRow{}
		}
		row.ID, row.Learner = c.ID, c.Learner
		row.PeerURLs = slices.Clone(c.PeerURLs)
		row.incarnation = c.Incarnation
		row.window.bind(c.Incarnation)
		rows = append(rows, row)
	}
	slices.SortFunc(rows, func(a, b *memberRow) int { return cmp.Compare(a.ID, b.ID) })
	t.updateRemoved(rows)
	for i := 1; i < len(rows); i++ {
		if rows[i-1].ID == rows[i].ID {
			panic(fmt.Sprintf("state: member %x twice in a configuration", rows[i].ID))
		}
	}
	t.rows, t.known, t.published = rows, true, nil
}

// updateRemoved updates t.removed for the new, sorted rows, before they replace t.rows. The first
// configuration entry removes nobody, because the earlier rows didn't come from a configuration.
func (t *memberTable) updateRemoved(rows []*memberRow) {
	listed := func(id uint64) bool {
		_, found := slices.BinarySearchFunc(rows, id, func(m *memberRow, id uint64) int { return cmp.Compare(m.ID, id) })
		return found
	}
	removed := slices.DeleteFunc(slices.Clone(t.removed), listed)
	for _, row := range t.rows {
		if t.known && !listed(row.ID) {
			removed = append(removed, row.ID)
		}
	}
	slices.Sort(removed)
	t.removed = removed
}

// publish records a member's attributes.
func (t *memberTable) publish(q *MemberAttributesRequest) error {
	row := t.findOrAdd(q.Member)
	if row == nil {
		return ErrMemberNotFound
	}
	row.Name, row.ClientURLs = q.Name, slices.Clone(q.ClientURLs)
	t.published = nil
	return nil
}

// list returns the members. The result is immutable and safe for concurrent use.
func (t *memberTable) list() []Member {
	if t.published != nil {
		return t.published
	}
	t.published = []Member{}
	if t.known {
		for _, row := range t.rows {
			t.published = append(t.published, row.Member)
		}
		return t.published
	}
	for _, c := range t.initial {
		m := Member{ID: c.ID, PeerURLs: c.PeerURLs, Learner: c.Learner}
		if row := t.find(c.ID); row != nil {
			m.Name, m.ClientURLs = row.Name, row.ClientURLs
		}
		t.published = append(t.published, m)
	}
	slices.SortFunc(t.published, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
	return t.published
}

// markApplied records a request in its member's deduplication window. A removed member has no window,
// so its delayed requests can't be checked and fail with ErrAmbiguous.
func (t *memberTable) markApplied(id RequestID) error {
	row := t.findOrAdd(id.Member)
	if row == nil {
		return ErrAmbiguous
	}
	return row.window.markApplied(id)
}

// Applied reports whether a request has been applied or may have been, so that applying it now could
// execute it twice. This holds for every request from a member that isn't in the configuration.
func (s *State) Applied(id RequestID) bool {
	row := s.members.find(id.Member)
	if row == nil {
		return s.members.known
	}
	return row.window.applied(id)
}

// Removed reports whether a member was removed from the cluster.
func (s *State) Removed(id uint64) bool {
	_, found := slices.BinarySearch(s.members.removed, id)
	return found
}

// RemovedMembers returns the sorted IDs of the removed members. The caller must not modify the result.
func (s *State) RemovedMembers() []uint64 { return s.members.removed }

// ApplyConfig applies a configuration entry. It updates the member table, and deletes the deduplication
// windows and alarms of removed members. Raft has already adopted the configuration, so it is applied
// even if its request is a duplicate. For a Final configuration, ApplyConfig also records the request
// as applied and calls reply. If m.Context can't be decoded, it returns an error and changes nothing.
func (s *State) ApplyConfig(index, term uint64, m Membership, reply func(RequestID, *Result)) error {
	requester, err := DecodeRequestID(m.Context)
	if err != nil {
		return fmt.Errorf("state: context of configuration %d: %w", index, err)
	}
	if err := s.raiseTo(m.RevisionFloor); err != nil {
		return fmt.Errorf("state: configuration %d: %w", index, err)
	}
	s.begin(index, term)
	s.members.setConfig(m.Members)
	s.alarms = s.alarms.without(func(a Alarm) bool {
		return a.Member != 0 && s.members.find(a.Member) == nil
	})
	if !m.Final || requester.Seq == 0 {
		return nil
	}
	_ = s.members.markApplied(requester) // may fail harmlessly, as when the requester removed itself
	if reply != nil {
		reply(requester, &Result{Revision: s.store.Revision(), Members: s.members.list()})
	}
	return nil
}
