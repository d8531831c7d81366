package raft

import (
	"cmp"
	"math/bits"
	"slices"
)

// This file decides which voter should succeed a leader. It is an extension to Raft.
//
// The order of succession affects only when a voter first campaigns, and which voter a leader picks for a transfer.
// No vote depends on the order, so the order can't prevent an election.

// compareSuccessors returns a negative number if a should become leader before b, and 0 if neither is preferred.
// A higher priority comes first. Among equal priorities, a timeout counts for each time that it doubles the shortest
// timeout, because the ranges of the randomized timeouts then no longer overlap.
func (n *Node) compareSuccessors(a, b NodeID) int {
	shortest := n.cfg.ElectionTicks
	for _, m := range n.config().Members {
		if r := n.reportOf(m.ID); m.votes() && r.ElectionTicks > 0 {
			shortest = min(shortest, r.ElectionTicks)
		}
	}
	doublings := func(r PeerReport) int { return bits.Len(uint(max(r.ElectionTicks/shortest, 1))) }
	x, y := n.reportOf(a), n.reportOf(b)
	return cmp.Or(cmp.Compare(y.Priority, x.Priority), cmp.Compare(doublings(x), doublings(y)))
}

// reportOf returns a member's priority and timeout. The result is zero for a peer that has not reported.
func (n *Node) reportOf(id NodeID) PeerReport {
	if id == n.cfg.ID {
		return PeerReport{Priority: n.cfg.Priority, ElectionTicks: n.cfg.ElectionTicks}
	}
	if r, ok := n.identity.peerReports.find(id); ok {
		return *r
	}
	return PeerReport{}
}

// orderTimeout is called when the leader has been silent for the minimum election timeout. It divides the range of
// the randomized timeouts among the other voters, in their order, and maps this member's timeout into its part.
// Equal voters share their parts, so a cluster of equals keeps its timeouts. Later campaigns use the whole range.
func (n *Node) orderTimeout() {
	ahead := 0
	equal, all := 1, 1 // both count this member
	for _, m := range n.config().Members {
		if !m.votes() || m.ID == n.leader || m.ID == n.cfg.ID {
			continue
		}
		all++
		switch order := n.compareSuccessors(m.ID, n.cfg.ID); {
		case order < 0:
			ahead++
		case order == 0:
			equal++
		}
	}
	least := n.cfg.ElectionTicks
	spread := cmp.Or(n.cfg.ElectionSpreadTicks, least)
	n.electionTimeout = least + (ahead*spread+equal*(n.electionTimeout-least))/all
}

// preferredTo returns the first voter in the order of succession that passes the filter, and that can take over about
// as quickly as the voter p. It returns p, which may be nil, if no such voter is preferred to p.
func (n *Node) preferredTo(p *progress, fits func(*progress) bool) *progress {
	if p == nil {
		return nil
	}
	best := p
	for _, o := range n.leaderState.progress {
		current := o.match >= p.match || o.health.ticks >= n.lagTicks()
		if current && n.mayLead(o) && fits(o) && n.compareSuccessors(o.id, best.id) < 0 {
			best = o
		}
	}
	return best
}

// mayLead reports whether a follower is a voter that responds, receives entries normally and has free disk space.
func (n *Node) mayLead(p *progress) bool {
	m, ok := n.config().Find(p.id)
	return ok && m.Voter && p.replied() && p.active(n.cfg.ElectionTicks) && p.state == Replicate && !p.lowSpace
}

// health measures for how long a follower has been fit to lead. Under load, a distant follower never has the whole
// log, so the leader times one entry at a time until that entry is durable on the follower.
type health struct {
	ticks      int // without a break
	timed      Index
	timedTicks int
}

// lagTicks is the time within which a healthy follower makes an entry durable. A leader that takes longer may hand
// over for its slow disk, so leadership doesn't return to a disk that is still that slow.
func (n *Node) lagTicks() int { return max(n.cfg.ElectionTicks/2, 1) }

