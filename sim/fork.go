package sim

import (
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// A member whose disk was reverted or wiped loses votes and entries that Raft assumes to be durable. If a quorum
// depends on such a member, the history can fork: the cluster loses or contradicts committed entries. This file
// decides whether any implementation could have prevented the fork. It uses only facts of the simulation (what each
// disk held, who voted, and which commit indexes the reachable members knew), and never the members' own
// conclusions.
//
// An unavoidable fork ends the run, because the other checks assume a single committed log. After an avoidable fork
// the run continues, and those checks fail. A fork is unavoidable only under one of these limits of
// docs/lab/safety.md#limits.
const (
	limitEmptyFounders = "Empty founders"
	limitUnseenRevert  = "Unseen revert"
	limitLastBatch     = "Last batch"
)

const countLastBatchLost = "losses that nothing can tell"

// revertLimit returns the limit under which a disk of this run has gone back to an earlier state, or "". A wiped disk
// falls under no such limit, because the configuration names each disk.
func (w *World) revertLimit() string {
	switch {
	case w.restored:
		return limitUnseenRevert
	case w.count[countLastBatchLost] > 0:
		return limitLastBatch
	}
	return ""
}

// lostDisk is the content of a member's disk at the time when the disk was reverted, wiped or set aside.
type lostDisk struct {
	shadow
	incarnation raft.Incarnation
}

// diskHistory lists a member's lost disks. The number of the current disk is len(lost).
type diskHistory struct {
	lost []lostDisk
	// released is the number of disks that were lost before the member last rejoined. The cluster no longer relies
	// on the votes and acknowledgements from these disks.
	released int
	// changedAt is when the last disk was lost, µs.
	changedAt int64
}

// loseDisk records the current disk as lost. The caller sets the new shadow.
func (ck *nodeChecker) loseDisk() {
	ck.disks.lost = append(ck.disks.lost, lostDisk{ck.shadow.clone(), ck.n.incarnation})
	ck.disks.changedAt = ck.n.w.now
}

// forgotten returns the lost disks whose votes and acknowledgements the cluster still relies on.
func (ck *nodeChecker) forgotten() []lostDisk { return ck.disks.lost[ck.disks.released:] }

func (ck *nodeChecker) hasLostState() bool { return len(ck.forgotten()) > 0 }

// heldDurably reports whether an entry is or was durable on one of the member's disks that the configuration c
// accepts.
func (ck *nodeChecker) heldDurably(c *raft.Configuration, id raft.EntryID) bool {
	for disk := range len(ck.disks.lost) {
		if ck.disks.lost[disk].holds(id) && ck.accepted(c, disk) {
			return true
		}
	}
	return ck.shadow.holds(id) && ck.accepted(c, len(ck.disks.lost))
}

// accepted reports whether the configuration c accepts the member's disk with the given number: c lists either that
// disk's incarnation for the member, or no incarnation.
func (ck *nodeChecker) accepted(c *raft.Configuration, disk int) bool {
	incarnation := ck.n.incarnation
	if disk < len(ck.disks.lost) {
		incarnation = ck.disks.lost[disk].incarnation
	}
	m, _ := c.Find(ck.n.id)
	return m.Incarnation == 0 || m.Incarnation == incarnation
}

// witness is a peer's disk, with the highest commit index that a process could learn from that disk.
type witness struct {
	peer   raft.NodeID
	disk   int
	commit raft.Index
}

// met records that n has reached a peer and so could learn its commit index, even if either side refuses the
// connection.
//
// A member with an empty log may disregard a lost disk's entries only as far as no listed member still knows them to
// be committed. Otherwise a cluster whose disks were all wiped, one after another, would wait forever.
//
// A copy from before --force-new-cluster learns nothing from the forced cluster, whose commit index belongs to another
// lineage. A healthy member gets the same Hello from a cluster that was forced on a copy of its disk, and must not stop.
func (ck *nodeChecker) met(peer *Node) {
	if ck.n.predatesForce() && !peer.predatesForce() {
		return
	}
	disk := len(peer.checker.disks.lost)
	i := slices.IndexFunc(ck.witnesses, func(w witness) bool { return w.peer == peer.id && w.disk == disk })
	if i < 0 {
		i, ck.witnesses = len(ck.witnesses), append(ck.witnesses, witness{peer: peer.id, disk: disk})
	}
	ck.witnesses[i].commit = max(ck.witnesses[i].commit, peer.last.commit)
	for i, w := range ck.witnesses {
		replaced := func(newer witness) bool { return newer.peer == w.peer && newer.disk > w.disk }
		if ck.shadow.last() == 0 && slices.ContainsFunc(ck.witnesses, replaced) {
			ck.witnesses[i].commit = min(w.commit, ck.n.w.survivingCommit(&ck.n.config0))
		}
	}
}

// survivingCommit returns the highest commit index on the current disks of c's voters, whether or not they run.
func (w *World) survivingCommit(c *raft.Configuration) (highest raft.Index) {
	for _, m := range c.Members {
		if n := w.node(m.ID); n != nil && !m.Learner() {
			highest = max(highest, n.checker.shadow.hard.Commit)
		}
	}
	return highest
}

// hearsay returns the highest commit index that the process could learn from its peers.
func (ck *nodeChecker) hearsay() (highest raft.Index) {
	for _, w := range ck.witnesses {
		highest = max(highest, w.commit)
	}
	return highest
}

// heardOfCommitAfter reports whether the process has reached a peer that had committed an entry of a term later
// than term.
func (ck *nodeChecker) heardOfCommitAfter(term raft.Term) bool {
	o, heard := ck.n.w.oracle, ck.hearsay()
	if int(heard) > len(o.log) {
		return o.newestCommit.Term > term
	}
	return heard > 0 && o.log[heard-1].term > term
}

// noteHearsay is called after a step of the core actor. For each vote in the step, it records the highest commit
// index that the member could have learned from its peers.
func (ck *nodeChecker) noteHearsay(events []raft.Event) {
	for i := range events {
		if ev := &events[i]; ev.Kind == raft.EventVoteGranted || ev.Kind == raft.EventBecameCandidate {
			b := ck.ballot(ev.Term)
			// An earlier process may have known more, and crashed before its vote in this term was durable.
			known, repeated := ck.n.w.elected.knownCommit[b]
			durable := ck.shadow.hard.Term == ev.Term && ck.shadow.hard.Vote != 0
			if !repeated || !durable && ck.hearsay() < known {
				ck.n.w.elected.knownCommit[b] = ck.hearsay()
			}
		}
	}
}

// endIfElectionForks ends the run if the election of leader is an unavoidable fork: the leader's quorum depends on
// a member that has lost a disk, and the voters could not have known of a committed entry that the leader lacks.
func (e *elections) endIfElectionForks(leader *Node, term raft.Term) {
	w, c := e.w, &leader.config0
	if !slices.ContainsFunc(w.nodes, func(n *Node) bool { return n.checker.hasLostState() }) {
		return
	}
	sound := func(n *Node) bool {
		b, voted := e.ballotFor(leader, term, n, c)
		return voted && !n.checker.unreliableVote(b, leader)
	}
	if w.quorum(c, sound) {
		return
	}
	missing := w.firstMissing(leader)
	unaware := func(n *Node) bool {
		b, voted := e.ballotFor(leader, term, n, c)
		return voted && (missing == 0 || e.knownCommit[b] < missing)
	}
	limit := w.revertLimit()
	if founds(leader, term) {
		limit = limitEmptyFounders
	}
	switch rival := w.leader(); {
	case !w.quorum(c, unaware):
	case missing != 0 && w.plan.unsynced():
		w.endWithLostWrites(leader, term, missing)
	case limit == "":
	case missing != 0:
		w.endForked("%s: n%d was elected without the committed entry %d by a quorum with a lost disk, and no member that the voters reached knew the entry to be committed", limit, leader.id, missing)
	case term <= e.newest:
		w.endForked("%s: n%d was elected in term %d by a quorum that had lost its record of term %d", limit, leader.id, term, e.newest)
	case rival != nil && rival != leader && !holdsEntry(raftOf(leader.rep), endOf(raftOf(rival.rep))):
		w.endForked("%s: n%d was elected by a quorum with a lost disk, whose acknowledgements the leader n%d still counts", limit, leader.id, rival.id)
	}
}

// unreliableVote reports whether the vote b is unreliable because of a lost disk. Either the vote itself was lost,
// or a lost disk had reached b's term or had a more up-to-date log than the candidate.
func (ck *nodeChecker) unreliableVote(b ballot, candidate *Node) bool {
	return slices.ContainsFunc(ck.forgotten(), func(d lostDisk) bool {
		return b.disk < len(ck.disks.lost) || d.hard.Term >= b.term || later(d.end(), candidate.checker.shadow.end())
	})
}

// later reports whether a log that ends at a is more up to date than a log that ends at b (Raft §5.4.1).
func later(a, b raft.EntryID) bool { return a.Term > b.Term || a.Term == b.Term && a.Index > b.Index }

// firstMissing returns the first committed index whose entry a member lacks, or 0.
func (w *World) firstMissing(n *Node) raft.Index {
	for i := range w.oracle.log {
		if id := (raft.EntryID{Index: raft.Index(i + 1), Term: w.oracle.log[i].term}); !n.checker.shadow.holds(id) {
			return id.Index
		}
	}
	if last := w.oracle.newestCommit; !n.checker.shadow.holds(last) { // no member has applied it yet
		return min(last.Index, n.checker.shadow.last()+1)
	}
	return 0
}

// judgeResponse ends the run if the response m causes an unavoidable fork: n has lost the disk that recorded a
// later term, could not have learned of that term from its peers, and now completes a quorum for a deposed leader.
func (ck *nodeChecker) judgeResponse(m *raft.Message, leader *Node) {
	w := ck.n.w
	if m.Term >= w.elected.newest || !leader.up || leader.last.role != raft.Leader || leader.last.term != m.Term {
		return
	}
	if !slices.ContainsFunc(ck.forgotten(), func(d lostDisk) bool { return d.hard.Term > m.Term }) {
		return
	}
	limit := w.revertLimit()
	if limit == "" || ck.heardOfCommitAfter(m.Term) {
		return
	}
	c := &leader.config0
	if w.quorum(c, func(o *Node) bool {
		return o.checker.shadow.hard.Term <= m.Term && o.checker.accepted(c, len(o.checker.disks.lost))
	}) {
		w.endForked("%s: n%d follows the deposed leader n%d: its disk has lost the later term, and no member that it reached had committed in that term", limit, ck.n.id, leader.id)
	}
}

// endForked ends a run at an unavoidable fork. The fork excuses nothing that clients saw before it, so the refusals and
// the history are checked first. A scenario then fails, because its remaining expectations can't be checked. Under the
// sync policy "none" a fork is an expected outcome, so the scenario fails only if it has an unmet expectation.
func (w *World) endForked(format string, args ...any) {
	w.fork = fmt.Sprintf(format, args...)
	w.count.add(CountForks)
	w.trace.line(w.now, eventCheck, 0, "unavoidable fork: %s", w.fork)
	w.checkRefusals()
	w.checkClientHistory()
	switch {
	case w.failure != nil:
	case w.plan.unsynced():
		w.checkNoOpenExpectation()
	case !w.plan.Drawn && w.phase <= PhaseChaos:
		w.fail(Stuck, scenarioCheck, 0, "the scenario ends at an unavoidable fork: %s", w.fork)
	}
	panic(stopRun{})
}
