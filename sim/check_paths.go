package sim

import (
	"slices"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/sim/internal/wire"
)

// The liveness checks count in election timeouts, which a seed may set as low as 100 ms. The timeouts of the server's
// connections are seconds long, so a run with these connections lets them expire before such a check begins.

// awaitRedials runs until members have had time to dial again on the links that were just restored.
func (w *World) awaitRedials() {
	if wait := w.plan.redialTime(); wait > 0 {
		w.runUntil(w.now+wait, nil)
	}
}

// redialTime is the duration of awaitRedials, which counts against the deadlines of property V1.
func (p *Plan) redialTime() int64 {
	if p.relay && p.Drawn {
		return (wire.DialTimeout + 2*wire.RedialPause).Microseconds()
	}
	return 0
}

// awaitRelays runs until members have had time to replace the connections that were just blocked.
func (w *World) awaitRelays() {
	if w.plan.relay {
		w.runUntil(w.now+(wire.ReadTimeout+2*wire.RedialPause).Microseconds(), nil)
	}
}

// following returns the processes of the members that have committed an entry of the current leader's term.
func (w *World) following() (list []process) {
	leader := w.leader()
	for _, n := range w.survivors() {
		if leader == nil || !n.up || n.checker.hasLostState() {
			continue
		}
		if term, _ := raftOf(n.rep).TermAt(n.last.commit); term == leader.last.term && n.configAt == leader.configAt {
			list = append(list, process{n, n.epoch})
		}
	}
	return list
}

// checkPaths checks that the members within two links of the leader make progress while watch runs (property V2;
// docs/networking.md). It considers the processes that were following before the partition, whose name is what.
func (w *World) checkPaths(following []process, what string, watch func()) {
	leader, term := w.leader(), w.elected.newest
	var before [maxMembers + 1]raft.Index
	for _, p := range following {
		before[p.n.id] = p.n.last.commit
	}
	watch()
	following = slices.DeleteFunc(following, func(p process) bool { return p.n.epoch != p.epoch || !slices.Contains(w.survivors(), p.n) })
	if !w.plan.relay || w.elected.newest != term || !slices.ContainsFunc(following, func(p process) bool { return p.n == leader }) {
		return
	}
	for _, p := range following {
		switch n := p.n; {
		case w.net.dialable(leader.id, n.id) && w.net.dialable(n.id, leader.id):
		case !slices.ContainsFunc(following, func(via process) bool { return w.linked(leader, via.n) && w.linked(via.n, n) }):
		case n.last.commit > before[n.id]:
			w.count.add(countIndirect)
		default:
			w.fail(Stuck, "V2 members within two links of the leader keep up", uint8(n.id), "n%d commits nothing under %s; %s", n.id, what, w.clusterStatus())
		}
	}
}

// linked reports whether one of two members can dial the other.
func (w *World) linked(a, b *Node) bool {
	return w.net.dialable(a.id, b.id) || w.net.dialable(b.id, a.id)
}

// exchangeFrames reports whether frames pass in both directions between two members. If a firewall blocks both dials,
// the frames need a running member as a relay.
func (w *World) exchangeFrames(a, b *Node) bool {
	relays := func(via *Node) bool { return w.linked(a, via) && w.linked(via, b) }
	return w.net.openBothWays(a.id, b.id) && (w.linked(a, b) || slices.ContainsFunc(w.live(), relays))
}
