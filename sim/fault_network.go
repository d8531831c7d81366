package sim

import (
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/sim/internal/wire"
)

// partition splits the members in two groups that can't reach each other.
func (f *faultPlanner) partition() bool {
	var sides [2][]Target
	for _, n := range f.w.nodes {
		i := f.d.IntN(2)
		sides[i] = append(sides[i], byID(n.id))
	}
	return f.split(sides[:]...)
}

// split performs a partition, unless one of its groups is empty.
func (f *faultPlanner) split(groups ...[]Target) bool {
	for _, g := range groups {
		if len(g) == 0 {
			return false
		}
	}
	return f.w.perform(Action{Verb: "partition", Groups: groups, For: f.outage()})
}

// isolateLeader cuts the leader off from all members, but not from its clients.
func (f *faultPlanner) isolateLeader() bool {
	n := f.w.leader()
	return n != nil && f.w.perform(Action{Verb: "isolate", Who: byID(n.id), For: f.outage()})
}

// oneWay cuts links in one direction.
func (f *faultPlanner) oneWay() bool {
	if len(f.w.nodes) < 2 {
		return false
	}
	var links []Link
	for range 1 + f.d.IntN(2) {
		a, b := f.twoNodes()
		links = append(links, Link{byID(a.id), byID(b.id)})
	}
	return f.w.perform(Action{Verb: "cut", Links: links, For: f.outage()})
}

// firewall keeps a member from being dialed by one peer or by all peers, or from dialing any peer.
func (f *faultPlanner) firewall() bool {
	n, peer := f.busyLink()
	if n == nil {
		return false
	}
	links := pick(f.d, []Link{{byID(peer.id), byID(n.id)}}, f.linksTo(n), f.linksFrom(n))
	return f.w.perform(Action{Verb: "firewall", Links: links, For: f.longOutage()})
}

// longCut cuts a link for so long that its members need a relay.
func (f *faultPlanner) longCut() bool {
	a, b := f.busyLink()
	return a != nil && f.w.perform(Action{Verb: "cut", Links: []Link{{byID(a.id), byID(b.id)}, {byID(b.id), byID(a.id)}}, For: f.longOutage()})
}

// busyLink draws two running members, including the leader if there is one. It returns nil if fewer than two run.
func (f *faultPlanner) busyLink() (a, b *Node) {
	up := f.w.live()
	if len(up) < 2 {
		return nil, nil
	}
	f.d.Shuffle(len(up), func(i, j int) { up[i], up[j] = up[j], up[i] })
	if l := f.w.leader(); l != nil && l != up[0] {
		return up[0], l
	}
	return up[0], up[1]
}

// longOutage draws a duration that outlasts a blocked connection.
func (f *faultPlanner) longOutage() int64 {
	return wire.ReadTimeout.Microseconds() + f.d.Between(0, 8*second)
}

func (f *faultPlanner) twoNodes() (a, b *Node) {
	i := f.d.IntN(len(f.w.nodes))
	j := f.d.IntN(len(f.w.nodes) - 1)
	if j >= i {
		j++
	}
	return f.w.nodes[i], f.w.nodes[j]
}

// bridge makes two groups with one member in common, which reaches both.
func (f *faultPlanner) bridge() bool {
	if len(f.w.nodes) < 3 {
		return false
	}
	middle := f.d.IntN(len(f.w.nodes))
	var halves [2][]Target
	for i, n := range f.w.nodes {
		for side := range halves {
			if i == middle || i%2 == side {
				halves[side] = append(halves[side], byID(n.id))
			}
		}
	}
	return f.split(halves[:]...)
}

// ring lets every member reach only its neighbours; no two reach the same
// majority.
func (f *faultPlanner) ring() bool {
	k := len(f.w.nodes)
	if k < 4 {
		return false
	}
	pairs := make([][]Target, k)
	for i, n := range f.w.nodes {
		pairs[i] = []Target{byID(n.id), byID(f.w.nodes[(i+1)%k].id)}
	}
	return f.split(pairs...)
}

// flap makes one link fail and return many times.
func (f *faultPlanner) flap() bool {
	if len(f.w.nodes) < 2 {
		return false
	}
	a, b := f.twoNodes()
	period := f.d.Between(f.w.plan.Raft.TickMicros, 20*f.w.plan.Raft.TickMicros)
	return f.w.perform(Action{Verb: "flap", Who: byID(a.id), Peer: byID(b.id), Micros: period, Count: 4 + f.d.Int64N(10)})
}

func (f *faultPlanner) flapping(a, b raft.NodeID, period, left int64) {
	if left == 0 || !f.running {
		return
	}
	undo := f.cut([][2]raft.NodeID{{a, b}, {b, a}})
	f.w.at(period, eventHeal, uint8(a), func() {
		undo()
		f.w.at(period, eventFault, uint8(a), func() { f.flapping(a, b, period, left-1) })
	})
}

