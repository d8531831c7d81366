package world

import (
	"slices"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/sim"
	"github.com/holdfast-db/holdfast/sim/consensus"
	"github.com/holdfast-db/holdfast/sim/internal/random"
)

// nemesis chooses the faults of a random run. Most bugs in consensus need several faults at exact moments, such as
// directly after an election or a commit, which independent random faults rarely hit. The nemesis therefore plays
// moves: short sequences of actions that wait for those moments. Each seed uses only a few kinds of moves (Groce et
// al., "Swarm Testing", 2012).
type nemesis struct {
	random.Stream
	w       *World
	timeout int64 // the longest election timeout
}

var moves = []func(*nemesis){
	(*nemesis).splitNetwork, (*nemesis).degradeLinks, (*nemesis).disturbMember, (*nemesis).restartSome,
	(*nemesis).deposeLeader, (*nemesis).churnLeaders, (*nemesis).churnLeaders, (*nemesis).alternateLeaders,
	(*nemesis).crashVoters, (*nemesis).crashAfterCommit, (*nemesis).replayToCandidate, (*nemesis).returnToOldLeader,
}

func newNemesis(w *World) *nemesis { return &nemesis{w.stream("nemesis", 0), w, w.plan.electionMax()} }

func (n *nemesis) run() {
	end := n.Between(8, 25) * n.timeout
	chosen := shuffled(n.Stream, moves)[:n.Between(1, 4)]
	if n.Percent(70) {
		n.nextLeader()
	}
	for n.w.now < end {
		random.Pick(n.Stream, chosen...)(n)
		n.wait(n.anyTime())
	}
	n.do(sim.Action{Verb: "heal"})
}

// do performs an action after all events of this instant, as a replay does, if the plan allows the action.
func (n *nemesis) do(a sim.Action) {
	w := n.w
	if fault := verbs[a.Verb].fault; fault != "" && !w.plan.allows(fault) {
		return
	}
	w.runUntil(w.now, nil)
	if w.setup.ActionsMax > 0 && len(w.actions) >= w.setup.ActionsMax {
		w.Abandoned.Store(true)
		w.stopIfFailed()
	}
	w.perform(a)
}

func (n *nemesis) wait(d int64) { n.w.runUntil(n.w.now+d, nil) }

func (n *nemesis) await(done func() bool) bool { return n.w.runUntil(n.w.now+3*n.timeout, done) }

// timeouts returns whole milliseconds between two percentages of the election timeout.
func (n *nemesis) timeouts(least, most int64) int64 {
	return max(1, n.Between(least, most)*n.timeout/100/millisecond) * millisecond
}

// anyTime returns a duration on the scale of a message, a heartbeat or an election.
func (n *nemesis) anyTime() int64 {
	return n.timeouts(0, random.Pick[int64](n.Stream, 3, 30, 150, 300))
}

// anyMember prefers the leader.
func (n *nemesis) anyMember() *member {
	if leader := n.w.leader(); leader != nil && n.Percent(40) {
		return leader
	}
	return random.Pick(n.Stream, n.w.members...)
}

// nextLeader waits for an election, and returns its winner, or else any member.
func (n *nemesis) nextLeader() *member {
	before := n.w.successions
	if n.await(func() bool { return n.w.successions > before }) {
		return n.w.elected
	}
	return n.anyMember()
}

// nextWinner is nextLeader at the instant of the election. Without views, the driver recognizes a leader only at its
// first commit, so nextWinner waits instead for a member other than old to get replies from a majority.
func (n *nemesis) nextWinner(old *member) *member {
	w, began := n.w, n.w.now
	if implements[consensus.Viewer](w.setup.Protocol) {
		return n.nextLeader()
	}
	won := func(m *member) bool {
		replies := 0
		for _, peer := range w.members {
			if w.link(m, peer).answered > began+w.plan.tick {
				replies++
			}
		}
		return m != old && replies >= len(w.members)/2
	}
	if n.await(func() bool { return slices.ContainsFunc(w.members, won) }) {
		return w.members[slices.IndexFunc(w.members, won)]
	}
	return n.anyMember()
}

func (n *nemesis) leader() *member {
	if leader := n.w.leader(); leader != nil {
		return leader
	}
	return n.nextLeader()
}

// nextCommit waits until a new index is applied.
func (n *nemesis) nextCommit() {
	before := n.w.log.last()
	n.w.runUntil(n.w.now+n.timeout/2, func() bool { return n.w.log.last() > before })
}

func shuffled[T any](r random.Stream, list []T) []T {
	list = slices.Clone(list)
	r.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list
}

