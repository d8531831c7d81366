package upkeep

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/internal/condition"
	"github.com/holdfast-db/holdfast/server/internal/peerhttp"
	"github.com/holdfast-db/holdfast/server/settings"
)

// Member is the running member that this package works on.
type Member interface {
	Propose(ctx context.Context, body state.Body) (*state.Result, error)
	View(ctx context.Context, linearizable bool) (*state.View, error)
	Status() api.Status
	Condition() condition.Set
	// Space describes the use of the quota, with the growth that SetGrowth has set.
	Space() reason.Space
	SetGrowth(bytesPerHour int64)
	Members() []state.Member
	// Trusts reports whether a peer shares the member's history.
	Trusts(peer uint64) bool
	// StateHashes returns the newest hashes of the member's state; StateCompared tells it
	// how they compare with those of the others.
	StateHashes() replica.MemberHashes
	StateCompared(outcome replica.Comparison, at raft.EntryID)
}

// Upkeep runs a member's background work.
type Upkeep struct {
	set        *settings.Settings
	log        *slog.Logger
	member     Member
	corruption *corruptionCheck
	states     func(context.Context) []replica.MemberHashes // of all other members
	stopping   <-chan struct{}
	work       sync.WaitGroup
}

// New returns the upkeep of a member; it ends when stopping is closed. peers
// sends requests to the other members.
func New(set *settings.Settings, log *slog.Logger, member Member, peers *peerhttp.Client, stopping <-chan struct{}) *Upkeep {
	hashes := func(ctx context.Context, revision int64) []peerhttp.Hash {
		return peers.Hashes(ctx, trusted(member), revision)
	}
	return &Upkeep{
		set: set, log: log, member: member, stopping: stopping, corruption: newCorruptionCheck(set, log, member, hashes),
		states: func(ctx context.Context) []replica.MemberHashes { return peers.States(ctx, trusted(member)) },
	}
}

// trusted lists the peers whose hashes count. Those of another history differ without any fault.
func trusted(member Member) []state.Member {
	return slices.DeleteFunc(slices.Clone(member.Members()), func(m state.Member) bool { return !member.Trusts(m.ID) })
}

// Run does the work that the settings ask for, until the member stops.
func (u *Upkeep) Run() {
	if c := newCompactor(u.set.Compaction, time.Now()); c != nil {
		u.work.Go(func() { u.autoCompact(c) })
	}
	if u.set.Quota() > 0 {
		u.work.Go(u.watchSpace)
	}
	if u.set.CorruptCheckTime > 0 || u.set.Gates["CompactHashCheck"] {
		u.work.Go(u.checkCorruption)
	}
	u.work.Go(func() { u.compareStates(cmp.Or(u.set.Seams.StatesPause, statesPause)) })
	u.work.Wait()
}
