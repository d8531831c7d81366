package sim

import (
	"bytes"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/replica"
	"github.com/holdfast-db/holdfast/server/state"
)

// checkSuccession is R9 for committed configurations: from one to the next the
// voters change only through a joint configuration that both understand.
func (o *oracle) checkSuccession(n *Node, e *raft.Entry, next raft.Configuration) {
	before := o.config
	if err := next.Check(); err != nil {
		o.w.unsafe("R9 configurations are sane", uint8(n.id), "%v: %v", e.ID(), err)
	}
	switch {
	case o.w.forcedAt(e, &next):
		// An operator has decided it, not the voters before.
	case before.Joint() && next.Joint():
		o.w.unsafe("R9 one change at a time", uint8(n.id), "joint %v follows joint %v at %v", next, before, e.ID())
	case before.Joint():
		// The end of a joint phase: the incoming voters stay.
		if voters(next) != voters(before) {
			o.w.unsafe("R9 a joint phase ends in its new half", uint8(n.id), "%v follows %v at %v", next, before, e.ID())
		}
	case next.Joint():
		if oldVoters(next) != voters(before) {
			o.w.unsafe("R9 a joint phase keeps the old half", uint8(n.id), "%v follows %v at %v", next, before, e.ID())
		}
	case voters(next) != voters(before):
		o.w.unsafe("R9 voters change through a joint phase", uint8(n.id), "%v follows %v at %v", next, before, e.ID())
	}
}

// checkOnce is R10 for changes of the membership: a request that a network repeats, or
// that is sent again to another leader, is made once. A member that was added as a voter
// becomes one under the request that added it.
func (o *oracle) checkOnce(n *Node, e *raft.Entry, next raft.Configuration) {
	asker, err := state.DecodeRequestID(next.Context)
	if err != nil || asker.Seq == 0 || bytes.Equal(next.Context, o.config.Context) {
		return
	}
	if out := o.outcomes[asker]; out != nil {
		o.w.unsafe("R10 a request is applied at most once", uint8(n.id), "the membership change of request %+v, applied at index %d, is applied again at %v: %v", asker, out.index, e.ID(), next)
	}
}

// voterSet is a set of ids up to maxMembers.
type voterSet [maxMembers/64 + 1]uint64

func (s *voterSet) add(id raft.NodeID) { s[id/64] |= 1 << (id % 64) }

func voters(c raft.Configuration) voterSet {
	var s voterSet
	for _, m := range c.Members {
		if m.Voter {
			s.add(m.ID)
		}
	}
	return s
}

func oldVoters(c raft.Configuration) voterSet {
	var s voterSet
	for _, m := range c.Members {
		if m.OldVoter {
			s.add(m.ID)
		}
	}
	return s
}

// checkChanged is R9 for the operator that asked: a change that was answered
// without an error is in force in a configuration that was committed since.
func (n *Node) checkChanged(change *raft.ConfigChange, known int) {
	for i := known; i < len(n.w.oracle.configs); i++ {
		if c := &n.w.oracle.configs[i].config; !c.Joint() && fulfils(c, change) {
			return
		}
	}
	n.w.unsafe("R9 a change does what was asked", uint8(n.id), "%+v was acknowledged, but no later configuration reflects it: %v", *change, n.w.oracle.config)
}

func fulfils(c *raft.Configuration, change *raft.ConfigChange) bool {
	for _, want := range change.Set {
		if m, ok := c.Find(want.ID); !ok || m.Voter != want.Voter {
			return false
		}
	}
	for _, id := range change.Remove {
		if _, there := c.Find(id); there {
			return false
		}
	}
	return true
}

// checkConfigured is R9 for every member: the configuration that it uses is not
// older than the last one at or below its commit index, whether it got that
// from the log, a snapshot of its own, or one that was sent to it.
func (n *Node) checkConfigured(commit raft.Index) {
	if commit == n.last.commit {
		return
	}
	configs := n.w.oracle.configs
	for i := len(configs) - 1; i > 0; i-- {
		if configs[i].index > commit {
			continue
		}
		if at := raftOf(n.rep).ConfigAt(); at.Index < configs[i].index {
			n.w.unsafe("R9 equal index, equal configuration", uint8(n.id), "n%d has committed %d and uses the configuration of index %d; the configuration of index %d is %v",
				n.id, commit, at.Index, configs[i].index, configs[i].config)
		}
		return
	}
}

