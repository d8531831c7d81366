package sim

import (
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// The limits for the check that a cluster keeps its leader under a lasting partial partition (property V2).
// Durations are multiples of the longest randomized election timeout. The cluster must elect a leader within
// stableSettle. It is then observed for stableWatch, during which at most stableChangesMax terms may begin.
const (
	stableSettle     = 5
	stableWatch      = 12
	stableChangesMax = 1
)

// stable checks that the cluster keeps a leader under a lasting partial partition (property V2). It cuts some links
// for the whole phase (see drawTopology). If some voter can still win an election (see electable), the cluster must
// elect a leader and keep it. This requires pre-vote (a member that can't win doesn't raise the term), leader
// stickiness (a member that hears from a leader votes for no other member) and check-quorum (a leader that doesn't
// hear from a quorum steps down). See Cloudflare's etcd outage of 2020, and openraft #2080.
func (w *World) stable() {
	d := newDraw(w.plan.Seed, "stable")
	members := w.oracle.config.Members
	if !w.plan.Stable || len(members) < 3 || w.oracle.config.Joint() || !w.oracle.founded() { // a founding needs every member
		return
	}
	w.enter(PhaseStable)
	links, what := drawTopology(d, members)
	block, following := w.faults.cut, w.following()
	if w.plan.relay && len(following) == len(w.survivors()) && d.Percent(40) {
		block, what = w.net.firewall, what+" by a firewall"
	}
	open := block(links)
	w.trace.line(w.now, eventFault, 0, "for good: %s", what)
	w.count.add("stable " + what)
	timeout := 2 * int64(w.plan.Raft.ElectionTicks) * w.plan.Raft.TickMicros
	if last := w.net.lastArrival(); last > w.now+timeout { // a clog or throttle of the fault phase still blocks a link
		w.runUntil(last, nil)
	}
	w.awaitRelays()
	w.runUntil(w.now+stableSettle*timeout, nil)
	if w.electable() && w.faults.settled() {
		w.checkPaths(following, what, func() { w.watchStable(what, micros(stableWatch*timeout)) })
	}
	open()
	w.awaitRedials()
}

// watchStable runs the simulation for the given duration, and checks that few terms begin and that a write is
// acknowledged.
func (w *World) watchStable(what string, span micros) {
	before, began := w.runWithoutReturn(span)
	if n := w.elected.opened - before; n > stableChangesMax {
		w.fail(Stuck, "V2 stable under permanent faults", 0, "%d terms began within %s under %s; %s", n, span, what, w.clusterStatus())
	}
	wrote := w.wroteSince(began)
	if leader := w.leader(); !wrote && leader != nil && !w.answeredWriteSince(leader, began) {
		// The clients may have sent all their writes to members that are cut off.
		wrote = w.runUntil(w.now+int64(span), w.everyTenMillis(w.probe()))
	}
	if !wrote {
		w.fail(Stuck, "V2 stable under permanent faults", 0, "no write was acknowledged within %s under %s; %s", micros(w.now-began), what, w.clusterStatus())
	}
}

// wroteSince reports whether a write that began at or after the given time was acknowledged.
func (w *World) wroteSince(began int64) bool {
	return slices.ContainsFunc(w.load.ops, func(o *op) bool { return o.call >= began && o.write() && o.answer == AnswerOK })
}

// answeredWriteSince reports whether a write that was sent to n at or after the given time has ended, even with an error.
func (w *World) answeredWriteSince(n *Node, began int64) bool {
	return slices.ContainsFunc(w.load.ops, func(o *op) bool {
		return o.node == n && o.call >= began && o.write() && o.answer != AnswerPending
	})
}

// electable reports whether some running voter is connected in both directions to a quorum whose logs
// are no more up to date than its own. If so, the cluster must elect a leader. Connectivity alone is not
// enough: if a minority is permanently down, the only member that reaches a quorum may lack the last
// committed entries, and without a leader it never receives them.
func (w *World) electable() bool {
	c := &w.oracle.config
	for _, n := range w.live() {
		me, _ := c.Find(n.id)
		would := func(o *Node) bool {
			return o.up && !o.outForGood() && (o == n || w.exchangeFrames(n, o) && !o.ahead(n))
		}
		if me.Voter && !n.outForGood() && w.quorum(c, would) {
			return true
		}
	}
	return false
}

// ahead reports whether n's log is more up to date than other's (Raft §5.4.1), so that n would not vote for other.
func (n *Node) ahead(other *Node) bool {
	return later(endOf(raftOf(n.rep)), endOf(raftOf(other.rep)))
}

// drawTopology randomly chooses a partial partition, and returns the links to cut and the partition's name. It cuts
// one link in one or both directions, all links to a member ("deaf"), all links from a member ("mute"), or all
// links between two groups that only one member connects ("bridge").
func drawTopology(d draw, members []raft.Member) (links [][2]raft.NodeID, what string) {
	id := func(i int) raft.NodeID { return members[i%len(members)].ID }
	at := d.IntN(len(members))
	switch d.IntN(5) {
	case 0:
		return [][2]raft.NodeID{{id(at), id(at + 1)}}, "one way"
	case 1:
		return [][2]raft.NodeID{{id(at), id(at + 1)}, {id(at + 1), id(at)}}, "both ways"
	case 2:
		for i := 1; i < len(members); i++ {
			links = append(links, [2]raft.NodeID{id(at + i), id(at)})
		}
		return links, "deaf"
	case 3:
		for i := 1; i < len(members); i++ {
			links = append(links, [2]raft.NodeID{id(at), id(at + i)})
		}
		return links, "mute"
	}
	for i := 1; i < len(members); i++ {
		for j := 1; j < len(members); j++ {
			if (i <= len(members)/2) != (j <= len(members)/2) {
				links = append(links, [2]raft.NodeID{id(at + i), id(at + j)})
			}
		}
	}
	return links, "bridge"
}
