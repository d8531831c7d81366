package replica

import (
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
// an election timeout. If that isn't enough, the peer ignores the follower until the follower has caught up. The leader
// has no such limit, because its apply actor serves all renewals.
type lag struct {
	handed []handedEntries // in the apply actor's queue, oldest first
	peers  []raft.NodeID   // empty on a learner
	behind []laggingPeer
}

// handedEntries are the entries that the core has sent to the apply actor within one tick.
type handedEntries struct {
	last raft.Index
	tick uint64
}

type laggingPeer struct {
	id    raft.NodeID
	until uint64 // the tick at which the peer's last notice ends
	// debt grows by idleDebt for each tick in which the peer keeps this member idle, and falls by 1 in other ticks.
	debt    int
	ignored bool
}

const (
	// lagMicros is the wait for the apply actor from which a member lags.
	lagMicros = 40_000
	// noticeTicks is the life of a notice. The next notice arrives a tick later, but the members' ticks aren't aligned.
	noticeTicks = 2
	idleDebt    = 8
)

func (c *Config) lagTicks() uint64 { return uint64(max(lagMicros/c.TickMicros, 2)) }

// idle reports whether the apply actor has applied all entries that it was sent.
func (l *lag) idle() bool { return len(l.handed) == 0 }

func (l *lag) hand(last raft.Index, now uint64) {
	if n := len(l.handed); n > 0 && l.handed[n-1].tick == now {
		l.handed[n-1].last = last
		return
	}
	l.handed = append(l.handed, handedEntries{last, now})
}

func (l *lag) applied(index raft.Index) {
	n := 0
	for n < len(l.handed) && l.handed[n].last <= index {
		n++
	}
	l.handed = slices.Delete(l.handed, 0, n)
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
	// A single long command is no lag: other entries must wait behind it.
	if !l.idle() && c.now-l.handed[0].tick >= c.cfg.lagTicks() && c.node.Commit() > l.handed[0].last {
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
		case l.idle() && len(c.turns.ready) > 0:
			p.debt += idleDebt
			p.ignored = p.debt > idleDebt*c.cfg.ElectionTicks/4
		default:
			p.debt = max(p.debt-1, 0)
		}
	}
	l.behind = slices.DeleteFunc(l.behind, func(p laggingPeer) bool { return p.debt < 0 })
}
