package sim

import (
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// This file chooses the actions of action_damage.go, within a damage budget: only a minority of the voters has a
// damaged disk, a damaged disk is not damaged again, and no membership change gives the damaged members a majority.
// Every committed entry therefore has an intact copy that a quorum finds. The idea is the fault atlas of TigerBeetle's
// simulator. Plan.BeyondBudget lifts the budget: members may then stop, but must never return a wrong result.

// damageTarget draws a member whose disk may be damaged now, or nil.
func (f *faultPlanner) damageTarget() *Node {
	members := f.w.oracle.config.Members
	n := f.w.node(members[f.d.IntN(len(members))].ID)
	if !f.mayDamage(n) {
		return nil
	}
	return n
}

func (f *faultPlanner) mayDamage(n *Node) bool {
	return !n.damage.present && !n.broken && !n.removed && n.epoch > 0 && (f.w.plan.BeyondBudget || f.withinBudget(n))
}

// withinBudget reports whether the cluster can tolerate damage to the voter n. It is false while a membership change
// may be in progress, and before the founding, which needs every voter.
func (f *faultPlanner) withinBudget(n *Node) bool {
	c := f.w.oracle.config
	if !f.w.oracle.founded() || !f.noChangePending() {
		return false
	}
	voters, damaged := f.countVoters(c)
	m, _ := c.Find(n.id)
	return m.Voter && damaged+1 <= (voters-1)/2
}

// noChangePending reports whether it is certain that no membership change is in progress.
func (f *faultPlanner) noChangePending() bool {
	if f.w.oracle.config.Joint() || f.changeMayWait() {
		return false
	}
	last := f.w.oracle.configs[len(f.w.oracle.configs)-1].index
	for _, n := range f.w.nodes {
		if n.configAt.Index > last || n.force == forceAsked {
			return false
		}
	}
	return true
}

// changeMayWait reports whether a membership request may still be queued at a member. A request's timeout doesn't run
// while that member is paused.
func (f *faultPlanner) changeMayWait() bool {
	asked, timeout := f.w.changeAskedAt, int64(f.w.plan.Replica.RequestTimeoutTicks)*f.w.plan.Raft.TickMicros
	holds := func(n *Node) bool { return n.pausedAt < asked+timeout && f.w.now < n.pausedUntil+timeout }
	return asked > 0 && (f.w.now < asked+3*timeout || slices.ContainsFunc(f.w.nodes, holds))
}

// countVoters counts the voters, and those with a damaged disk.
func (f *faultPlanner) countVoters(c raft.Configuration) (voters, damaged int) {
	for _, m := range c.Members {
		if !m.Voter {
			continue
		}
		voters++
		if n := f.w.node(m.ID); n.damage.present || n.broken {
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
		if n := f.w.node(m.ID); n.damage.present || n.broken {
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
	if f.d.Percent(50) {
		a.Count = f.newest(n, a.Word)
	}
	if !f.w.perform(a) {
		return false
	}
	f.crashSoon(n)
	return true
}

// coldRot corrupts a snapshot or an old WAL segment, which a running member reads only when it scrubs.
func (f *faultPlanner) coldRot() bool {
	n := f.damageTarget()
	if n == nil || !n.up {
		return false
	}
	a := Action{
		Verb: "rot", Who: byID(n.id), Word: pick(f.d, "header", "table", "payload", "trailer", "segment", "snapheader", "snapbody", "snapfooter"),
		How: pick(f.d, "bit", "zeros", "garbage", "block"),
	}
	cold := n.damage.cold()
	spots := slices.DeleteFunc(n.damage.spots(a.Word), func(s spot) bool { return !cold(s.file) }) // the result is a prefix, so its indexes stay valid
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
	if other := f.someNode(); other != nil && f.d.Percent(30) {
		a.Peer = byID(other.id)
	}
	return f.w.perform(a)
}

func (f *faultPlanner) loseFile() bool { return f.damageFile("lose") }

func (f *faultPlanner) shortenFile() bool {
	if n := f.damageTarget(); n != nil && f.d.Percent(40) && f.w.perform(Action{Verb: "cut-log", Who: byID(n.id), Count: f.d.Int64N(4)}) {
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
	if n != nil && f.d.Percent(60) {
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
		Disk: DiskErrors{Part: pick(f.d, ".wal", "snap", "super"), After: f.d.Int64N(6), Times: f.d.Between(1, 3)},
	})
}

func (f *faultPlanner) wipe() bool {
	n := f.damageTarget()
	return n != nil && f.w.perform(Action{Verb: "wipe", Who: byID(n.id), For: f.outage()})
}

// replace lets the operator replace a permanently failed member. One change removes that member and adds a learner, and
// a second change promotes the learner. The operator retries until the faults end.
func (f *faultPlanner) replace(n *Node) {
	if !f.w.plan.ReplaceDamaged {
		return
	}
	f.w.at(f.w.reactions.Between(200*millisecond, 2*second), eventRequest, 0, func() { f.replacing(n, nil) })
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

// The following faults restart a member right after the damage. Within seconds the superblock records the log's durable
// end (docs/reference/log-format.md, "The superblock"), and then reveals any loss. Only an earlier restart tests detection by
// marks and later batches.

// crashSoon usually kills a member, or cuts its power, within a few milliseconds.
func (f *faultPlanner) crashSoon(n *Node) {
	if !f.d.Percent(60) {
		return
	}
	a := Action{Verb: pick(f.d, "kill", "crash"), Who: byID(n.id), For: f.outage()}
	f.w.strikeAfter(f.d.Between(0, 5*millisecond), func() {
		if f.running && n.up && n.damage.present {
			f.w.perform(a)
		}
	})
}

// newest draws the index of one of the last spots of a class, which the superblock doesn't cover yet.
func (f *faultPlanner) newest(n *Node, class string) int64 {
	spots := len(n.damage.spots(class))
	return max(0, int64(spots)-1-f.d.Int64N(3))
}

// loseLogWrite drops a WAL write, and cuts the power during one of the next syncs, when there is little evidence of the
// loss.
func (f *faultPlanner) loseLogWrite(n *Node) bool {
	if l := f.w.leader(); l != nil && l != n && n.up && f.d.Percent(60) {
		if f.d.Percent(40) {
			f.loseMark(n)
		} else {
			f.loseVote(n, l)
		}
		return true
	}
	a := Action{Verb: "losewrite", Who: byID(n.id), Disk: DiskErrors{Part: ".wal", After: f.d.Int64N(4)}}
	if !f.w.perform(a) {
		return false
	}
	if n.up && !n.armed() {
		f.w.perform(Action{Verb: "crash", Who: byID(n.id), Word: "sync", Count: a.Disk.After + 1 + f.d.Between(1, 3), For: f.outage()})
	}
	return true
}

// loseVote kills the leader, drops the term and vote that n writes in the next election, and cuts n's power a few
// writes later.
func (f *faultPlanner) loseVote(n, leader *Node) {
	f.w.perform(Action{Verb: "kill", Who: byID(leader.id), For: f.outage()})
	lose := Action{Verb: "losewrite", Who: byID(n.id), Disk: DiskErrors{Part: ".wal"}}
	crash := Action{Verb: "crash", Who: byID(n.id), Word: "sync", Count: f.d.Between(2, 3), For: f.outage()}
	if f.d.Percent(60) {
		crash.Word, crash.Count = "op", f.d.Between(3, 5) // before the next write begins
	}
	f.strikeWhen(2000, f.w.someoneStands, func() { f.loseAndCrash(n, lose, crash) })
}

// loseMark isolates a member that has just written entries, drops the mark that the member writes next, and cuts the
// power soon after the member reconnects. Recovery then finds an unreadable block that the superblock proves durable,
// followed by one synced batch.
func (f *faultPlanner) loseMark(n *Node) {
	alone := Action{Verb: "isolate", Who: byID(n.id), For: f.d.Between(1200*millisecond, 2*second)}
	lose := Action{Verb: "losewrite", Who: byID(n.id), Disk: DiskErrors{Part: ".wal"}}
	crash := Action{Verb: "crash", Who: byID(n.id), Word: "sync", Count: 3, For: f.outage()}
	last := n.checker.shadow.last()
	f.strikeWhen(500, func() bool { return n.checker.shadow.last() > last }, func() {
		f.w.perform(alone)
		f.loseAndCrash(n, lose, crash)
	})
}

func (f *faultPlanner) loseAndCrash(n *Node, lose, crash Action) {
	if n.up && !n.armed() && !n.damage.present && (f.w.plan.BeyondBudget || f.withinBudget(n)) && f.w.perform(lose) {
		f.w.perform(crash)
	}
}

// strikeWhen is strikeOnce with a step of one millisecond.
func (f *faultPlanner) strikeWhen(millis int, something func() bool, strike func()) {
	f.strikeOnce(millisecond, millis, something, strike)
}

// strikeOnce polls a condition every step µs, up to the given number of times, and calls strike once the condition
// holds.
func (f *faultPlanner) strikeOnce(step int64, times int, something func() bool, strike func()) {
	var look func()
	look = func() {
		switch {
		case !f.running || times == 0:
		case something():
			strike()
		default:
			times--
			f.w.strikeAfter(step, look)
		}
	}
	f.w.strikeAfter(step, look)
}

// someoneStands reports whether a member is asking for pre-votes.
func (w *World) someoneStands() bool {
	return slices.ContainsFunc(w.live(), func(n *Node) bool { return n.last.role == raft.PreCandidate })
}

// run is a range of entries.
type run struct{ first, last raft.Index }

func (r run) meets(o run) bool { return r.first <= o.last && o.first <= r.last }

// scatteredDamage cuts the power of all voters, and corrupts different entries in each log. That exceeds the damage
// budget, but each entry is intact on all other disks, so the members must repair their logs without any loss.
func (f *faultPlanner) scatteredDamage() bool {
	voters := f.soundVoters()
	if len(voters) < 3 {
		return false
	}
	for _, n := range voters {
		f.w.perform(Action{Verb: "crash", Who: byID(n.id), For: f.outage()})
	}
	from := raft.Index(0) // the first index that no voter has compacted
	batches := make([][]run, len(voters))
	for i, n := range voters {
		var first raft.Index
		batches[i], first = n.damage.payloads()
		from = max(from, first)
	}
	var taken []run
	for k, n := range voters {
		spots := batches[k]
		for _, i := range f.d.Perm(len(spots)) {
			if spots[i].first < from || slices.ContainsFunc(taken, spots[i].meets) || !f.w.heldByAll(voters, spots[i].last) {
				continue
			}
			if f.w.perform(Action{Verb: "rot", Who: byID(n.id), Word: "payload", How: "bit", Count: int64(i), Scattered: true}) {
				taken = append(taken, spots[i])
			}
			break
		}
	}
	if len(taken) > len(voters)/2 {
		f.w.count.add("damage on most disks at once")
	}
	return len(taken) > 0
}

// soundVoters returns the voters if all of them are up and none has a damaged disk.
func (f *faultPlanner) soundVoters() (voters []*Node) {
	if !f.noChangePending() {
		return nil
	}
	for _, m := range f.w.oracle.config.Members {
		n := f.w.node(m.ID)
		if n.damage.present || n.outForGood() || !n.up || n.armed() || len(n.disk.troubles) > 0 {
			return nil
		}
		if m.Voter {
			voters = append(voters, n)
		}
	}
	return voters
}

// payloads returns the range of entries for each of spots("payload"), and the log's first index.
func (dm *nodeDamage) payloads() (list []run, first raft.Index) {
	batches, first := dm.batches("payload")
	for _, r := range batches {
		list = append(list, run{r.Entries[0].ID.Index, r.Entries[len(r.Entries)-1].ID.Index})
	}
	return list, first
}

// beginsTerm reports whether a range of entries is committed, and includes the first entry of a term.
func (w *World) beginsTerm(r run) bool {
	if int(r.last) > len(w.oracle.log) {
		return false
	}
	return r.first == 1 || w.oracle.log[r.first-2].term != w.oracle.log[r.last-1].term
}

// mustRejoin reports whether no peer may repair the damage. After the loss of a stamp, a repair needs an entry in common
// with a peer, but all peers may have compacted their logs beyond this member's log.
func (dm *nodeDamage) mustRejoin() bool {
	overlaps := func(o *Node) bool {
		return o != dm.n && (!o.up || raftOf(o.rep).Status().First <= dm.n.checker.shadow.last())
	}
	return dm.present && (!dm.scattered || dm.stampLost && !slices.ContainsFunc(dm.n.w.survivors(), overlaps))
}

// heldByAll reports whether an entry is committed, and durable on each of these members.
func (w *World) heldByAll(members []*Node, i raft.Index) bool {
	if int(i) > len(w.oracle.log) {
		return false
	}
	id := raft.EntryID{Index: i, Term: w.oracle.log[i-1].term}
	return !slices.ContainsFunc(members, func(n *Node) bool { return !n.checker.shadow.holds(id) })
}
