// Package memguard decides how far the store may grow before a member runs out of memory.
//
// A member's capacity follows from its memory limit by the formula of package capacity, which leaves room to delete,
// compact and restart. The formula doesn't cover all that a process may hold, so the capacity is also Exhausted while
// the measured memory is near the limit.
//
// Every member applies every write, so members ask each other for their capacities. A member refuses its clients'
// writes at its own capacity, or at the largest capacity that a quorum has. A minority with less memory therefore never
// stops the majority, and the kernel may kill such a member.
//
// Package api refuses a write before proposing it. Nothing here is replicated or read when an entry is applied.
package memguard

import (
	"cmp"
	"context"
	"log/slog"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/periodic"
	"github.com/holdfast-db/holdfast/internal/health/capacity"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/server/api"
	"github.com/holdfast-db/holdfast/server/settings"
)

const (
	checkPeriod = 200 * time.Millisecond
	// refreshPeriod is how often the limit is read, peers are asked, and garbage is collected under pressure.
	refreshPeriod = 5 * time.Second
	// refreshGrowth is the growth of the store, in bytes, after which peers are asked before refreshPeriod has passed.
	refreshGrowth = 16 << 20
)

// Member is the running member that a Guard protects.
type Member interface {
	Status() api.Status
	Members() []state.Member
	Connected(member uint64) (time.Duration, bool)
	SetMemory(*State)
}

// Guard keeps a member's State up to date.
type Guard struct {
	set    *settings.Settings
	log    *slog.Logger
	member Member
	ask    func(context.Context, state.Member) (int64, error)
	usage  func() capacity.Usage

	limit     capacity.Limit
	refreshed time.Time
	pressure  bool
	refusing  bool
	peers     map[uint64]*peer
	asking    sync.WaitGroup
}

// New reads the limit and gives the member its first State. ask returns the capacity of a peer.
func New(set *settings.Settings, log *slog.Logger, member Member, ask func(context.Context, state.Member) (int64, error)) *Guard {
	g := &Guard{set: set, log: log, member: member, ask: ask, usage: capacity.ReadUsage, refreshed: time.Now()}
	if set.Seams.MemoryUsage != nil {
		g.usage = set.Seams.MemoryUsage
	}
	var err error
	if g.limit, err = capacity.LimitFor(set.MemoryLimitBytes); err != nil {
		log.Info("cannot read the container's memory limit; set --memory-limit-bytes if there is one", "reason", err.Error())
	}
	g.logLimit()
	member.SetMemory(&State{Limit: g.limit, Own: capacity.DataFor(g.limit.Bytes)})
	return g
}

func (g *Guard) logLimit() {
	g.log.Info("memory limit", "bytes", g.limit.Bytes, "source", g.limit.Source,
		"allows-data-bytes", capacity.DataFor(g.limit.Bytes), "quota-needs-bytes", capacity.Memory(g.set.Quota()))
}

// Run checks until stopping is closed.
func (g *Guard) Run(stopping <-chan struct{}) {
	ctx, cancel := context.WithCancel(context.Background())
	defer g.asking.Wait()
	defer cancel()
	for {
		select {
		case <-stopping:
			return
		case now := <-periodic.Next(checkPeriod):
			g.check(ctx, now)
		}
	}
}

func (g *Guard) check(ctx context.Context, now time.Time) {
	if now.Sub(g.refreshed) >= refreshPeriod {
		g.refreshed = now
		g.refresh()
	}
	g.pressure = underPressure(g.usage(), g.limit.Bytes, g.pressure)
	s := &State{Limit: g.limit, Own: capacity.DataFor(g.limit.Bytes)}
	if g.pressure {
		s.Own = Exhausted
	}
	status, members := g.member.Status(), g.member.Members()
	capacities := g.peerCapacities(ctx, now, members, status.Bytes)
	capacities[g.set.Member] = s.Own
	s.Quorum = quorumCapacity(&status.Raft.Config.Config, capacities)
	var limiting []string
	for _, m := range members {
		if c := capacities[m.ID]; c != Unbounded && c <= s.Quorum && m.ID != g.set.Member {
			limiting = append(limiting, cmp.Or(m.Name, settings.Hex(m.ID)))
		}
	}
	s.Limiting = strings.Join(limiting, ", ")
	g.member.SetMemory(s)
	g.logChange(s.Problem(status.Bytes))
}

// refresh reads the limit again, because a container can be resized. Under pressure refresh also collects garbage:
// only a collection shows that memory is free again, and a member that refuses writes may not start one for minutes.
func (g *Guard) refresh() {
	if limit, err := capacity.LimitFor(g.set.MemoryLimitBytes); err == nil && limit != g.limit {
		g.limit = limit
		g.logLimit()
	}
	if g.pressure {
		runtime.GC()
	}
}

func (g *Guard) logChange(problem string) {
	switch refusing := problem != ""; {
	case refusing && !g.refusing:
		g.log.Warn("memory is full", "reason", problem, "action", "delete keys and run holdfast compaction, or raise the memory limit")
	case !refusing && g.refusing:
		g.log.Info("memory is available again; writes are accepted")
	}
	g.refusing = problem != ""
}