// slowLink adds a delay to one direction, up to several election timeouts.
func (f *faultPlanner) slowLink() bool {
	if len(f.w.nodes) < 2 {
		return false
	}
	a, b := f.twoNodes()
	extra := f.d.Between(5*millisecond, 2*int64(f.w.plan.Raft.ElectionTicks)*f.w.plan.Raft.TickMicros)
	return f.w.perform(Action{Verb: "slow", Links: []Link{{byID(a.id), byID(b.id)}}, Micros: extra, For: f.outage()})
}

// clientCut separates a member from all clients, not from its peers.
func (f *faultPlanner) clientCut() bool {
	n := f.someNode()
	if n == nil {
		return false
	}
	a := Action{Verb: "hide", Who: byID(n.id), For: f.outage()}
	if f.d.Percent(50) {
		a.Word = "noticed" // connections break, instead of timing out
	}
	return f.w.perform(a)
}

// resetLinks falsely reports a member's peers as exited or unreachable. Raft must treat such reports only as hints.
func (f *faultPlanner) resetLinks() bool {
	n, up := f.someNode(), f.w.live()
	if n == nil || len(up) < 2 {
		return false
	}
	for _, o := range up {
		if o == n {
			continue
		}
		a := Action{Verb: "hint", Who: byID(n.id), Peer: byID(o.id), Word: "closed"}
		if f.d.Percent(50) {
			a.Word = "unreachable"
		}
		f.w.perform(a)
	}
	return true
}

// burstLoss briefly drops many frames of one member or one link.
func (f *faultPlanner) burstLoss() bool {
	if len(f.w.nodes) < 2 {
		return false
	}
	a := Action{Verb: "loss", Count: f.d.Between(30, 100), For: f.d.Between(20*millisecond, 500*millisecond)}
	n, other := f.twoNodes()
	a.Links = []Link{{byID(n.id), byID(other.id)}, {byID(other.id), byID(n.id)}}
	if f.d.Percent(50) {
		a.Links = f.linksOf(n)
	}
	return f.w.perform(a)
}

// linksOf lists both directions between a member and all others.
func (f *faultPlanner) linksOf(n *Node) (list []Link) {
	for _, o := range f.w.nodes {
		if o != n {
			list = append(list, Link{byID(n.id), byID(o.id)}, Link{byID(o.id), byID(n.id)})
		}
	}
	return list
}

// throttle limits the bandwidth of one link or one member, to between 1 KiB/s and 10 MiB/s.
func (f *faultPlanner) throttle() bool {
	if len(f.w.nodes) < 2 {
		return false
	}
	n, other := f.twoNodes()
	a := Action{Verb: "throttle", Links: []Link{{byID(n.id), byID(other.id)}}, For: f.outage()}
	a.Count = pick[int64](f.d, 1, 1, 10, 100, 1000, 10_000) << 10
	if f.d.Percent(40) {
		a.Links = f.linksOf(n)
	}
	return f.w.perform(a)
}

// swizzle clogs some members one after the other and releases them in another order (FoundationDB's
// "swizzle-clogging").
func (f *faultPlanner) swizzle() bool {
	some := f.w.live()
	if len(some) < 2 {
		return false
	}
	f.d.Shuffle(len(some), func(i, j int) { some[i], some[j] = some[j], some[i] })
	some = some[:1+f.d.IntN(len(some))]
	length := f.outage()
	for i, n := range some {
		begin := f.d.Between(0, length/2) * int64(i) / int64(len(some))
		clog := Action{Verb: "clog", Who: byID(n.id), For: max(1, f.d.Between(length/2, length)-begin)}
		f.w.strikeAfter(begin, func() {
			if f.running {
				f.w.perform(clog)
			}
		})
	}
	return true
}

// resetConnections resets a member's connections, which loses the frames in flight.
func (f *faultPlanner) resetConnections() bool {
	n := f.someNode()
	if n == nil || len(f.w.nodes) < 2 {
		return false
	}
	return f.w.perform(Action{Verb: "reset", Links: f.linksOf(n)})
}

// replayOld redelivers frames that are many heartbeats old.
func (f *faultPlanner) replayOld() bool {
	n := f.someNode()
	return n != nil && f.w.perform(Action{Verb: "replay", Who: byID(n.id), Count: f.d.Between(1, 40)})
}

// misroute gives one member's address to another for a while.
func (f *faultPlanner) misroute() bool {
	if len(f.w.nodes) < 2 {
		return false
	}
	n, other := f.twoNodes()
	return f.w.perform(Action{Verb: "misroute", Who: byID(n.id), Peer: byID(other.id), For: f.outage()})
}
