package sim

import (
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// Faults of disks that lose or change what they hold: the swarm draws them from
// action_damage.go, within a damage budget: at any time a minority of the voters
// has a damaged disk, each disk is damaged once, and no membership change would
// let the damaged members outvote the others. So every committed entry has an
// intact copy that a quorum finds. (The idea is the fault atlas of TigerBeetle's
// simulator.) A run beyond the budget keeps none of these rules; then members may
// stop, but never answer falsely.

// damageTarget draws a member whose disk may be damaged now, or nil.
func (f *faultPlanner) damageTarget() *Node {
	members := f.w.oracle.config.Members
	n := f.w.node(members[f.d.IntN(len(members))].ID)
	if n.damaged || n.broken || n.removed || n.life == 0 {
		return nil
	}
	if f.w.plan.BeyondBudget || f.withinBudget(n) {
		return n
	}
	return nil
}

// withinBudget reports whether the cluster can lose one more voter, even if the
// changes that are under way take effect.
func (f *faultPlanner) withinBudget(n *Node) bool {
	c := f.w.oracle.config
	if !f.noChangePending() {
		return false
	}
	voters, damaged := f.countVoters(c)
	m, _ := c.Find(n.id)
	return m.Voter && damaged+1 <= (voters-1)/2
}

// noChangePending reports whether no change of the membership can be under way.
func (f *faultPlanner) noChangePending() bool {
	quiet := 3 * int64(f.w.plan.Replica.RequestTimeoutTicks) * f.w.plan.Raft.TickMicros
	if f.w.oracle.config.Joint() || f.w.changeAskedAt > 0 && f.w.now < f.w.changeAskedAt+quiet {
		return false
	}
	last := f.w.oracle.configs[len(f.w.oracle.configs)-1].index
	for _, n := range f.w.nodes {
		if n.configAt.Index > last {
			return false
		}
	}
	return true
}

// countVoters counts the voters, and those with a damaged disk.
func (f *faultPlanner) countVoters(c raft.Configuration) (voters, damaged int) {
	for _, m := range c.Members {
		if !m.Voter {
			continue
		}
		voters++
		if n := f.w.node(m.ID); n.damaged || n.broken {
			damaged++
		}
	}
	return voters, damaged
}

// changeWithinBudget reports whether a change of the membership keeps the
// damaged members a minority.
func (f *faultPlanner) changeWithinBudget(a Action) bool {
	if _, damaged := f.countVoters(f.w.oracle.config); damaged == 0 {
		return true
	}
	if !f.noChangePending() {
		return false
	}
	voters, damaged := 0, 0
	for _, m := range f.w.oracle.config.Members {
		voter := m.Voter
		switch m.ID {
		case a.Who.ID:
			voter = a.Verb == "promote"
		case a.Peer.ID:
			voter = voter && a.Verb != "promote"
		}
		if !voter {
			continue
		}
		voters++
		if n := f.w.node(m.ID); n.damaged || n.broken {
			damaged++
		}
	}
	return damaged <= (voters-1)/2
}

func (f *faultPlanner) bitRot() bool {
	n := f.damageTarget()
	if n == nil {
		return false
	}
	a := Action{
		Verb: "rot", Who: byID(n.id), Word: rotClasses[f.d.IntN(len(rotClasses))],
		How: pick(f.d, "bit", "zeros", "garbage", "block"), Count: f.d.Int64N(1000),
	}
	if f.d.percent(50) {
		a.Count = f.newest(n, a.Word)
	}
	if !f.w.perform(a) {
		return false
	}
	f.crashSoon(n)
	return true
}

// coldRot damages what a running member doesn't look at by itself: scrubbing finds it, if
// nothing ends the member before.
func (f *faultPlanner) coldRot() bool {
	n := f.damageTarget()
	if n == nil || !n.up {
		return false
	}
	a := Action{
		Verb: "rot", Who: byID(n.id), Word: pick(f.d, "header", "table", "payload", "trailer", "segment", "snapheader", "snapbody", "snapfooter"),
		How: pick(f.d, "bit", "zeros", "garbage", "block"),
	}
	cold := n.cold()
	spots := slices.DeleteFunc(n.spots(a.Word), func(s spot) bool { return !cold(s.file) }) // the oldest ones
	if len(spots) == 0 {
		return false
	}
	a.Count = f.d.Int64N(int64(len(spots)))
	return f.w.perform(a)
}

func (f *faultPlanner) misplace() bool {
	n := f.damageTarget()
	if n == nil {
		return false
	}
	a := Action{Verb: "misplace", Who: byID(n.id), Peer: byID(n.id), Count: f.d.Int64N(1000)}
	if other := f.someNode(); other != nil && f.d.percent(30) {
		a.Peer = byID(other.id)
	}
	return f.w.perform(a)
}

func (f *faultPlanner) loseFile() bool { return f.damageFile("lose") }

func (f *faultPlanner) shortenFile() bool {
	if n := f.damageTarget(); n != nil && f.d.percent(40) && f.w.perform(Action{Verb: "cut-log", Who: byID(n.id), Count: f.d.Int64N(4)}) {
		f.crashSoon(n)
		return true
	}
	return f.damageFile("shorten")
}

func (f *faultPlanner) damageFile(verb string) bool {
	n := f.damageTarget()
	if n == nil || !f.w.perform(Action{
		Verb: verb, Who: byID(n.id), Word: pick(f.d, "segment", "segment", "super", "snapshot"), Count: f.d.Int64N(1000),
	}) {
		return false
	}
	f.crashSoon(n)
	return true
}

func (f *faultPlanner) loseWrite() bool {
	n := f.damageTarget()
	if n != nil && f.d.percent(60) {
		return f.loseLogWrite(n)
	}
	return n != nil && f.w.perform(Action{
		Verb: "losewrite", Who: byID(n.id),
		Disk: DiskErrors{Part: pick(f.d, ".wal", ".wal", "super", "snap", ".new"), After: f.d.Int64N(10)},
	})
}

func (f *faultPlanner) misread() bool {
	n := f.someNode()
	return n != nil && f.w.perform(Action{
		Verb: "misread", Who: byID(n.id), For: f.outage(),
		Disk: DiskErrors{Part: pick(f.d, ".wal", "snap", "super"), After: f.d.Int64N(6), Times: f.d.between(1, 3)},
	})
}

func (f *faultPlanner) wipe() bool {
	n := f.damageTarget()
	return n != nil && f.w.perform(Action{Verb: "wipe", Who: byID(n.id), For: f.outage()})
}

// replace lets operators put a new member in the place of one that won't come
// back: it joins as a learner in the same change that removes the other, and is
// promoted when it has caught up. They try until they succeed, or the run ends.
func (f *faultPlanner) replace(n *Node) {
	if !f.w.plan.ReplaceDamaged {
		return
	}
	f.w.at(f.w.reactions.between(200*millisecond, 2*second), eventRequest, 0, func() { f.replacing(n, nil) })
}

func (f *faultPlanner) replacing(n, fresh *Node) {
	if !f.running {
		return
	}
	c := f.w.oracle.config
	_, old := c.Find(n.id)
	switch {
	case old && len(f.w.nodes) < machinesMax && !c.Joint():
		if fresh == nil {
			fresh = f.w.addNode(raft.Configuration{})
		}
		f.w.requestChange(raft.ConfigChange{Set: []raft.Member{{ID: fresh.id, Address: fresh.at.own}}, Remove: []raft.NodeID{n.id}})
	case !old && fresh != nil:
		m, ok := c.Find(fresh.id)
		if !ok || m.Voter {
			f.w.count.add("damaged members replaced")
			return
		}
		m.Voter, m.Incarnation = true, 0
		f.w.requestChange(raft.ConfigChange{Set: []raft.Member{m}})
	}
	f.w.at(500*millisecond, eventRequest, 0, func() { f.replacing(n, fresh) })
}
