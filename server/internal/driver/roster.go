package driver

import (
	"context"
	"crypto/rand"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/settings"
)

// ChangeMember implements api.Backend.
func (m *Member) ChangeMember(ctx context.Context, change replica.MemberChange) (*state.Result, error) {
	reply, err := m.ask(ctx, replica.Request{Kind: replica.ChangeMember, Body: replica.AppendMemberChange(nil, change)})
	return reply.Result, err
}

// NewMemberID implements api.Backend. The ID is random, because etcd's rule gives two requests within one second the
// same ID, and the second request could then list a removed member again.
func (m *Member) NewMemberID(peerURLs []string) uint64 {
	return settings.MemberID(peerURLs, rand.Text())
}

// Connected implements api.Backend.
func (m *Member) Connected(member uint64) (time.Duration, bool) {
	for _, row := range m.Links() {
		if row.ID == raft.NodeID(member) && row.Connected {
			return time.Since(row.ActiveSince), true
		}
	}
	return 0, false
}

// roster lists the current and the removed members of the cluster, according to the entries that this member has
// applied. It is immutable, so any goroutine may read it.
type roster struct {
	members []state.Member // sorted by ID
	removed []uint64       // sorted
}

// setMembers stores the current and removed members of s for other goroutines to read, and reports whether either
// list has changed. The caller must be running the apply actor, which owns s.
func (p *published) setMembers(s *state.State) bool {
	old := p.roster.Load()
	members, removed := s.Members(), s.RemovedMembers()
	if old != nil && sameSlice(old.members, members) && sameSlice(old.removed, removed) {
		return false
	}
	p.roster.Store(&roster{members: members, removed: removed})
	return true
}

// sameSlice reports whether a and b have the same length and start at the same address. That is enough to
// detect a change in a list that is replaced, but never modified in place.
func sameSlice[T any](a, b []T) bool {
	return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0])
}

// removed reports whether this member has applied the log entry that removes member id from the cluster.
func (p *published) removed(id raft.NodeID) bool {
	r := p.roster.Load()
	if r == nil {
		return false
	}
	_, found := slices.BinarySearch(r.removed, uint64(id))
	return found
}

// withholdsName reports whether this member has published its client URLs, but not yet its name. Its peers don't count such
// a member as started, and may refuse the next change of members.
func (m *Member) withholdsName() bool {
	return slices.ContainsFunc(m.Members(), func(row state.Member) bool {
		return row.ID == m.set.Member && row.Name == "" && len(row.ClientURLs) > 0
	})
}

// Members returns the cluster's members according to the entries that this member has applied, so the list may be
// out of date.
func (m *Member) Members() []state.Member {
	if r := m.published.roster.Load(); r != nil {
		return r.members
	}
	return nil
}