// A removed member whose machine nobody switches off has to end by itself: it applies
// its removal, or the others refuse it and say why.

// removalWait is how long a member that only one other refuses waits for a third.
const removalWait = 5 * second

// The counters of removed members that end, by how they know, and what that is to a reader.
const (
	removalApplied = "removals applied by the removed"
	removalTold    = "removals told by others"
)

var removalReasons = map[string]string{
	removalApplied: "it was removed from the cluster, as its own log says",
	removalTold:    "it was removed from the cluster: the others refuse it, and say so",
}

// endRemoved ends a process that takes itself for removed, as the server does. how it
// knows is the name of a counter.
func (n *Node) endRemoved(how string) {
	if _, listed := n.w.oracle.config.Find(n.id); listed {
		n.w.unsafe("R12 only removed members end as removed", uint8(n.id), "the member is listed in %v, but exits as removed (%s)", n.w.oracle.config, how)
	}
	n.w.trace.line(n.w.now, eventFault, uint8(n.id), "ends (%s)", how)
	n.w.film.ends(n, removalReasons[how])
	n.removed = true
	n.kill()
	n.w.count.add(how)
}

// goesOn reports whether a removed member runs though one that it reaches could tell it
// of its removal, and the member would have to believe that.
func (n *Node) goesOn() bool {
	if !n.runsRemoved() {
		return false
	}
	for _, m := range n.config0.Members {
		o := n.w.node(m.ID)
		if o != n && o.up && !o.staysOn && n.w.net.open(n.id, o.id) && n.w.net.open(o.id, n.id) && n.knowsAddressOf(o) {
			return !slices.Contains(n.w.removedForEver(), n)
		}
	}
	return false
}

// runsRemoved reports whether a removed member was left running. A removal that was asked for
// may have failed.
func (n *Node) runsRemoved() bool {
	_, listed := n.w.oracle.config.Find(n.id)
	return !listed && n.staysOn && n.up
}

// removedForEver lists the removed members that need never exit. A member exits once the peers
// that don't refuse it are no quorum, or once it is refused and reaches no peer that accepts it
// (docs/differences.md). So removed members can keep each other running.
func (w *World) removedForEver() []*Node {
	list := slices.DeleteFunc(w.live(), func(n *Node) bool { return !n.runsRemoved() })
	exits := func(n *Node) bool {
		refuses := func(o *Node) bool { return o != n && n.canDial(o) && o.learnsRemovalOf(n) }
		accepts := func(o *Node) bool { return o != n && n.canDial(o) && !o.learnsRemovalOf(n) }
		return slices.ContainsFunc(w.nodes, refuses) &&
			(!w.quorum(&n.config0, func(o *Node) bool { return !refuses(o) }) || !slices.ContainsFunc(list, accepts))
	}
	for i := slices.IndexFunc(list, exits); i >= 0; i = slices.IndexFunc(list, exits) {
		list = slices.Delete(list, i, i+1)
	}
	return list
}

// learnsRemovalOf reports whether this member has applied another's removal, or is still listed
// and so will apply it.
func (n *Node) learnsRemovalOf(removed *Node) bool {
	if _, listed := n.w.oracle.config.Find(n.id); listed {
		return true
	}
	configs := n.w.oracle.configs
	for i := len(configs) - 1; i > 0; i-- {
		if _, listed := configs[i-1].config.Find(removed.id); listed {
			return n.last.applied >= uint64(configs[i].index)
		}
	}
	return false
}

// knowsAddressOf reports whether this member would dial the address at which another one listens.
// A member that was removed before the other moved has no way to learn the new address.
func (n *Node) knowsAddressOf(o *Node) bool {
	route := &n.at.routes[o.id]
	return route.Settled(o.at.own) || slices.Contains(route.Proven(), o.at.own) || slices.Contains(route.Addresses(), o.at.own)
}

// joinerTicks is how long a leader may keep a joiner that is ready.
const joinerTicks = 10

// checkJoiners is a part of V1: a member that was added to vote, and has caught up,
// becomes a voter soon, whatever becomes of other joiners. It is called after each
// turn of a core, and looks once a tick.
func (n *Node) checkJoiners(node *raft.Node, role raft.Role) {
	if role == raft.Leader && n.joiners && n.joinersSeen != n.ticks[replica.ToCore] {
		s := node.Status()
		term, _ := node.TermAt(s.Commit)
		n.checkWaiting(&s, term == s.Term)
	}
}

