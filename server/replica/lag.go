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
// A voter whose committed entries wait for the apply actor therefore tells its peers at every tick. The notice is a
// forward frame without requests, which releases before 0.7 ignore.
//
// A slow minority must not slow the cluster much, so the peers only ease off for a follower (see window.Window.Pause).
// For the leader, whose apply actor serves all renewals, the peers pause their main lanes (see turns).
type lag struct {
	unapplied []committedEntries // oldest first
	peers     []raft.NodeID      // empty on a learner
	// until is the tick at which the last notice of any peer ends. The leader's notices have had no gap from the tick
	// leaderSince to the tick leaderUntil.
	until, leaderSince, leaderUntil uint64
	// heldTicks counts the ticks at which writes have waited while a peer lagged.
	heldTicks uint64
}

// committedEntries are the entries of whose commit this member has learned within one tick.
type committedEntries struct {
	last raft.Index
	tick uint64
}

const (
	// noticeTicks is the life of a notice. The next notice arrives a tick later, but the members' ticks aren't aligned.
	noticeTicks = 2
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

func (c *Config) ticksIn(d time.Duration) uint64 { return uint64(d.Microseconds() / c.TickMicros) }

// lagsFrom returns the tick from which this member lags: an entry has waited for longer than full windows explain. A
// single long command is no lag. Nor is a wait for the disk, because no peer could shorten that wait.
func (c *Core) lagsFrom() uint64 {
	if u := c.lag.unapplied; len(u) > 1 && c.applying() && !c.cfg.DisableAdmission {
		return u[0].tick + c.cfg.ticksIn(c.turns.window.Target()) + noticeTicks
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
func (c *Core) noteLag(from raft.NodeID) {
	l := &c.lag
	l.until = c.now + noticeTicks
	if from != c.leader {
		return
	}
	if c.now > l.leaderUntil {
		l.leaderSince = c.now
	}
	l.leaderUntil = l.until
}

func (c *Core) peerLags() bool { return c.now < c.lag.until }

// leaderLags reports whether the main lane must wait for the leader, because the leader is slower than this member. The
// notices don't show that during a single long command, or while this member has a backlog too.
func (c *Core) leaderLags() bool {
	l := &c.lag
	if c.now >= l.leaderUntil {
		return false
	}
	longest := c.cfg.ticksIn(c.turns.window.Longest())
	return c.now-l.leaderSince >= longest && l.age(c.now) <= longest+noticeTicks
}

// age returns for how many ticks the oldest unapplied entry has been committed.
func (l *lag) age(now uint64) uint64 {
	if len(l.unapplied) == 0 {
		return 0
	}
	return now - l.unapplied[0].tick
}

// tickLag sends this member's notice.
func (c *Core) tickLag(out *Output) {
	if c.peerLags() && c.turns.count > 0 {
		c.lag.heldTicks++
	}
	if c.now >= c.lagsFrom() {
		for _, peer := range c.lag.peers {
			c.sendFrame(peer, appendForward(c.origin.Incarnation, c.origin.Boot, nil), out)
		}
	}
}