func (m *member) target() sim.Target { return sim.Target{ID: raft.NodeID(m.id)} }

func (n *nemesis) partition(a, b []*member, lasts int64) {
	groups := make([][]sim.Target, 2)
	for i, group := range [][]*member{a, b} {
		for _, m := range n.w.members {
			if slices.Contains(group, m) {
				groups[i] = append(groups[i], m.target())
			}
		}
	}
	n.do(sim.Action{Verb: "partition", Groups: groups, For: lasts})
}

// separate cuts a member and some random companions off from the others, and returns the member's side.
func (n *nemesis) separate(m *member, companions int, lasts int64) []*member {
	order := append([]*member{m}, shuffled(n.Stream, n.w.others(m))...)
	n.partition(order[:companions+1], order[companions+1:], lasts)
	return order[:companions+1]
}

// fewCompanions returns a number of companions with which a member has no majority.
func (n *nemesis) fewCompanions() int { return n.IntN(max(1, len(n.w.members)/2)) }

func (n *nemesis) restart(m *member, after int64) {
	verb := "crash"
	if p := &n.w.plan; n.Percent(15) && p.allows(faultKill) || !p.allows(faultCrash) {
		verb = "kill"
	}
	n.do(sim.Action{Verb: verb, Who: m.target(), For: after})
}

func (n *nemesis) burst(m *member) {
	times := random.Pick[int64](n.Stream, 1, 1, 2, 4, 10)
	if n.Percent(2) {
		times = 80 // more than many protocols put in one message
	}
	if !n.w.plan.electionsOnly {
		n.do(sim.Action{Verb: "burst", Who: m.target(), Count: times})
	}
}

func (n *nemesis) lateReplies(m *member) {
	n.do(sim.Action{Verb: "late-replies", Who: m.target(), Count: random.Pick[int64](n.Stream, 8, historyMax)})
}

func (n *nemesis) slowDisks(members []*member) {
	for _, m := range members {
		if n.Percent(60) {
			n.do(sim.Action{Verb: "slowdisk", Who: m.target(), Micros: n.timeouts(5, 20), For: n.timeouts(100, 200)})
		}
	}
}

// splitNetwork makes two groups, which may share a member.
func (n *nemesis) splitNetwork() {
	order := shuffled(n.Stream, n.w.members)
	at := int(n.Between(1, int64(len(order)-1)))
	n.partition(order[:at], order[at-n.IntN(2):], n.timeouts(50, 400))
}

// degradeLinks affects a member's outgoing links, its incoming links, or random links.
func (n *nemesis) degradeLinks() {
	a := random.Pick(n.Stream, sim.Action{Verb: "cut"}, sim.Action{Verb: "loss", Count: n.Between(20, 80)}, sim.Action{Verb: "slow", Micros: n.anyTime()})
	m, shape := n.anyMember(), n.IntN(3)
	for _, from := range n.w.members {
		for _, to := range n.w.others(from) {
			if [...]bool{from == m, to == m, n.Percent(35)}[shape] {
				a.Links = append(a.Links, sim.Link{From: from.target(), To: to.target()})
			}
		}
	}
	a.For = n.timeouts(30, 300)
	n.do(a)
}

func (n *nemesis) disturbMember() {
	lasts := n.timeouts(30, 300)
	a := random.Pick(n.Stream,
		sim.Action{Verb: "pause", Micros: lasts},
		sim.Action{Verb: "clog", For: lasts},
		sim.Action{Verb: "clock", Word: random.Pick(n.Stream, "fast", "slow"), Count: 500_000, For: lasts},
		sim.Action{Verb: "slowdisk", Micros: n.anyTime(), For: lasts},
		sim.Action{Verb: "replay", Count: n.Between(1, 20)},
		sim.Action{Verb: "crash", Word: "torn", For: n.anyTime()},
	)
	a.Who = n.anyMember().target()
	n.do(a)
}

func (n *nemesis) restartSome() {
	for _, m := range shuffled(n.Stream, n.w.members)[n.IntN(len(n.w.members)):] {
		n.restart(m, n.anyTime())
	}
}

// deposeLeader lets a leader in a minority continue while its successor commits.
func (n *nemesis) deposeLeader() {
	old, lasts := n.leader(), n.timeouts(150, 400)
	n.separate(old, n.fewCompanions(), lasts)
	if n.Percent(40) {
		n.do(sim.Action{Verb: "freeze", Who: old.target(), For: lasts})
	}
	n.burst(n.nextLeader())
	n.nextCommit()
	n.wait(n.timeouts(1, 20))
	n.lateReplies(old)
}