// checkWaiting looks at what a leader knows of its joiners. opened: an entry of its
// term is committed, before which it changes no configuration.
func (n *Node) checkWaiting(s *raft.Status, opened bool) {
	now := n.ticks[replica.ToCore]
	led := now == n.joinersSeen+1 // and had joiners, one tick ago
	n.joinersSeen = now
	free := led && opened && s.Config.At.Index <= s.Commit && !s.Config.Config.Joint() && s.Transferee == 0
	for _, p := range s.Progress {
		m, _ := s.Config.Config.Find(p.ID)
		ready := free && m.Joining && m.Incarnation != 0 && p.RecentActive && p.Match >= s.Config.At.Index && p.Match >= s.Persisted-s.Persisted/promotionLag
		switch since := &n.joinerReady[p.ID]; {
		case !ready:
			*since = now
		case now > *since+joinerTicks:
			n.w.fail(Stuck, "V1 a joiner that has caught up becomes a voter", uint8(p.ID), "leader n%d has for %d ticks not promoted n%d, which matches index %d of %d, in %v",
				n.id, now-*since, p.ID, p.Match, s.Persisted, s.Config.Config)
		}
	}
}

// noteJoiners counts what became of the members that were to vote, from one committed
// configuration to the next.
func (w *World) noteJoiners(before, next *raft.Configuration) {
	waiting := false // a joiner that was added earlier
	for _, m := range before.Members {
		if !m.Joining {
			continue
		}
		now, listed := next.Find(m.ID)
		switch n := w.node(m.ID); {
		case listed && now.Joining:
			waiting = true
		case listed && now.Voter:
			w.count.add("joiners made voters")
			if waiting {
				w.count.add("joiners made voters before an earlier one")
			}
		case !listed && n.life == 0:
			w.count.add("joiners removed that never started")
		case !listed && int(n.shadow.last()) < len(w.oracle.log)*9/10:
			w.count.add("joiners removed before they caught up")
		}
	}
}

// checkRelied is V6: a member that they were told is a voter, since they
// put it in the place of another, moved it or restarted it, votes and acknowledges. So
// the smallest quorum with it elects a leader and takes writes while the others, the
// leader first, can't be reached.
func (w *World) checkRelied() {
	n := w.node(w.reliedOn)
	if n == nil || w.plan.LeaveBroken {
		return
	}
	m, _ := w.oracle.config.Find(n.id)
	if !m.Voter || n.outForGood() {
		return // changed since
	}
	without := w.spare(n)
	if len(without) == 0 {
		return
	}
	var mend []func()
	for _, o := range without {
		mend = append(mend, w.faults.isolate(o))
	}
	w.trace.line(w.now, eventPhase, uint8(n.id), "is relied on: %d others are cut off", len(without))
	began := w.now
	if !w.runUntil(w.now+w.plan.Converge, w.everyTenMillis(w.writtenWithout(without))) {
		w.fail(Stuck, "V6 a member that operators rely on votes", uint8(n.id), "%s after the other members were isolated, the minimal quorum with n%d accepts no writes: %s",
			micros(w.now-began), n.id, w.clusterStatus())
	}
	for _, undo := range mend {
		undo()
	}
	w.count.add("members relied on")
	if !w.runUntil(w.now+w.plan.Converge, w.everyTenMillis(w.converged)) {
		w.fail(Stuck, "V1 the cluster converges", 0, "%s after members were isolated: %s", micros(w.now-began), w.clusterStatus())
	}
}

// spare lists the voters that a quorum with this one can do without, the leader first;
// none if one of the others is broken for good.
func (w *World) spare(n *Node) (list []*Node) {
	voters, _ := w.faults.countVoters(w.oracle.config)
	leader := w.leader()
	for _, first := range []bool{true, false} {
		for _, m := range w.oracle.config.Members {
			o := w.node(m.ID)
			if !m.Voter || o == n || (o == leader) != first {
				continue
			}
			if o.outForGood() {
				return nil
			}
			if len(list) < (voters-1)/2 {
				list = append(list, o)
			}
		}
	}
	return list
}

// writtenWithout writes again and again, at a leader that isn't one of these, until a
// write succeeds.
func (w *World) writtenWithout(others []*Node) func() bool {
	ids := map[raft.NodeID]bool{}
	for _, o := range others {
		ids[o.id] = true
	}
	probe := w.probe()
	return func() bool {
		n := w.leader()
		return n != nil && !ids[n.id] && probe()
	}
}
