package sim

import (
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/replica"
	"github.com/holdfast-db/holdfast/wal"
)

// Large configurations: many voters, a table of members as large as the superblock can
// hold, and changes that exchange most of the members at once. Most runs do without,
// for each member costs as much as the whole run of a single one.

// drawLarge makes few runs large: by their voters, or by the addresses of their members.
func drawLarge(d draw, p *Plan, sized bool) {
	if d.percent(3) && !sized {
		p.Nodes = pick(d, 7, 9)
	}
	if !d.percent(4) {
		return
	}
	// With so many members the table is full, or nearly.
	for rows := p.Nodes + d.IntN(3); ; {
		p.AddressBytes++
		if p.AddressBytes > replica.MemberURLsBytesMax || !wal.ConfigurationFits(tableOf(rows, p.AddressBytes)) {
			p.AddressBytes--
			return
		}
	}
}

// tableOf is a configuration of so many members, each with an address of that length.
func tableOf(rows, addressBytes int) (c raft.Configuration) {
	for i := range rows {
		c.Members = append(c.Members, raft.Member{ID: raft.NodeID(i + 1), Address: string(make([]byte, addressBytes))})
	}
	return c
}

var largeVerbs = []verb{
	{"enlist", []param{pCount("members"), pWord(true, "absent")}, doEnlist, "so many new members join as learners, in one change. absent: nobody starts their machines"},
	{"turnover", []param{pAnyone}, doTurnover, "in one change, all learners that run become voters and all voters leave, but for the one that is named"},
}

func doEnlist(w *World, a *Action) bool {
	count := int(max(a.Count, 1))
	if w.leader() == nil || len(w.nodes)+count > maxMembers {
		return false
	}
	change := raft.ConfigChange{}
	for range count {
		n := w.addNode(raft.Configuration{})
		n.absent = a.Word == "absent"
		change.Set = append(change.Set, raft.Member{ID: n.id, Address: n.at.own})
	}
	return w.requestChange(change)
}

func doTurnover(w *World, a *Action) bool {
	change := raft.ConfigChange{}
	stays := w.target(a.Peer)
	for _, m := range w.oracle.config.Members {
		switch n := w.node(m.ID); {
		case m.Learner() && n.up:
			m.Voter, m.Joining, m.OldVoter = true, false, false
			change.Set = append(change.Set, m)
		case m.Voter && n != stays:
			change.Remove = append(change.Remove, m.ID)
		}
	}
	return len(change.Set) > 0 && len(change.Remove) > 0 && w.requestChange(change)
}

// turnover adds as many members as there are voters and, when they have caught up,
// lets them take the place of the others at once.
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
		if v, ok := f.someVoter(f.w.oracle.config); ok && f.d.percent(50) {
			a.Peer = byID(v.ID)
		}
		if f.mayTurnOver() {
			f.w.perform(a)
		}
	})
	return true
}

// mayTurnOver reports whether no disk is damaged that the present voters make up for.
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

// fullTable lists as many members as the superblock has room for, or asks for one more,
// which has to be refused.
func (f *faultPlanner) fullTable() bool {
	c := f.w.oracle.config.Clone()
	free := -1
	for wal.ConfigurationFits(c) {
		free++
		id := raft.NodeID(len(f.w.nodes) + free + 1)
		c.Members = append(c.Members, raft.Member{ID: id, Address: f.w.addressOf(id, 0)})
	}
	if f.d.percent(30) {
		free++
	}
	return free > 0 && f.w.perform(Action{Verb: "enlist", Count: int64(free), Word: "absent"})
}

// noteTable counts what is large about a configuration that was committed.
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
