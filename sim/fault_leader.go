package sim

import (
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// overtaken gives a former leader a conflict at the new leader's compaction point. It isolates the leader with
// uncommitted entries, waits until a peer has compacted its log into that range, transfers leadership to that peer, and
// reconnects. The former leader then needs a snapshot, although its log is long enough.
func (f *faultPlanner) overtaken() bool {
	n := f.w.leader()
	if n == nil || len(f.w.nodes) < 3 {
		return false
	}
	f.w.perform(Action{Verb: "attract-clients", Who: byID(n.id)})
	if !f.w.perform(Action{Verb: "isolate", Who: byID(n.id), For: 4 * second}) {
		return false
	}
	// Extend the isolated leader's log before it steps down.
	timeout := int64(f.w.plan.Raft.ElectionTicks) * f.w.plan.Raft.TickMicros
	f.w.perform(Action{Verb: "burst", Who: byID(n.id), Count: f.d.Between(1, 100), For: timeout / 2})
	f.untilOvertaken(n, 800)
	return true
}

func (f *faultPlanner) untilOvertaken(n *Node, tries int) {
	f.w.strikeAfter(5*millisecond, func() {
		if !f.running || !n.up || tries == 0 {
			return
		}
		l := f.w.leader()
		for _, m := range f.w.live() {
			if l == nil || l == n || m == n || m == l || !n.disagreesAt(m) {
				continue
			}
			f.w.perform(Action{Verb: "transfer", Who: byID(l.id), Peer: byID(m.id)})
			f.whenLeading(m, n, l.last.term, 50)
			return
		}
		f.untilOvertaken(n, tries-1)
	})
}

// whenLeading reconnects n as soon as m leads, in a later term than before.
func (f *faultPlanner) whenLeading(m, n *Node, before raft.Term, tries int) {
	f.w.strikeAfter(millisecond, func() {
		switch {
		case !f.running || !n.up || !m.up:
		case tries == 0 || !n.disagreesAt(m):
			f.untilOvertaken(n, 200)
		case m == f.w.leader() && m.last.term > before:
			f.w.perform(Action{Verb: "reconnect"})
		default:
			f.whenLeading(m, n, before, tries-1)
		}
	})
}

// disagreesAt reports whether n's log conflicts with m's last compacted entry.
func (n *Node) disagreesAt(m *Node) bool {
	node := raftOf(m.rep)
	i := node.FirstIndex() - 1
	mine, ok := raftOf(n.rep).TermAt(i)
	theirs, known := node.TermAt(i)
	return ok && known && mine != theirs
}

// returnedLeader isolates a leader with uncommitted entries, and waits until a successor has overwritten them. It then
// transfers leadership back, and delivers responses from the member's earlier terms (see leadAgain).
func (f *faultPlanner) returnedLeader() bool {
	n := f.w.leader()
	if n == nil || len(f.w.nodes) < 3 {
		return false
	}
	led := n.last.term
	f.w.perform(Action{Verb: "attract-clients", Who: byID(n.id)})
	if !f.w.perform(f.setAside(n)) {
		return false
	}
	f.strikeWhen(8000, func() bool {
		l := f.w.leader()
		return n.up && l != nil && l != n && l.last.term > led && n.last.term == l.last.term && n.last.commit+5 > l.last.commit
	}, func() { f.leadAgain(n) })
	return true
}

// setAside returns an action that isolates a leader for long enough to be replaced. In a larger cluster one follower
// stays with the leader, and acknowledges entries that will be overwritten.
func (f *faultPlanner) setAside(n *Node) Action {
	timeout := int64(f.w.plan.Raft.ElectionTicks) * f.w.plan.Raft.TickMicros
	length := f.d.Between(3*timeout, 5*timeout)
	few, rest := []Target{byID(n.id)}, []Target(nil)
	for _, o := range f.w.live() {
		switch {
		case o == n:
		case len(f.w.live()) > 3 && len(few) == 1:
			few = append(few, byID(o.id))
		default:
			rest = append(rest, byID(o.id))
		}
	}
	if len(few) == 1 || len(rest) == 0 {
		return Action{Verb: "isolate", Who: byID(n.id), For: length}
	}
	return Action{Verb: "partition", Groups: [][]Target{few, rest}, For: length}
}

// leadAgain transfers leadership to n. Once n is a candidate or the leader, its outgoing links are cut, and stale
// responses arrive.
func (f *faultPlanner) leadAgain(n *Node) {
	before, role := n.last.term, pick(f.d, raft.Leader, raft.Leader, raft.Candidate)
	timeout := int64(f.w.plan.Raft.ElectionTicks) * f.w.plan.Raft.TickMicros
	mute := Action{Verb: "cut", Links: f.linksFrom(n), For: f.d.Between(timeout/2, 3*timeout/2)}
	late := Action{Verb: "late-replies", Who: byID(n.id), Count: f.d.Between(5, 40)}
	f.w.perform(transferAway(f.w.leader().id, n.id))
	f.strikeOnce(100, 5000, func() bool { return n.up && n.last.role == role && n.last.term > before }, func() {
		f.w.perform(mute)
		f.w.perform(late)
		for range 3 {
			f.w.strikeAfter(f.d.Between(0, mute.For), func() {
				if f.running {
					f.w.perform(late)
				}
			})
		}
	})
}

// linksFrom returns a member's outgoing links.
func (f *faultPlanner) linksFrom(n *Node) (list []Link) {
	for _, o := range f.w.nodes {
		if o != n {
			list = append(list, Link{byID(n.id), byID(o.id)})
		}
	}
	return list
}

// linksTo returns a member's incoming links.
func (f *faultPlanner) linksTo(n *Node) (list []Link) {
	for _, l := range f.linksFrom(n) {
		list = append(list, Link{l.To, l.From})
	}
	return list
}

// rivals restarts the leader, so that it is free to vote, and makes two other members campaign at once. The frames for
// one candidate are delivered to the other candidate, which must not count these votes.
func (f *faultPlanner) rivals() bool {
	l := f.w.leader()
	others := slices.DeleteFunc(f.w.live(), func(n *Node) bool { return n == l })
	if l == nil || len(others) < 2 {
		return false
	}
	f.d.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	a, b := others[0], others[1]
	if !f.w.perform(Action{Verb: "kill", Who: byID(l.id), For: millisecond}) {
		return false
	}
	wrong := Action{Verb: "misroute", Who: byID(a.id), Peer: byID(b.id), For: f.d.Between(20*millisecond, 200*millisecond)}
	alone := f.d.Percent(40) // drop b's own vote requests
	f.w.strikeAfter(f.d.Between(1100, 5*millisecond), func() {
		if !f.running {
			return
		}
		if alone {
			f.w.perform(Action{Verb: "cut", Links: f.linksFrom(b), For: wrong.For})
			f.w.perform(wrong)
		}
		f.w.perform(Action{Verb: "campaign", Who: byID(a.id)})
		f.w.perform(Action{Verb: "campaign", Who: byID(b.id)})
		if !alone {
			both := func() bool {
				return a.last.role == raft.Candidate && b.last.role == raft.Candidate && a.last.term == b.last.term
			}
			f.strikeOnce(100, 500, both, func() { f.w.perform(wrong) })
		}
	})
	return true
}

// awayAndBack transfers leadership away and back while the leader's apply actor is stalled, too briefly to detect the
// stall. Meanwhile a lease that is about to expire is renewed at the interim leader. The apply actor's decision to
// expire the lease belongs to the old term, and must have no effect.
func (f *faultPlanner) awayAndBack() bool {
	l := f.w.leader()
	other := f.w.successor(l)
	if other == nil {
		return false
	}
	still := (int64(f.w.plan.Raft.HeartbeatTicks)*10 - 1) * f.w.plan.Raft.TickMicros / 10
	var due *leaseRecord
	f.strikeWhen(2000, func() bool { due = f.w.load.leases.dueAt(l); return due != nil }, func() {
		led, renewed := l.last.term, due.renewed
		f.w.perform(Action{Verb: "stall", Who: byID(l.id), Word: "apply", Micros: still})
		f.w.perform(Action{Verb: "transfer", Who: byID(l.id), Peer: byID(other.id)})
		f.strikeOnce(100, int(still/100), func() bool { return other.last.role == raft.Leader && other.last.term > led }, func() {
			f.w.perform(Action{Verb: "renew", Who: byID(other.id), Count: due.id})
			f.strikeOnce(100, int(still/100), func() bool { return due.renewed > renewed }, func() {
				f.w.perform(Action{Verb: "transfer", Who: byID(other.id), Peer: byID(l.id)})
			})
		})
	})
	return true
}

// dueAt returns a lease that the leader n will expire within a heartbeat interval, or nil.
func (b *leaseBook) dueAt(n *Node) *leaseRecord {
	if !n.up || n.last.role != raft.Leader {
		return nil
	}
	for i := len(b.order) - 1; i >= 0 && i >= len(b.order)-16; i-- {
		ticks, ok := n.rep.LeaseTicks(b.order[i].id)
		if ok && ticks > 0 && ticks <= uint64(b.w.plan.Raft.HeartbeatTicks) {
			return b.order[i]
		}
	}
	return nil
}

// lateAcks makes a leader send a snapshot to a follower that is up to date. It delays the follower's acknowledgements
// until the leader has compacted those entries. It then reports a broken connection, so that the leader resumes from
// the stale match index. The snapshot may end above the follower's commit index, and below entries that the follower
// has acknowledged.
func (f *faultPlanner) lateAcks() bool {
	l := f.w.leader()
	voter, ok := f.someVoter(f.w.oracle.config)
	if !ok || l == nil || voter.ID == l.id {
		return false
	}
	m := f.w.node(voter.ID)
	timeout := int64(f.w.plan.Raft.ElectionTicks) * f.w.plan.Raft.TickMicros
	late := f.d.Between(timeout, max(4*timeout, 2*second))
	if !f.w.perform(Action{Verb: "slow", Links: []Link{{byID(m.id), byID(l.id)}}, Micros: late, For: 3 * late}) {
		return false
	}
	f.w.strikeAfter(late, func() {
		f.strikeWhen(int(late/millisecond), func() bool { return l.hasLetGo(m) }, func() { f.breakOff(l, m, timeout) })
	})
	return true
}

// suitLateAcks gives lateAcks a wide pipeline and early compaction. Otherwise the follower would merely lag, as on any
// slow link.
func (p *Plan) suitLateAcks() {
	if p.Faults[faultLateAcks] == 0 {
		return
	}
	p.Raft.InflightMessagesMax, p.Raft.InflightBytesMax = 64, 1<<20
	p.Replica.SnapshotLogBytesMin = min(p.Replica.SnapshotLogBytesMin, 64<<10)
	p.Replica.CatchUpEntries = min(p.Replica.CatchUpEntries, 50)
}

// breakOff replicates entries to m, but withholds their commit index. It reports m as unreachable once the leader's
// snapshot ends among these entries.
func (f *faultPlanner) breakOff(l, m *Node, timeout int64) {
	var acks []Link
	for _, o := range f.w.oracle.config.Members {
		if o.ID != l.id {
			acks = append(acks, Link{byID(o.ID), byID(l.id)})
		}
	}
	// Delay all acknowledgements, so that followers receive entries long before they commit.
	f.w.perform(Action{Verb: "slow", Links: acks, Micros: timeout / 3, For: timeout})
	f.w.perform(Action{Verb: "burst", Who: byID(l.id), Count: f.d.Between(50, 150), For: timeout})
	f.w.strikeAfter(timeout/2, func() {
		if !f.running || !l.up || !m.up {
			return
		}
		f.w.perform(Action{Verb: "loss", Links: []Link{{byID(l.id), byID(m.id)}}, Count: 100, For: timeout / 2})
		f.strikeWhen(int(timeout/millisecond), func() bool { return l.hasLetGo(m) && m.endsWithin(l.checker.cutFor) }, func() {
			f.w.perform(Action{Verb: "hint", Who: byID(l.id), Peer: byID(m.id), Word: "unreachable"})
		})
	})
}

// hasLetGo reports whether the leader n has compacted the entry after m's match index.
func (n *Node) hasLetGo(m *Node) bool {
	if !n.up || n.last.role != raft.Leader {
		return false
	}
	s := raftOf(n.rep).Status()
	for _, p := range s.Progress {
		if p.ID == m.id {
			return p.Match+1 < s.First
		}
	}
	return false
}

// endsWithin reports whether last is between the member's commit index and its last index.
func (n *Node) endsWithin(last raft.EntryID) bool {
	if !n.up {
		return false
	}
	s := raftOf(n.rep).Status()
	return s.Commit < last.Index && last.Index < s.Last
}
