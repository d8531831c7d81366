package sim

import (
	"slices"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// oldDiskVerbs revert a disk to an older copy, as when an operator restores the image of a virtual machine. Later votes
// and acknowledgements are lost, and the disk shows no sign of the loss.
var oldDiskVerbs = []verb{
	{"clone", []param{pTarget}, doClone, "copies the member's disk, replacing any earlier copy"},
	{"restore", []param{pTarget, pFor}, doRestore,
		"powers the machine off, reverts its disk to the `clone` copy, and starts it after the duration"},
}

// diskCopy is a disk at an earlier moment, with the checks' record of that disk.
type diskCopy struct {
	fs          *disk.Mem
	shadow      shadow
	incarnation raft.Incarnation
	setAside    []string
	released    int
	aloneAt     raft.EntryID
}

func doClone(w *World, a *Action) bool {
	n := w.damageable(a)
	if n == nil || n.damage.present || n.force == forceAsked {
		return false
	}
	held := n.checker.shadow.clone()
	held.inflight = slices.Clone(n.checker.shadow.inflight)
	held.promises = slices.Clone(n.checker.shadow.promises)
	n.damage.oldCopy = &diskCopy{
		fs: n.fs.Clone(), shadow: held, incarnation: n.incarnation, setAside: slices.Clone(n.checker.setAside), released: n.checker.disks.released, aloneAt: w.aloneAt,
	}
	return true
}

// doRestore reverts a disk to its copy, even if no member can detect the rollback.
func doRestore(w *World, a *Action) bool {
	n := w.damageable(a)
	if n == nil || n.damage.oldCopy == nil {
		return false
	}
	old := n.damage.oldCopy
	old.fs = old.fs.Crash(w.diskDraw.Rand, disk.CrashOptions{})
	n.replaceDisk(old, a.For)
	n.checker.notePowerLoss() // the copy has lost its page cache
	n.damage.oldDisk, n.damage.oldCopy, w.restored = &oldDisk{aloneAt: old.aloneAt}, nil, true
	w.count.add("disks exchanged for an older copy")
	return true
}

// replaceDisk stops the machine, and starts it with another disk after an outage.
func (n *Node) replaceDisk(with *diskCopy, outage int64) {
	n.kill()
	n.w.faults.notifyClosed(n)
	n.checker.loseDisk()
	n.fs, n.checker.shadow, n.incarnation, n.checker.setAside, n.checker.disks.released = with.fs, with.shadow, with.incarnation, with.setAside, with.released
	n.damage.oldDisk, n.checker.waitedWith, n.force, n.damage.scattered, n.disk.unproven = nil, nil, forceUnset, false, proofThere
	n.checker.names = nameRecord{}
	n.restoreSpace() // the copy may have been taken while the disk was full
	n.attachInjector()
	n.damage.markDamaged()
	n.w.faults.restartAfter(n, max(1, outage))
}

// oldDisk tracks a member that runs on a reverted disk.
type oldDisk struct {
	aloneAt raft.EntryID // World.aloneAt when the copy was taken
	// nonce names the first process on the copy, and witnesses are the peers whose disks prove
	// that this process has lost state.
	nonce     uint64
	witnesses []raft.NodeID
}

// findWitnesses compares the first process on a copy with each peer's high-water mark for the member.
func (ck *nodeChecker) findWitnesses() {
	n := ck.n
	epoch := raftOf(n.rep).Epoch()
	n.damage.oldDisk.nonce = epoch.Nonce
	proves := func(p wal.HighWaterMark) bool {
		return p.ID == n.id && p.Incarnation == n.incarnation &&
			(p.Boot >= epoch.Boot || later(raft.EntryID{Term: p.Term, Index: p.Match}, raft.EntryID{Term: epoch.Term, Index: epoch.Last}))
	}
	for _, o := range n.w.nodes {
		if o == n || o.epoch == 0 || o.removed {
			continue
		}
		if _, report, ok := o.proven(); ok && slices.ContainsFunc(report.Super.Peers, proves) {
			n.damage.oldDisk.witnesses = append(n.damage.oldDisk.witnesses, o.id)
		}
	}
}

// checkIgnoresOld checks that a witness drops the Announce message of the process on the reverted disk (property S1).
func (ck *nodeChecker) checkIgnoresOld(batch []replica.Event, trace []raft.Event) {
	n := ck.n
	if !n.w.restored || n.damage.ever || ck.disowned == n.epoch {
		return
	}
	for _, ev := range batch {
		m := replica.MessageOf(ev)
		if m == nil || m.Type != raft.Announce || m.To != n.id {
			continue
		}
		old := n.w.node(m.From).damage.oldDisk
		if old == nil || old.nonce != m.Epoch.Nonce || !slices.Contains(old.witnesses, n.id) {
			continue
		}
		bound, _ := n.config0.Find(m.From)
		dropped := slices.ContainsFunc(trace, func(e raft.Event) bool { return e.Kind == raft.EventMessageDropped && e.Peer == m.From })
		if !dropped && bound.Incarnation == m.Incarnation && raftOf(n.rep).ConfigAt() == n.configAt {
			n.w.unsafe("S1 an old disk is found", uint8(m.From), "n%d accepts n%d, although its own disk proves that n%d has lost state", n.id, m.From, m.From)
		}
	}
}

// checkDisowned checks that a member that has been told of its lost state ignores all messages until it exits (property
// S1).
func (ck *nodeChecker) checkDisowned(events []raft.Event) {
	n := ck.n
	for _, ev := range events {
		if ev.Kind != raft.EventDisowned {
			continue
		}
		if ck.disowned == n.epoch {
			n.w.unsafe("S1 an old disk is found", uint8(n.id), "n%d is told again, by n%d, that it has lost state, so it is still handling messages", n.id, ev.Peer)
		}
		ck.disowned = n.epoch
	}
}

// restoreDisk copies a disk, or reverts the disk to an earlier copy.
func (f *faultPlanner) restoreDisk() bool {
	n := f.damageTarget()
	switch {
	case n == nil:
		return false
	case n.damage.oldCopy == nil || f.d.Percent(15):
		return f.w.perform(Action{Verb: "clone", Who: byID(n.id)})
	}
	if f.d.Percent(50) {
		f.restoreAmongSlow(n)
		return true
	}
	return f.w.perform(Action{Verb: "restore", Who: byID(n.id), For: f.outage()})
}

// restoreAmongSlow reverts a disk while the peers' log actors are stalled. The peers then learn of the rollback while
// the entries that the member had acknowledged are still uncommitted.
func (f *faultPlanner) restoreAmongSlow(n *Node) {
	soon := f.d.Between(20*millisecond, 200*millisecond)
	restore := Action{Verb: "restore", Who: byID(n.id), For: f.d.Between(millisecond, 20*millisecond)}
	for _, o := range f.w.live() {
		if o != n {
			f.w.perform(Action{Verb: "stall", Who: byID(o.id), Word: "log", Micros: soon + f.d.Between(0, 400*millisecond)})
		}
	}
	f.w.strikeAfter(soon, func() {
		if f.running && !n.damage.present && (f.w.plan.BeyondBudget || f.withinBudget(n)) {
			f.w.perform(restore)
		}
	})
}
