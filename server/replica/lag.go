package replica

import (
	"math"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// lag keeps the members' apply actors together. Each member admits writes as fast as it applies them, so a member that
// is only a little slower would fall further and further behind, and its clients would wait for that backlog.
//
// A voter whose committed entries wait for the apply actor therefore tells its peers at every tick, and the peers pause
// their main lanes (see turns). The notice is a forward frame without requests, which older releases ignore.
//
// A slow minority must not slow the cluster. A follower may keep a peer idle for a ninth of the time, plus a quarter of
// an election timeout. If that isn't enough, or if the follower lags for half an election timeout without a break, the
// peer ignores the follower until the follower has caught up. The leader has no such limit, because its apply actor
// serves all renewals.
type lag struct {
	unapplied []committedEntries // oldest first
	peers     []raft.NodeID      // empty on a learner
	behind    []laggingPeer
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
	// debt grows by idleDebt for each tick in which the peer keeps this member idle, and falls by 1 in other ticks.
	debt    int
	ignored bool
}

const (
	// noticeTicks is the life of a notice. The next notice arrives a tick later, but the members' ticks aren't aligned.
	noticeTicks = 2
	idleDebt    = 8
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
		limit := 2*c.turns.window.base.get() + 2*queueTarget // more than the queue that full windows cause
		return u[0].tick + uint64(max(limit.Microseconds()/c.cfg.TickMicros, 2))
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

// notice records that a peer lags.
func (l *lag) notice(from raft.NodeID, now uint64) {
	i := slices.IndexFunc(l.behind, func(p laggingPeer) bool { return p.id == from })
	if i < 0 {
		i, l.behind = len(l.behind), append(l.behind, laggingPeer{id: from})
	}
	if now > l.behind[i].until {
		l.behind[i].since = now
	}
	l.behind[i].until = now + noticeTicks
}

// pauses reports whether the main lane must wait for a peer.
func (l *lag) pauses(now uint64) bool {
	for _, p := range l.behind {
		if now < p.until && !p.ignored {
			return true
		}
	}
	return false
}

// tickLag sends this member's notice, and charges the peers that keep this member idle.
func (c *Core) tickLag(out *Output) {
	l := &c.lag
	if l.pauses(c.now) && c.turns.count > 0 {
		l.heldTicks++
	}
	if c.now >= c.lagsFrom() {
		for _, peer := range l.peers {
			c.sendFrame(peer, appendForward(c.origin.Incarnation, c.origin.Boot, nil), out)
		}
	}
	for i := range l.behind {
		switch p := &l.behind[i]; {
		case c.now > p.until:
			p.debt--
		case p.id == c.leader:
			p.ignored = false
		case p.ignored:
		case c.now-p.since >= uint64(c.cfg.ElectionTicks/2):
			p.ignored, p.debt = true, max(p.debt, c.cfg.ElectionTicks)
		case !c.applying() && len(c.turns.ready) > 0:
			p.debt += idleDebt
			p.ignored = p.debt > idleDebt*c.cfg.ElectionTicks/4
		default:
			p.debt = max(p.debt-1, 0)
		}
	}
	l.behind = slices.DeleteFunc(l.behind, func(p laggingPeer) bool { return p.debt < 0 })
}
