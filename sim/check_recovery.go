package sim

import (
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/recovery"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// checkStarted compares a member that has come up with what its disk held before.
func (n *Node) checkStarted(s *recovery.Started) {
	found := raftOf(n.rep).Status()
	bound, _ := n.w.oracle.config.Find(n.id)
	repaired := false
	switch {
	case n.force == forceAsked:
		n.forced(found)
	case found.Incarnation == n.incarnation:
		repaired = len(n.waitedWith) > 0
	case s.Rejoined || bound.Incarnation == found.Incarnation: // an earlier start may have crashed at its very end
		n.rejoined()
	}
	n.incarnation, n.waitedWith = found.Incarnation, nil
	n.checkRecovered(repaired)
	if repaired {
		n.w.count.add("damaged logs mended")
	}
	if repaired || n.scattered { // it holds again what it needs, or has never needed what was damaged
		n.markRepaired()
	}
	if n.oldDisk != nil && n.oldDisk.nonce == 0 {
		n.findWitnesses()
	}
}

// rejoined follows a member that the cluster has accepted with a new, empty log.
func (n *Node) rejoined() {
	n.checkSetAside(n.waitedWith)
	n.loseDisk()
	n.shadow.init()
	n.disks.released, n.oldDisk, n.memory = len(n.disks.lost), nil, memorySound
	n.disk.unproven = proofThere
	n.markRepaired()
	n.w.count.add("members taken in again")
}

// markRepaired returns a disk to the damage budget, unless it has lost writes or is about to.
func (n *Node) markRepaired() {
	n.scattered, n.rotten = false, nil
	n.damaged = n.forgetful() || slices.ContainsFunc(n.disk.troubles, func(t *trouble) bool { return t.lost && (t.left > 0 || n.disk.errors > 0) })
}

// adoptShadow makes the log that a start has found the shadow.
func (n *Node) adoptShadow(found raft.Status) {
	term := func(i raft.Index) raft.Term { t, _ := termAt(raftOf(n.rep), i); return t }
	n.shadow = shadow{hard: raft.HardState{Term: found.Term, Vote: found.Vote}, base: raft.EntryID{Index: found.First - 1, Term: term(found.First - 1)}}
	for i := found.First; i <= found.Last; i++ {
		n.shadow.log = append(n.shadow.log, entryMark{term: term(i)})
	}
}

// checkRecovered is S1 and the durable half of R2 and R8: a restarted member
// finds on its disk what it had synced before, with each write that was cut
// short there whole or not at all.
func (n *Node) checkRecovered(repaired bool) {
	w, node := n.w, raftOf(n.rep)
	found := node.Status()
	n.last = seen{role: found.Role, term: found.Term, commit: found.Commit, persisted: node.PersistedIndex(),
		applied: uint64(stateOf(n.rep).AppliedIndex())}
	w.countRecovery(n)
	n.configAt, n.config0 = found.Config.At, found.Config.Config
	outcomes := n.shadow.outcomes(w.plan.Replica.Sync == "always")
	var tried []string
	for i := range outcomes {
		o := &outcomes[i]
		if n.matches(o, found) {
			if len(n.shadow.inflight) > 0 && i > 0 {
				w.count.add("unfinished writes found whole")
			} else if len(n.shadow.inflight) > 0 {
				w.count.add("unfinished writes lost")
			}
			n.shadow = *o
			w.elected.voted(n, o.hard)
			return
		}
		tried = append(tried, o.text())
	}
	switch {
	case n.installed(found):
	case n.disk.unproven != proofThere && n.shadow.keeps(found):
		// The disk lost the newest batch before the mark that proves it
		// (docs/log-format.md, recovery step 6): entries, never a term or a vote,
		// which are written twice.
		w.count.add("losses that nothing can tell")
		n.loseDisk()
		n.adoptShadow(found)
	case repaired:
		n.checkRewritten(found)
		n.adoptShadow(found)
	default:
		w.unsafe("S1 recovery finds what was synced", uint8(n.id), "term %d vote %v log [%d, %d] is none of: %s",
			found.Term, found.Vote, found.First, found.Last, strings.Join(tried, "; "))
	}
}

func (n *Node) matches(o *shadow, found raft.Status) bool {
	if found.Term != o.hard.Term || found.Vote != o.hard.Vote || found.Last != o.last() {
		return false
	}
	for i := max(found.First, o.base.Index+1); i <= found.Last; i++ {
		term, ok := termAt(raftOf(n.rep), i)
		if !ok || term != o.log[i-o.base.Index-1].term {
			return false
		}
	}
	return true
}

// installed reports whether the log was reset to the snapshot that the member
// has loaded, by a write that the shadow has not seen completed
// (docs/log-format.md, recovery step 10).
func (n *Node) installed(found raft.Status) bool {
	applied := raft.Index(stateOf(n.rep).AppliedIndex())
	log := n.w.oracle.log
	if found.Last != applied || found.First != found.Last+1 || applied <= n.shadow.last() || int(applied) > len(log) {
		return false
	}
	if found.Term != n.shadow.hard.Term || found.Vote != n.shadow.hard.Vote {
		return false
	}
	n.shadow.base = raft.EntryID{Index: applied, Term: log[applied-1].term}
	n.shadow.log, n.shadow.inflight = nil, nil
	return true
}

// superHeld is the newest version of the superblock that is durable; 0 where it
// isn't looked up, because that costs a pass through the log.
func (n *Node) superHeld() uint64 {
	if !n.tears || n.damaged {
		return 0
	}
	return superOn(n.fs.Crash(n.w.diskDraw.Rand, disk.CrashOptions{DropAll: true}))
}

// checkSuper is S1 for the superblock: no power loss takes a version that was
// durable. Of the two blocks of each version one is written and synced before
// the other, so that one block of either version is whole at any time.
func (n *Node) checkSuper(held uint64) {
	if held == 0 {
		return
	}
	if found := superOn(n.fs.Clone()); found < held {
		n.w.unsafe("S1 super keeps what was synced", uint8(n.id), "version %d is left after a power loss, %d was there before", found, held)
	}
	n.w.count.add("versions of super compared")
}

func superOn(fs *disk.Mem) uint64 {
	report, err := wal.Verify(fs, dataDir)
	if err != nil {
		return 0
	}
	return report.Super.Version
}
