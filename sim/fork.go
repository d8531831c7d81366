package sim

import (
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// A member whose disk was reverted or wiped can break the promises that Raft rests on. If a
// quorum depends on such a member, the history forks. This file decides whether any
// implementation could have prevented the fork. It uses only physical facts: what each disk
// held, who voted, and what the reachable members knew to be committed. It never asks what
// the members concluded.
//
// An unavoidable fork ends the run, because the other checks rest on one log. Any other fork
// is left to those checks, which fail.

// lostDisk is what a member's disk held when it was reverted, wiped or set aside.
type lostDisk struct {
	shadow
	incarnation raft.Incarnation
}

// diskHistory lists a member's lost disks. The number of the current disk is len(lost).
type diskHistory struct {
	lost []lostDisk
	// released counts the disks that were lost before the member last rejoined. The cluster
	// has agreed to do without their promises.
	released int
	// changedAt is when the last disk was lost, µs.
	changedAt int64
}

// loseDisk records the current disk as lost. The caller sets the new shadow.
func (n *Node) loseDisk() {
	n.disks.lost = append(n.disks.lost, lostDisk{n.shadow.clone(), n.incarnation})
	n.disks.changedAt = n.w.now
}

// forgotten returns the lost disks whose promises the cluster still counts on.
func (n *Node) forgotten() []lostDisk { return n.disks.lost[n.disks.released:] }

func (n *Node) forgetful() bool { return len(n.forgotten()) > 0 }

// heldDurably reports whether an entry is or was durable on a disk that c accepts.
func (n *Node) heldDurably(c *raft.Configuration, id raft.EntryID) bool {
	for disk := range len(n.disks.lost) {
		if n.disks.lost[disk].holds(id) && n.accepted(c, disk) {
			return true
		}
	}
	return n.shadow.holds(id) && n.accepted(c, len(n.disks.lost))
}

// accepted reports whether a configuration binds the member to this disk, or to none.
func (n *Node) accepted(c *raft.Configuration, disk int) bool {
	incarnation := n.incarnation
	if disk < len(n.disks.lost) {
		incarnation = n.disks.lost[disk].incarnation
	}
	m, _ := c.Find(n.id)
	return m.Incarnation == 0 || m.Incarnation == incarnation
}

// met records a contact with a peer, whether or not either side accepts the other.
func (n *Node) met(peer *Node) { n.hearsay = max(n.hearsay, peer.last.commit) }

// heardOfCommitAfter reports whether a peer that the process reached had committed in a later term.
func (n *Node) heardOfCommitAfter(term raft.Term) bool {
	o := n.w.oracle
	if int(n.hearsay) > len(o.log) {
		return o.newestCommit.Term > term
	}
	return n.hearsay > 0 && o.log[n.hearsay-1].term > term
}

// noteHearsay records, after a turn of the core, what the member could know when it voted.
func (n *Node) noteHearsay(events []raft.Event) {
	for i := range events {
		if ev := &events[i]; ev.Kind == raft.EventVoteGranted || ev.Kind == raft.EventBecameCandidate {
			b := n.ballot(ev.Term)
			if _, repeated := n.w.elected.knew[b]; !repeated {
				n.w.elected.knew[b] = n.hearsay
			}
		}
	}
}

// judgeElection ends the run if a new leader forks the history, and its voters could not know.
func (e *elections) judgeElection(leader *Node, term raft.Term) {
	w, c := e.w, &leader.config0
	if !slices.ContainsFunc(w.nodes, (*Node).forgetful) {
		return
	}
	sound := func(n *Node) bool {
		b, voted := e.ballotFor(leader, term, n, c)
		return voted && !n.breaksPromise(b, leader)
	}
	if w.quorum(c, sound) {
		return
	}
	missing := w.firstMissing(leader)
	unaware := func(n *Node) bool {
		b, voted := e.ballotFor(leader, term, n, c)
		return voted && (missing == 0 || e.knew[b] < missing)
	}
	switch rival := w.leader(); {
	case !w.quorum(c, unaware):
	case missing != 0 && w.plan.unsynced():
		w.endWithLostWrites(leader, term, missing)
	case missing != 0:
		w.endForked("n%d was elected without the committed entry %d by a quorum with a lost disk, and no member that the voters reached knew the entry to be committed", leader.id, missing)
	case term <= e.newest:
		w.endForked("n%d was elected in term %d by a quorum that had lost its record of term %d", leader.id, term, e.newest)
	case rival != nil && rival != leader && !holdsEntry(raftOf(leader.rep), endOf(raftOf(rival.rep))):
		w.endForked("n%d was elected by a quorum with a lost disk, whose acknowledgements the leader n%d still counts", leader.id, rival.id)
	}
}

// breaksPromise reports whether the member has lost this vote, or a disk that would have refused it.
func (n *Node) breaksPromise(b ballot, candidate *Node) bool {
	return slices.ContainsFunc(n.forgotten(), func(d lostDisk) bool {
		return b.disk < len(n.disks.lost) || d.hard.Term >= b.term || later(d.end(), candidate.shadow.end())
	})
}

// later compares the ends of two logs (Raft §5.4.1).
func later(a, b raft.EntryID) bool { return a.Term > b.Term || a.Term == b.Term && a.Index > b.Index }

// firstMissing returns the first committed index whose entry a member lacks, or 0.
func (w *World) firstMissing(n *Node) raft.Index {
	for i := range w.oracle.log {
		if id := (raft.EntryID{Index: raft.Index(i + 1), Term: w.oracle.log[i].term}); !n.shadow.holds(id) {
			return id.Index
		}
	}
	if last := w.oracle.newestCommit; !n.shadow.holds(last) { // no member has applied it yet
		return min(last.Index, n.shadow.last()+1)
	}
	return 0
}

// judgeResponse ends the run if a member that has lost its record of a later term gives a
// deposed leader a quorum, and could not know.
func (n *Node) judgeResponse(m *raft.Message, leader *Node) {
	w := n.w
	if m.Term >= w.elected.newest || !leader.up || leader.last.role != raft.Leader || leader.last.term != m.Term {
		return
	}
	if !slices.ContainsFunc(n.forgotten(), func(d lostDisk) bool { return d.hard.Term > m.Term }) {
		return
	}
	if n.heardOfCommitAfter(m.Term) {
		return
	}
	c := &leader.config0
	if w.quorum(c, func(o *Node) bool { return o.shadow.hard.Term <= m.Term && o.accepted(c, len(o.disks.lost)) }) {
		w.endForked("n%d follows the deposed leader n%d: its disk has lost the later term, and no member that it reached had committed in that term", n.id, leader.id)
	}
}

// endIfResumed ends the run if a member continues alone after disks were reverted, which moves the
// start of its lineage. Package sim/operator checks such histories.
func (n *Node) endIfResumed(found raft.Lineage) {
	w := n.w
	if known := w.oracle.config.Lineage; found.ID == 0 || found.ID != known.ID || found.Index == known.Index {
		return
	}
	if !w.restored {
		w.unsafe(checkOneHistory, uint8(n.id), "n%d continues alone, although no disk was reverted", n.id)
	}
	w.endForked("n%d continues alone, because reverted disks have left no quorum", n.id)
}

// endForked ends a run at an unavoidable fork. A written scenario fails, because its remaining
// expectations can't be checked. Without syncs a fork is an expected outcome, so the scenario
// fails only if an expectation remains.
func (w *World) endForked(format string, args ...any) {
	w.fork = fmt.Sprintf(format, args...)
	w.count.add(CountForks)
	w.trace.line(w.now, eventCheck, 0, "unavoidable fork: %s", w.fork)
	if w.plan.unsynced() {
		w.checkNoOpenExpectation()
	} else if !w.plan.Drawn && w.phase <= PhaseChaos {
		w.fail(Stuck, scenarioCheck, 0, "the scenario ends at an unavoidable fork: %s", w.fork)
	}
	panic(stopRun{})
}
