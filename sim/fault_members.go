package sim

import (
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// votersMax limits the growth of a cluster.
const votersMax = 6

// members requests a random membership change: it adds or promotes a learner, demotes or removes a member (possibly the
// leader), or changes an address.
func (f *faultPlanner) members() bool {
	if f.w.leader() == nil {
		return false
	}
	if f.d.Percent(25) {
		return f.move()
	}
	a := f.drawChange(f.w.oracle.config)
	return a.Verb != "" && f.changeWithinBudget(a) && f.w.perform(a)
}

// drawChange returns a membership change, or the zero Action.
func (f *faultPlanner) drawChange(c raft.Configuration) Action {
	switch r := f.d.IntN(10); {
	case r < 4:
		return f.addLearner(c)
	case r < 7:
		return f.promote(c)
	case r < 8:
		if m, ok := f.someVoter(c); ok {
			return Action{Verb: "demote", Who: byID(m.ID)}
		}
		return Action{}
	default:
		return f.remove(c)
	}
}

func (f *faultPlanner) addLearner(c raft.Configuration) Action {
	if f.present(c) >= max(votersMax, f.w.plan.Nodes+3) || len(f.w.nodes) >= machinesMax {
		return Action{}
	}
	return Action{Verb: "add", Who: byID(raft.NodeID(len(f.w.nodes) + 1))}
}

// present counts the members whose machines were started.
func (f *faultPlanner) present(c raft.Configuration) (count int) {
	for _, m := range c.Members {
		if !f.w.node(m.ID).absent {
			count++
		}
	}
	return count
}

func (f *faultPlanner) promote(c raft.Configuration) Action {
	for _, m := range c.Members {
		if m.Learner() {
			a := Action{Verb: "promote", Who: byID(m.ID)}
			if v, ok := f.someVoter(c); ok && f.d.Percent(25) {
				a.Peer = byID(v.ID) // a replacement in one joint step
			}
			return a
		}
	}
	return f.addLearner(c)
}

func (f *faultPlanner) remove(c raft.Configuration) Action {
	m := c.Members[f.d.IntN(len(c.Members))]
	if _, ok := f.someVoter(c); m.Voter && !ok {
		return Action{}
	}
	a := Action{Verb: "remove", Who: byID(m.ID)}
	if f.d.Percent(30) {
		a.Word = "running"
	}
	return a
}

// someVoter draws a voter. It returns false if there is only one.
func (f *faultPlanner) someVoter(c raft.Configuration) (raft.Member, bool) {
	var voters []raft.Member
	for _, m := range c.Members {
		if m.Voter {
			voters = append(voters, m)
		}
	}
	if len(voters) < 2 {
		return raft.Member{}, false
	}
	return voters[f.d.IntN(len(voters))], true
}

// configured is called when a configuration is committed: operators start new
// members, and stop removed ones, some time later.
func (f *faultPlanner) configured(c raft.Configuration) {
	member := map[raft.NodeID]bool{}
	for _, m := range c.Members {
		member[m.ID] = true
		if n := f.w.node(m.ID); n.epoch == 0 && !n.absent {
			f.launch(n)
		} else if !f.running && n.at.own != m.Address {
			f.w.strikeAfter(0, n.finishLateMove)
		}
	}
	for _, n := range f.w.nodes {
		if n.epoch > 0 && !member[n.id] && !n.removed && !n.staysOn {
			f.w.at(f.w.reactions.Between(0, 2*second), eventFault, uint8(n.id), func() { f.retire(n) })
		}
	}
}

func (f *faultPlanner) launch(n *Node) {
	n.epoch = 1 // prevents a second launch
	f.w.at(f.w.reactions.Between(0, 300*millisecond), eventStart, uint8(n.id), func() {
		if !n.up && !n.removed && n.epoch == 1 {
			n.start()
		}
	})
}

// retire permanently stops a removed member's machine.
func (f *faultPlanner) retire(n *Node) {
	if _, again := f.w.oracle.config.Find(n.id); again || n.removed {
		return
	}
	if n.up {
		n.noteFault("is switched off, because it was removed")
	}
	n.removed = true
	n.kill()
	f.w.observer.memberChanged(n) // kill notifies the observer only if the member was running
	f.w.count.add("members removed")
}

// transfer asks the leader to transfer the leadership.
func (f *faultPlanner) transfer() bool {
	n := f.w.leader()
	if n == nil || len(f.w.oracle.config.Members) < 2 {
		return false
	}
	to := n.id
	if f.d.Percent(70) {
		to = f.w.oracle.config.Members[f.d.IntN(len(f.w.oracle.config.Members))].ID
	}
	return f.w.perform(transferAway(n.id, to))
}

// transferAway is a transfer that always moves the leadership: if the target is the leader
// itself, the leader chooses another member.
func transferAway(leader, to raft.NodeID) Action {
	a := Action{Verb: "transfer", Who: byID(leader)}
	if to != leader {
		a.Peer = byID(to)
	}
	return a
}

// lateOrder delays a TimeoutNow message until the leader has aborted the transfer and demoted the target. As a learner,
// the target must ignore the message.
func (f *faultPlanner) lateOrder() bool {
	l := f.w.leader()
	m, ok := f.someVoter(f.w.oracle.config)
	if l == nil || !ok || m.ID == l.id {
		return false
	}
	timeout := int64(f.w.plan.Raft.ElectionTicks) * f.w.plan.Raft.TickMicros
	demote := Action{Verb: "demote", Who: byID(m.ID)}
	if !f.changeWithinBudget(demote) {
		return false
	}
	// Delay TimeoutNow beyond the transfer's timeout, and drop its retransmissions. Later frames overtake it.
	links := []Link{{byID(l.id), byID(m.ID)}}
	f.w.perform(Action{Verb: "slow", Links: links, Micros: f.d.Between(2*timeout, 3*timeout), For: timeout / 5})
	if !f.w.perform(Action{Verb: "transfer", Who: byID(l.id), Peer: byID(m.ID)}) {
		return false
	}
	f.w.strikeAfter(timeout/5, func() {
		if f.running {
			f.w.perform(Action{Verb: "cut", Links: links, For: timeout})
		}
	})
	f.w.strikeAfter(f.d.Between(5*timeout/4, 3*timeout/2), func() {
		if f.running && f.w.leader() == l && f.changeWithinBudget(demote) {
			f.w.perform(demote)
		}
	})
	return true
}

// resize makes one membership change toward a random number of voters. Once that number is reached, it draws another.
func (f *faultPlanner) resize() bool {
	if f.w.leader() == nil {
		return false
	}
	c := f.w.oracle.config
	voters, _ := f.countVoters(c)
	if f.size == 0 || f.size == voters {
		f.size = 1 + f.d.IntN(max(5, f.w.plan.Nodes))
	}
	a := Action{}
	switch {
	case voters < f.size:
		a = f.promote(c)
	case voters > f.size:
		if m, ok := f.someVoter(c); ok {
			a = Action{Verb: "remove", Who: byID(m.ID)}
		}
	}
	return a.Verb != "" && f.changeWithinBudget(a) && f.w.perform(a)
}

// removeReceiver removes a member while it receives a snapshot, or kills the sender.
func (f *faultPlanner) removeReceiver() bool {
	for _, n := range f.w.live() {
		s := n.receiving
		if s == nil || !s.sending() {
			continue
		}
		if f.d.Percent(50) {
			return f.killNode(s.from)
		}
		if _, ok := f.w.oracle.config.Find(n.id); !ok || len(f.w.oracle.config.Members) < 2 {
			return false
		}
		a := Action{Verb: "remove", Who: byID(n.id)}
		return f.changeWithinBudget(a) && f.w.perform(a)
	}
	return false
}

// lameLearner keeps a learner from ever catching up.
func (f *faultPlanner) lameLearner() bool {
	c := f.w.oracle.config
	for _, m := range c.Members {
		if m.Learner() {
			return f.w.perform(Action{Verb: "isolate", Who: byID(m.ID), For: 10 * f.outage()})
		}
	}
	if f.w.leader() == nil {
		return false
	}
	a := f.addLearner(c)
	return a.Verb != "" && f.w.perform(a)
}

// changeAndCrash cuts the leader's power while it syncs a new configuration entry.
func (f *faultPlanner) changeAndCrash() bool {
	n := f.w.leader()
	if n == nil || n.armed() || !f.members() {
		return false
	}
	return f.w.perform(Action{Verb: "crash", Who: byID(n.id), Word: "sync", Count: 1 + f.d.Int64N(2), For: f.outage()})
}

// failedJoiner adds a member that fails to catch up, and then a second member, whose promotion must not wait for the
// first.
func (f *faultPlanner) failedJoiner() bool {
	id := f.newcomer()
	if id == 0 {
		return false
	}
	kind := f.d.IntN(4)
	if kind < 2 {
		f.w.perform(Action{Verb: "absent", Who: byID(id)})
	}
	if !f.join(id) {
		return false
	}
	switch kind {
	case 0: // the member starts late or never
		f.afterwards(8*f.outage(), id, pick(f.d, "start", "remove", ""))
	case 1: // it starts on a removed member's disk
		f.inherit(id)
	case 2: // it is removed while it catches up
		f.afterwards(f.d.Between(0, second), id, "remove")
	default: // it receives entries more slowly than the log grows
		links := []Link{{byID(f.w.leader().id), byID(id)}}
		f.w.perform(Action{Verb: "throttle", Links: links, Count: 1 << 10, For: 10 * f.outage()})
	}
	f.w.strikeAfter(f.d.Between(100*millisecond, second), func() {
		if next := f.newcomer(); f.running && next != 0 {
			f.join(next)
		}
	})
	return true
}

// join asks the leader to add a voter.
func (f *faultPlanner) join(id raft.NodeID) bool {
	ask := Action{Verb: "ask", Who: byID(f.w.leader().id), Word: "add", Peer: byID(id)}
	return f.changeWithinBudget(Action{Verb: "add", Who: byID(id)}) && f.w.perform(ask)
}

// newcomer returns the ID for a new member, or 0 if no member may be added.
func (f *faultPlanner) newcomer() raft.NodeID {
	if a := f.addLearner(f.w.oracle.config); a.Verb != "" && f.w.leader() != nil {
		return a.Who.ID
	}
	return 0
}

// afterwards performs verb on a member after delay µs, if the member is still joining.
func (f *faultPlanner) afterwards(delay int64, id raft.NodeID, verb string) {
	a := Action{Verb: verb, Who: byID(id)}
	f.w.strikeAfter(delay, func() {
		if m, _ := f.w.oracle.config.Find(id); verb != "" && f.running && m.Joining && f.changeWithinBudget(a) {
			f.w.perform(a)
		}
	})
}

// inherit starts a joining member on a removed member's disk. Once that process has exited, the operator starts the
// member on an empty disk.
func (f *faultPlanner) inherit(id raft.NodeID) {
	n := f.w.node(id)
	f.strikeWhen(2000, func() bool { m, _ := f.w.oracle.config.Find(id); return m.Joining }, func() {
		for _, former := range f.w.nodes {
			if !f.w.perform(Action{Verb: "inherit", Who: byID(id), Peer: byID(former.id)}) {
				continue
			}
			f.strikeWhen(10_000, func() bool { return former.removed }, func() {
				if n.absent {
					f.w.perform(Action{Verb: "start", Who: byID(id)})
				}
			})
			return
		}
	})
}

// The rest of this file tests large configurations: many voters, a member table that fills the superblock, and changes
// that replace most members at once. Few runs have them, because a run's cost is proportional to its members.

// drawLarge gives a few runs many voters or long addresses.
func drawLarge(d draw, p *Plan, sized bool) {
	if d.Percent(3) && !sized {
		p.Nodes = pick(d, 7, 9)
	}
	if !d.Percent(4) {
		return
	}
	// Find the longest address with which this many members fit in the superblock.
	for rows := p.Nodes + d.IntN(3); ; {
		p.AddressBytes++
		if p.AddressBytes > replica.MemberURLsBytesMax || !wal.ConfigurationFits(tableOf(rows, p.AddressBytes)) {
			p.AddressBytes--
			return
		}
	}
}

// tableOf returns a configuration with the given number of members and address length.
func tableOf(rows, addressBytes int) (c raft.Configuration) {
	for i := range rows {
		c.Members = append(c.Members, raft.Member{ID: raft.NodeID(i + 1), Address: string(make([]byte, addressBytes))})
	}
	return c
}

// turnover adds a learner for each voter, up to five. Once the learners have caught up, they replace the voters in one
// change.
func (f *faultPlanner) turnover() bool {
	voters, _ := f.countVoters(f.w.oracle.config)
	count := min(voters, 5)
	if f.w.leader() == nil || len(f.w.nodes)+count > machinesMax || !f.mayTurnOver() {
		return false
	}
	if !f.w.perform(Action{Verb: "enlist", Count: int64(count)}) {
		return false
	}
	f.strikeWhen(5000, func() bool { return f.learnersReady(count) }, func() {
		a := Action{Verb: "turnover"}
		if v, ok := f.someVoter(f.w.oracle.config); ok && f.d.Percent(50) {
			a.Peer = byID(v.ID)
		}
		if f.mayTurnOver() {
			f.w.perform(a)
		}
	})
	return true
}

// mayTurnOver reports whether all voters' disks are intact.
func (f *faultPlanner) mayTurnOver() bool {
	_, damaged := f.countVoters(f.w.oracle.config)
	return damaged == 0
}

func (f *faultPlanner) learnersReady(count int) bool {
	for _, m := range f.w.oracle.config.Members {
		if n := f.w.node(m.ID); m.Learner() && n.up && int(n.last.commit) > len(f.w.oracle.log)*19/20 {
			count--
		}
	}
	return count <= 0
}

// fullTable adds as many members as fit in the superblock. Sometimes it requests one more, which the leader must
// refuse.
func (f *faultPlanner) fullTable() bool {
	c := f.w.oracle.config.Clone()
	free := -1
	for wal.ConfigurationFits(c) {
		free++
		id := raft.NodeID(len(f.w.nodes) + free + 1)
		c.Members = append(c.Members, raft.Member{ID: id, Address: f.w.addressOf(id, 0)})
	}
	if f.d.Percent(30) {
		free++
	}
	return free > 0 && f.w.perform(Action{Verb: "enlist", Count: int64(free), Word: "absent"})
}

// noteTable updates the coverage counters for large configurations.
func (w *World) noteTable(c *raft.Configuration) {
	voters, former, leaving := 0, 0, 0
	for _, m := range c.Members {
		if m.Voter {
			voters++
		}
		if m.OldVoter {
			former++
		}
		if m.OldVoter && m.Leaving {
			leaving++
		}
	}
	if voters >= 7 {
		w.count.add("configurations of seven voters or more")
	}
	if leaving > 1 && 2*leaving > former {
		w.count.add("most voters replaced at once")
	}
	next := c.Clone()
	id := raft.NodeID(len(w.nodes) + 1)
	next.Members = append(next.Members, raft.Member{ID: id, Address: w.addressOf(id, 0)})
	if !wal.ConfigurationFits(next) {
		w.count.add("full tables of members")
	}
}