// churnLeaders cuts off each new leader early in its term, which leaves the logs of Figure 7 of the Raft paper.
func (n *nemesis) churnLeaders() {
	leader := n.leader()
	for range n.Between(2, 6) {
		switch n.IntN(4) {
		case 0:
			n.nextCommit()
		case 1:
			n.wait(n.Between(0, 4*(n.w.plan.delayMean+n.w.plan.syncMean)))
		}
		n.do(sim.Action{Verb: "reconnect"})
		n.separate(leader, n.fewCompanions(), 4*n.timeout)
		if n.Percent(70) {
			n.burst(leader)
		}
		if n.Percent(40) {
			n.lateReplies(leader)
		}
		if n.Percent(30) {
			n.wait(n.timeouts(0, 10))
			n.restart(leader, n.anyTime())
		}
		leader = n.nextLeader()
	}
	n.do(sim.Action{Verb: "reconnect"})
}

// alternateLeaders makes two members lead in turn, as in Figure 8 of the Raft paper. Each first appends entries that
// reach no majority, and later leads until its first commit.
func (n *nemesis) alternateLeaders() {
	previous := n.leader()
	n.separate(previous, n.fewCompanions(), 4*n.timeout)
	n.burst(previous)
	for round := range 3 {
		leader := n.nextLeader()
		if round > 0 {
			n.nextCommit()
		}
		n.do(sim.Action{Verb: "reconnect"})
		n.separate(leader, 0, 4*n.timeout)
		n.burst(leader)
		for _, m := range n.w.others(previous) {
			if m != leader {
				n.do(sim.Action{Verb: "freeze", Who: m.target(), For: n.timeout})
			}
		}
		previous = leader
	}
	n.do(sim.Action{Verb: "reconnect"})
}

// crashVoters restarts the voters directly after an election that a rival has missed. The rival then asks them for
// their votes in the same term.
func (n *nemesis) crashVoters() {
	old, order := n.w.leader(), shuffled(n.Stream, n.w.members)
	side := (len(order) - 1) / 2
	bridges := order[side : len(order)-side]
	n.partition(order[:len(order)-side], order[side:], 3*n.timeout)
	n.slowDisks(bridges)
	if old != nil {
		n.restart(old, millisecond)
	}
	leader := n.nextWinner(nil)
	n.burst(leader)
	if n.Percent(70) {
		n.separate(leader, 0, n.timeout)
	} else {
		n.restart(leader, millisecond)
	}
	for _, m := range bridges {
		n.restart(m, millisecond)
	}
	n.nextLeader()
}

// crashAfterCommit cuts the power of a bare majority directly after it has committed a command.
func (n *nemesis) crashAfterCommit() {
	leader := n.leader()
	majority := n.separate(leader, len(n.w.members)/2, n.timeout)
	n.slowDisks(majority)
	n.burst(leader)
	n.nextCommit()
	n.do(sim.Action{Verb: "reconnect"})
	for _, m := range majority {
		n.restart(m, random.Pick(n.Stream, millisecond, 2*n.timeout))
	}
	n.nextLeader()
}

// replayToCandidate delivers the replies of earlier terms to a restarted leader, before and during its next campaign.
func (n *nemesis) replayToCandidate() {
	m := n.leader()
	n.separate(m, n.fewCompanions(), n.timeouts(150, 300))
	n.restart(m, millisecond)
	if n.Percent(50) {
		n.wait(millisecond)
		n.lateReplies(m)
	}
	n.await(func() bool { return m.is(consensus.Candidate) })
	n.wait(n.timeouts(0, 10))
	n.lateReplies(m)
}

// returnToOldLeader restarts the voters directly after an election, and connects them to the deposed leader and then
// to the winner. Voters that have forgotten their promise accept the commands of both.
func (n *nemesis) returnToOldLeader() {
	old := n.leader()
	n.separate(old, 0, 3*n.timeout)
	n.do(sim.Action{Verb: "freeze", Who: old.target(), For: 2 * n.timeout})
	n.slowDisks(n.w.others(old))
	winner := n.nextWinner(old)
	for _, m := range n.w.others(old) {
		if m != winner {
			n.restart(m, millisecond)
		}
	}
	for _, turn := range [][2]*member{{old, winner}, {winner, old}} {
		n.do(sim.Action{Verb: "reconnect"})
		n.separate(turn[1], 0, n.timeout)
		n.wait(millisecond)
		n.burst(turn[0])
		n.nextCommit()
	}
}
