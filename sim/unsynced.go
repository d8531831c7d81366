package sim

import (
	"fmt"
	"strings"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// Under the sync policy "none", the WAL acknowledges entries that are only in the page cache. A power loss then has
// the same effect as a reverted disk (see fork.go), and the run counts the lost writes instead of failing R7 or S1.
// A process crash must still lose nothing, and a power loss must not lose a term or a vote.

// unsynced reports whether the members run without syncs of their entries.
func (p *Plan) unsynced() bool {
	return strings.Contains(p.Replica.Sync, "none") && !p.policy().Sync.Safe()
}

// notePowerLoss counts the entries that the WAL has lost in a power loss. It reads the disk instead of waiting for
// recovery, because the member may learn of the loss from its peers and rejoin without ever serving from this WAL.
func (ck *nodeChecker) notePowerLoss() {
	n := ck.n
	if n.w.plan.unsynced() && !ck.lostPower {
		if report, err := wal.Verify(n.fs.Clone(), dataDir); err == nil && report.Last.Index < ck.shadow.last() {
			n.w.count[countEntriesLost] += int64(ck.shadow.last() - report.Last.Index)
		}
	}
	ck.lostPower = true
	ck.names.unsynced = nil
	ck.names.recycled = nil
}

// loseUnsynced accepts a recovered log that lost unsynced entries in a power loss, and treats the disk as reverted.
func (ck *nodeChecker) loseUnsynced(found raft.Status) {
	ck.loseDisk()
	ck.adoptShadow(found)
	ck.n.damage.markDamaged()
	ck.n.w.restored = true
}

// endWithLostWrites ends the run at the election of a leader whose log lacks the committed
// entries from index missing on.
func (w *World) endWithLostWrites(leader *Node, term raft.Term, missing raft.Index) {
	leader.last.role, leader.last.term = raft.Leader, term // for a scenario that waits for this election
	w.endForked("%s: n%d was elected without the committed entry %d", w.countLostWrites(missing), leader.id, missing)
}

// endIfQuorumLostEntries ends a run whose cluster has not recovered, if the reason is that too
// many members have lost entries. Such members refuse to serve until an operator intervenes.
func (w *World) endIfQuorumLostEntries() {
	intact := func(n *Node) bool { return !n.checker.hasLostState() && !(n.waiting() && n.checker.lostPower) }
	if !w.plan.unsynced() || w.quorum(&w.oracle.config, intact) {
		return
	}
	missing := raft.Index(1) // the first committed entry that no WAL holds
	for _, n := range w.survivors() {
		report, err := wal.Verify(n.fs.Clone(), dataDir)
		if err != nil {
			continue
		}
		lacks := report.Last.Index + 1
		if first := w.firstMissing(n); first != 0 {
			lacks = min(lacks, first)
		}
		missing = max(missing, lacks)
	}
	w.endForked("%s: too many members have lost entries, so the cluster waits for an operator", w.countLostWrites(missing))
}

// countLostWrites counts the acknowledged writes at log index from and above as lost, and returns a description.
func (w *World) countLostWrites(from raft.Index) string {
	var acknowledged, lost int64
	for _, o := range w.load.ops {
		if !o.write() || o.told() != AnswerOK {
			continue
		}
		acknowledged++
		if w.oracle.outcomes[replica.RequestIDOf(o.request)].index >= from {
			lost++
		}
	}
	w.count[countWritesLost] = lost
	cause := "a power loss"
	if w.phase == PhaseBlackout {
		cause = "the final power loss of all members"
	}
	return fmt.Sprintf("without syncs, %s lost %d of %d acknowledged writes", cause, lost, acknowledged)
}

// checkNoOpenExpectation fails a scenario whose run ends before all of its expectations are met. An expectation
// about a counter can be evaluated early, because the counters are final. Other conditions are evaluated only if
// they are the current statement.
func (w *World) checkNoOpenExpectation() {
	for i := range w.scenario.unplayed {
		st := &w.scenario.unplayed[i]
		if _, ok := st.do.(*figureExpectation); ok {
			w.scenarioFails(st, "the run ended before this expectation was met: %s", w.fork)
		}
		e, ok := st.do.(*expectation)
		if !ok {
			continue
		}
		decided := false
		switch c := e.cond.(type) {
		case stateless:
			decided = i == 0 && st.at <= w.now
		case *countIs:
			decided = i == 0 && st.at <= w.now || !c.more
		}
		if !decided || e.during > 0 || e.cond.holds(w) == e.not {
			w.scenarioFails(st, "the run ended before this expectation was met: %s", w.fork)
		}
	}
}
