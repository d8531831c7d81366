package state

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/member/internal/statehash"
)

// ConfigMember is a member in raft's configuration.
type ConfigMember struct {
	ID uint64
	// Incarnation identifies the member's disk, and changes if the disk is replaced. It is 0 if the configuration
	// doesn't record it yet.
	Incarnation uint64
	PeerURLs    []string
	Learner     bool
}

// Membership is a committed Raft configuration, in the form that [State.ApplyConfig] takes.
type Membership struct {
	Members []ConfigMember
	// Context is the encoded RequestID of the request that changed the
	// configuration (AppendRequestID), or empty.
	Context []byte
	// Final is false for a joint configuration, the intermediate step of a membership change in which both the old
	// and the new voters must agree.
	Final bool
	// RevisionFloor, if not 0, raises the store's revision to at least this value and compacts the store at the
	// new revision. A cluster that was restored from a backup uses it to avoid reusing revisions that clients have
	// already seen.
	RevisionFloor int64
}

// memberRow is the member table's entry for one member: its description, the ID of its disk, and the record of its
// applied requests. All three are deleted when the member is removed.
type memberRow struct {
	Member
	incarnation uint64 // the ID of the member's disk; 0 if the configuration doesn't record it yet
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

// memberTable lists the cluster's members. It combines Raft's configuration with the name and client URLs that
// each member announces through the log.
//
// The initial configuration is not in the log, so a member that joins later and replays the log doesn't have it.
// The table therefore treats the membership as unknown until the first configuration entry is applied, and adds a row
// for every member that a command names. That way, no command's result depends on the configuration with which a
// replica was started. (The first leader appends a configuration entry within its first second, to record the IDs of
// the members' disks.)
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
	initial   []ConfigMember // what list() reports until the first configuration entry; not replicated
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

// findOrAdd returns the row for a member ID that appears in a command. Before the first configuration entry, the
// membership is unknown, so findOrAdd adds the row if it is missing. After that entry, it returns nil for an ID that
// isn't a member.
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

// setConfig replaces the table's rows with the members of a new Raft configuration. A member that was already
// listed keeps its name and client URLs. It also keeps the record of its applied requests, unless its incarnation
// (the ID of its disk) has changed.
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

// updateRemoved updates t.removed for a new configuration, whose sorted rows are about to replace t.rows. It adds the
// members that are leaving the cluster, and drops those that are rejoining. The first configuration entry marks no
// member as removed, because the earlier rows were created by commands rather than by a configuration.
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

// publish stores the name and client URLs that a member has announced. It returns ErrMemberNotFound if the member
// is not in the cluster.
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

// markApplied records request id as applied, in the deduplication window of the member that received the request.
// It returns ErrDuplicate or ErrAmbiguous if the request was, or may have been, applied before. A removed member's
// window is deleted, so its delayed requests always fail with ErrAmbiguous.
func (t *memberTable) markApplied(id RequestID) error {
	row := t.findOrAdd(id.Member)
	if row == nil {
		return ErrAmbiguous
	}
	return row.window.markApplied(id)
}

// Applied reports whether a request has been applied or may have been. If so, applying it now could execute it twice.
// Once a configuration has been applied, the result is true for every request from a member outside the
// configuration, because the state keeps no record of such a member's requests.
func (s *State) Applied(id RequestID) bool {
	row := s.members.find(id.Member)
	if row == nil {
		return s.members.known
	}
	return row.window.applied(id)
}

// LatestRequest returns the highest ID among a member's applied requests. Boot and Seq are 0 if there is no such request.
func (s *State) LatestRequest(member uint64) RequestID {
	row := s.members.find(member)
	if row == nil {
		return RequestID{Member: member}
	}
	return RequestID{Member: member, Incarnation: row.window.incarnation, Boot: row.window.boot, Seq: row.window.high}
}

// Removed reports whether a member was removed from the cluster.
func (s *State) Removed(id uint64) bool {
	_, found := slices.BinarySearch(s.members.removed, id)
	return found
}

// RemovedMembers returns the sorted IDs of the removed members. The caller must not modify the result.
func (s *State) RemovedMembers() []uint64 { return s.members.removed }

// ApplyConfig applies a log entry that holds a Raft configuration. It updates the member table, and deletes the
// alarms and deduplication windows of removed members. The table is updated even if the client request behind the
// change is a duplicate, because Raft has already adopted the configuration. If m.Final is set and m.Context
// identifies a request, ApplyConfig also records that request as applied and calls reply. If m.Context can't be
// decoded, ApplyConfig returns an error and changes nothing.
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
	// Ignore the error, because the configuration has taken effect regardless. markApplied fails if, for example, a
	// member handled the request for its own removal.
	_ = s.members.markApplied(requester)
	if reply != nil {
		reply(requester, &Result{Revision: s.store.Revision(), Members: s.members.list()})
	}
	return nil
}
