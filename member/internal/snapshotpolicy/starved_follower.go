package snapshotpolicy

import (
	"math"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// A follower whose disk is full is *starved* once it can't keep more entries in memory. It would never receive a later
// deletion, and the data that it has may not fit its disk. The leader therefore sends a starved follower a snapshot, even if
// the log still has the follower's entries. The leader repeats the attempt for as long as the follower is starved, because
// the follower makes space step by step (reclaim.go). An attempt ends at the first bytes that don't fit, and the follower
// declines attempts that are unlikely to get further (server/internal/driver/snapshot_retries.go).

// starvation is the leader's state for finding starved followers.
type starvation struct {
	// due is the tick of the next check. commit and full are the commit index and the full followers at the last check.
	due    uint64
	commit raft.Index
	full   []raft.Progress
	// wanted is true if a starved follower needs a newer snapshot than the newest.
	wanted bool
}

// starvedElections is the interval between two checks, in election timeouts.
const starvedElections = 2

// FollowersDue reports whether a call of [Policy.Starved] is due. It is called at every tick, and forgets the last check
// unless this member is the leader.
func (p *Policy) FollowersDue(now uint64, leads bool) bool {
	if !leads {
		p.starvation = starvation{}
	}
	return leads && now >= p.starvation.due
}

// Starved returns the starved followers to which the leader must offer its newest snapshot. If a follower needs a newer
// snapshot, that snapshot becomes due instead. Starved takes ownership of followers.
func (p *Policy) Starved(m *Member, commit raft.Index, followers []raft.Progress) (offer []raft.NodeID) {
	before := p.starvation
	full := slices.DeleteFunc(followers, func(f raft.Progress) bool { return !f.LowSpace || !f.RecentActive })
	p.starvation = starvation{due: m.Now + starvedElections*p.cfg.ElectionTicks, commit: commit, full: full}
	for _, f := range full {
		switch {
		case !before.starves(f):
		case p.newest.Last.Index < f.Next || p.outdated(m):
			p.starvation.wanted = true
		case !slices.ContainsFunc(p.outgoing, func(h outgoingSnapshot) bool { return h.to == f.ID && h.until == 0 }):
			offer = append(offer, f.ID)
		}
	}
	return offer
}

// WakeAt returns the tick of the next check that may find a starved follower, or math.MaxUint64. A check acts only for a
// follower that the previous check found full.
func (p *Policy) WakeAt() uint64 {
	if len(p.starvation.full) == 0 {
		return math.MaxUint64
	}
	return p.starvation.due
}

// outdated reports whether the state has shrunk by an eighth since the newest snapshot.
func (p *Policy) outdated(m *Member) bool {
	return m.Applied > p.newest.Last.Index && p.state.Bytes < p.newestStateBytes-p.newestStateBytes/8
}

// starves reports whether the full follower p has stored nothing since the last check, and still lacks entries that were
// committed by then.
func (s *starvation) starves(p raft.Progress) bool {
	return p.Next <= s.commit && slices.ContainsFunc(s.full, func(was raft.Progress) bool { return was.ID == p.ID && was.Match == p.Match })
}