func (n *Node) tickHealth(p *progress) {
	h := &p.health
	countTick(&h.ticks)
	countTick(&h.timedTicks)
	if p.match >= h.timed {
		h.timed, h.timedTicks = n.log.last(), 0
	}
	if h.timedTicks >= n.lagTicks() || !n.mayLead(p) {
		h.ticks = 0
	}
}

// PeerLags tells a leader that a follower is slow to apply committed entries, which Raft's messages don't show.
// The follower's wait for the return of leadership (Config.Priority) begins again.
func (n *Node) PeerLags(id NodeID) {
	if n.role != Leader {
		return
	}
	if p := n.leaderState.find(id); p != nil {
		p.health.ticks = 0
	}
}

// The limits on the return of leadership. Durations are in election timeouts.
const (
	// returnWait is the time for which a preferred voter must be healthy, under one leader. The wait doubles with each
	// loss of leadership after the first, at most returnDoublingsMax times.
	returnWait         = 30
	returnDoublingsMax = 5
	// lossesForgottenAfter is the time under one leader that clears the losses. It must exceed the longest wait.
	lossesForgottenAfter = 2 * returnWait << returnDoublingsMax
	lossesMax            = 64
)

// tenure follows the changes of leader. Every member keeps this record, because any member may be the next leader.
type tenure struct {
	holder NodeID // the last known leader, or the target of this leader's transfer
	ticks  int    // since holder changed
	// losses lists the earlier holders, oldest first. The target of a failed transfer therefore has a loss too.
	losses []NodeID
}

// tickPriority advances the timers of this file.
func (n *Node) tickPriority() {
	if len(n.identity.peerReports.list) == 0 { // no priorities are known, and the timers would only enlarge an exhaustive search
		return
	}
	n.tickTenure()
	switch {
	case n.role == Leader:
		for _, p := range n.leaderState.progress {
			n.tickHealth(p)
		}
	case n.leader != 0 && n.electionElapsed == n.cfg.ElectionTicks:
		n.orderTimeout()
	}
}

func (n *Node) tickTenure() {
	t := &n.failover.tenure
	switch holder := cmp.Or(n.Transferee(), n.leader); holder {
	case 0:
	case t.holder:
		countTick(&t.ticks)
		if t.ticks/n.cfg.ElectionTicks >= lossesForgottenAfter {
			t.losses = nil
		}
	default:
		t.losses = append(t.losses[max(len(t.losses)-lossesMax+1, 0):], t.holder)
		t.holder, t.ticks = holder, 0
	}
}

// awaitedHalves returns how many halves of its wait a follower has completed.
func (n *Node) awaitedHalves(p *progress) int {
	losses := 0
	for _, id := range n.failover.tenure.losses {
		if id == p.id {
			losses++
		}
	}
	wait := returnWait << min(max(losses-1, 0), returnDoublingsMax)
	return min(p.health.ticks, n.failover.tenure.ticks) / n.cfg.ElectionTicks / (wait / 2)
}

// returnLeadership transfers leadership to a voter with a higher priority, once that voter has completed its wait.
// If a still better voter has completed half of its own wait, the leader waits for that voter, to save a transfer.
// A quorum must be healthy, or the election could be slow. The leader calls returnLeadership with each heartbeat, so
// that no idle tick has work.
func (n *Node) returnLeadership() {
	l := n.leaderState
	best := n.cfg.ID
	for _, p := range l.progress {
		if n.reportOf(p.id).Priority > n.cfg.Priority && n.awaitedHalves(p) >= 1 && n.compareSuccessors(p.id, best) < 0 {
			best = p.id
		}
	}
	if best == n.cfg.ID || n.awaitedHalves(l.find(best)) < 2 || l.transferee != 0 || n.config().Joint() {
		return
	}
	healthy := func(id NodeID) bool {
		return id == n.cfg.ID || slices.ContainsFunc(l.progress, func(p *progress) bool { return p.id == id && p.health.ticks >= n.lagTicks() })
	}
	if n.config().quorum(healthy) {
		n.startTransfer(l.find(best), ReasonPriority)
	}
}
