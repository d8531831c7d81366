package admission

import (
	"math"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/raft"
)

// lag keeps the members' apply actors together. Each member admits writes as fast as it applies them, so a member that
// is only a little slower would fall further and further behind, and its clients would wait for that backlog.
//
// A voter whose committed entries wait for the apply actor therefore tells its peers at every tick, and the peers pause
// their main lanes.
//
// A slow minority must not slow the cluster much. A peer pauses for a follower only if the peer would still be busy for
// eight ninths of the time, so a moderate load never pauses. The peer ignores a follower that has lagged for thirty
// election timeouts without a break. The leader has no such limits, because its apply actor serves all renewals.
type lag struct {
	unapplied  []committedEntries // oldest first
	peers      []raft.NodeID      // empty on a learner
	behind     []laggingPeer
	paused     bool // the main lane waits for a peer
	pauseTicks int  // the length of that pause
	// excusedUntil is the tick until which this member ignores notices.
	excusedUntil uint64
	// credit grows by 1 for each tick in which this member has work, and falls by idleCost for each other tick. Its
	// maximum allows an idle time of a quarter of an election timeout. A negative credit is repaid at every tick.
	credit    int
	heldTicks uint64 // the ticks at which writes have waited during a pause
}

// committedEntries are the entries of whose commit this member has learned within one tick.
type committedEntries struct {
	last raft.Index
	tick uint64
}

type laggingPeer struct {
	id    raft.NodeID
	since uint64 // the tick since which the peer's notices have had no gap
	until uint64 // the tick at which the peer's last notice ends
}

const (
	// noticeTicks is the life of a notice. The next notice arrives a tick later, but the members' ticks aren't aligned.
	noticeTicks = 2
	// lagMin is more than the backlog that full windows cause.
	lagMin = 40 * time.Millisecond
	// idleCost is the number of busy ticks that earn one idle tick (see lag.credit).
	idleCost = 8
	// unappliedMax bounds lag.unapplied. Later entries share its last element.
	unappliedMax = 256
)

// Backlog reports the commit index and the applied index at the end of a batch of events.
func (c *Controller) Backlog(commit, applied raft.Index) { c.lag.committed(commit, applied, c.now) }

// CommitAge returns the ticks for which an unapplied entry has been known to be committed.
func (c *Controller) CommitAge(index raft.Index) uint64 {
	for _, e := range c.lag.unapplied {
		if e.last >= index {
			return c.now - e.tick
		}
	}
	return 0
}

func (l *lag) committed(commit, applied raft.Index, now uint64) {
	switch n := len(l.unapplied); {
	case commit <= applied || n > 0 && commit <= l.unapplied[n-1].last:
	case n == unappliedMax || n > 0 && l.unapplied[n-1].tick == now:
		l.unapplied[n-1].last = commit
	default:
		l.unapplied = append(l.unapplied, committedEntries{commit, now})
	}
}

func (l *lag) applied(index raft.Index) {
	l.unapplied = slices.DeleteFunc(l.unapplied, func(e committedEntries) bool { return e.last <= index })
}

// LagsFrom returns the tick from which this member lags. A single long command is no lag: later entries must wait behind
// that command. A wait for the disk isn't either, because no pause would shorten that wait.
func (c *Controller) LagsFrom() uint64 {
	if u := c.lag.unapplied; len(u) > 1 && c.applying && !c.cfg.Disabled {
		return u[0].tick + max(c.cfg.ticksIn(lagMin+2*c.bytesWindow.Base()), 2)
	}
	return math.MaxUint64
}

func (l *lag) setPeers(config *raft.Configuration, self raft.NodeID) {
	l.peers = nil
	if own, ok := config.Find(self); !ok || own.Learner() {
		return
	}
	for _, m := range config.Members {
		if m.ID != self {
			l.peers = append(l.peers, m.ID)
		}
	}
}

// PeerLags records a peer's notice. It reports whether the peer has lagged for half an election
// timeout; any busy member lags briefly.
func (c *Controller) PeerLags(from raft.NodeID) (lasting bool) {
	l := &c.lag
	i := slices.IndexFunc(l.behind, func(p laggingPeer) bool { return p.id == from })
	if i < 0 {
		i = len(l.behind)
		l.behind = append(l.behind, laggingPeer{id: from, since: c.now})
	}
	l.behind[i].until = c.now + noticeTicks
	l.paused = c.mustPause()
	return c.now-l.behind[i].since >= c.cfg.ElectionTicks/2
}

// mustPause reports whether the main lane must wait for a peer.
func (c *Controller) mustPause() bool { return slices.ContainsFunc(c.lag.behind, c.pausesFor) }

func (c *Controller) pausesFor(p laggingPeer) bool {
	excused, lasted := c.now < c.lag.excusedUntil, c.now-p.since
	if p.id != c.leader {
		excused = excused || c.lag.credit < idleCost
	}
	switch {
	case c.now >= p.until:
		return false
	case p.id == c.leader:
		return !excused || lasted >= c.cfg.ElectionTicks
	}
	if c.longPipeline() { // refilling the pipeline after each pause would cost too much
		return !excused && lasted < c.cfg.ElectionTicks/2
	}
	return !excused && lasted < 30*c.cfg.ElectionTicks
}

// longPipeline reports whether this member keeps much work in flight on purpose: for slow commits, stalls or other
// members' long commands.
func (c *Controller) longPipeline() bool {
	return c.costWindow.Surplus()+2*c.bytesWindow.Base() > lagMin
}

// excuseLag ignores notices while this member has the backlog of a long pipeline.
// The peers have the same backlog, and their last notices arrive a little later.
func (c *Controller) excuseLag() {
	l := &c.lag
	backlog := len(l.unapplied) > 0 && c.now-l.unapplied[0].tick >= c.cfg.ticksIn(lagMin)
	if backlog && c.longPipeline() {
		l.excusedUntil = c.now + c.cfg.ticksIn(c.bytesWindow.Base()) + 2*noticeTicks
	}
}

// earnCredit accounts for one tick. Other members' writes may keep the apply actor busy during a pause, so a pause of
// half an election timeout also ends the credit, for four times that long.
func (c *Controller) earnCredit() {
	l := &c.lag
	election := int(c.cfg.ElectionTicks)
	l.pauseTicks++
	if !l.paused {
		l.pauseTicks = 0
	}
	switch {
	case l.pauseTicks >= election/2:
		l.credit = -2 * election
	case l.credit < 0 || c.applying || len(c.ready) > 0 && !l.paused:
		l.credit = min(l.credit+1, idleCost*election/4)
	default:
		l.credit = max(l.credit-idleCost, 0)
	}
}

// TickLag follows each Tick. It ends the peers' notices, and returns the peers to which this member must send a notice.
// A member sends no notice for a backlog that its own clients have caused: its own window limits that backlog,
// and the peers' clients would wait for nothing.
func (c *Controller) TickLag() (notify []raft.NodeID) {
	l := &c.lag
	l.behind = slices.DeleteFunc(l.behind, func(p laggingPeer) bool { return c.now > p.until })
	c.earnCredit()
	c.excuseLag()
	l.paused = c.mustPause()
	if l.paused && c.count > 0 {
		l.heldTicks++
		c.costWindow.Paused(c.cfg.TickLength)
	}
	if c.now >= c.LagsFrom() && !c.costWindow.MostlyOwn() {
		return l.peers
	}
	return nil
}
