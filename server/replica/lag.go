package replica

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
// their main lanes (see turns). The notice is a forward frame without requests, which releases before 0.7 ignore.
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
	// eager is set for release 0.7, which also reports the backlog behind its own clients' long commands.
	eager bool
}

const (
	// noticeBoot is the boot number in a notice. Release 0.7 sends its real boot number, which is at least 1.
	noticeBoot = 0
	// noticeTicks is the life of a notice. The next notice arrives a tick later, but the members' ticks aren't aligned.
	noticeTicks = 2
	// lagMin is more than the backlog that full windows cause.
	lagMin = 40 * time.Millisecond
	// idleCost is the number of busy ticks that earn one idle tick (see lag.credit).
	idleCost = 8
	// unappliedMax bounds lag.unapplied. Later entries share its last element.
	unappliedMax = 256
)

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

// lagsFrom returns the tick from which this member lags. A single long command is no lag: later entries must wait behind
// that command. A wait for the disk isn't either, because no pause would shorten that wait.
func (c *Core) lagsFrom() uint64 {
	if u := c.lag.unapplied; len(u) > 1 && c.applying() && !c.cfg.DisableAdmission {
		return u[0].tick + max(c.cfg.ticksIn(lagMin+2*c.turns.bytesWindow.Base()), 2)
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

// noteLag records a peer's notice.
func (c *Core) noteLag(from raft.NodeID, eager bool) {
	l := &c.lag
	i := slices.IndexFunc(l.behind, func(p laggingPeer) bool { return p.id == from })
	if i < 0 {
		i = len(l.behind)
		l.behind = append(l.behind, laggingPeer{id: from, since: c.now})
	}
	l.behind[i].until = c.now + noticeTicks
	l.behind[i].eager = eager
	l.paused = c.mustPause()
	if c.now-l.behind[i].since >= uint64(c.cfg.ElectionTicks/2) { // any busy member lags briefly
		c.node.PeerLags(from)
	}
}

// mustPause reports whether the main lane must wait for a peer.
func (c *Core) mustPause() bool { return slices.ContainsFunc(c.lag.behind, c.pausesFor) }

func (c *Core) pausesFor(p laggingPeer) bool {
	excused, lasted := c.now < c.lag.excusedUntil, c.now-p.since
	if p.id != c.leader || p.eager {
		excused = excused || c.lag.credit < idleCost
	}
	switch {
	case c.now >= p.until:
		return false
	case p.id == c.leader:
		return !excused || lasted >= uint64(c.cfg.ElectionTicks)
	}
	if c.longPipeline() { // refilling the pipeline after each pause would cost too much
		return !excused && lasted < uint64(c.cfg.ElectionTicks/2)
	}
	return !excused && lasted < uint64(30*c.cfg.ElectionTicks)
}

// longPipeline reports whether this member keeps much work in flight on purpose: for slow commits, stalls or other
// members' long commands.
func (c *Core) longPipeline() bool {
	return c.turns.costWindow.Surplus()+2*c.turns.bytesWindow.Base() > lagMin
}

// excuseLag ignores notices while this member has the backlog of a long pipeline.
// The peers have the same backlog, and their last notices arrive a little later.
func (c *Core) excuseLag() {
	l := &c.lag
	backlog := len(l.unapplied) > 0 && c.now-l.unapplied[0].tick >= c.cfg.ticksIn(lagMin)
	if backlog && c.longPipeline() {
		l.excusedUntil = c.now + c.cfg.ticksIn(c.turns.bytesWindow.Base()) + 2*noticeTicks
	}
}

func (c *Config) ticksIn(d time.Duration) uint64 { return uint64(d.Microseconds() / c.TickMicros) }

// earnCredit accounts for one tick. Other members' writes may keep the apply actor busy during a pause, so a pause of
// half an election timeout also ends the credit, for four times that long.
func (c *Core) earnCredit() {
	l := &c.lag
	l.pauseTicks++
	if !l.paused {
		l.pauseTicks = 0
	}
	switch {
	case l.pauseTicks >= c.cfg.ElectionTicks/2:
		l.credit = -2 * c.cfg.ElectionTicks
	case l.credit < 0 || c.applying() || len(c.turns.ready) > 0 && !l.paused:
		l.credit = min(l.credit+1, idleCost*c.cfg.ElectionTicks/4)
	default:
		l.credit = max(l.credit-idleCost, 0)
	}
}

// tickLag ends the peers' notices, and sends this member's notice. A member sends no notice for a backlog that its own
// clients have caused: its own window limits that backlog, and the peers' clients would wait for nothing.
func (c *Core) tickLag(out *Output) {
	l := &c.lag
	l.behind = slices.DeleteFunc(l.behind, func(p laggingPeer) bool { return c.now > p.until })
	c.earnCredit()
	c.excuseLag()
	l.paused = c.mustPause()
	if l.paused && c.turns.count > 0 {
		l.heldTicks++
		c.turns.costWindow.Paused(time.Duration(c.cfg.TickMicros) * time.Microsecond)
	}
	if c.now >= c.lagsFrom() && !c.turns.costWindow.MostlyOwn() {
		for _, peer := range l.peers {
			c.sendFrame(peer, appendForward(c.origin.Incarnation, noticeBoot, nil), out)
		}
	}
}
