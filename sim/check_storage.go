package sim

import (
	"path"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/recovery"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/replica"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/wal"
)

// checkStarted compares a member that has come up with what its disk held before.
func (n *Node) checkStarted(s *recovery.Started) {
	found := raftOf(n.rep).Status()
	bound, _ := n.w.oracle.config.Find(n.id)
	repaired := false
	n.endIfResumed(found.Config.Config.Lineage)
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
	n.w.ledger.started(n)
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
	lostPower := n.lostPower
	n.lostPower = false
	outcomes := n.shadow.outcomes(w.plan.splitsWrites())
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
	case lostPower && w.plan.unsynced() && n.shadow.keeps(found):
		n.loseUnsynced(found)
	case repaired:
		n.checkRewritten(found)
		n.adoptShadow(found)
	default:
		w.unsafe("S1 recovery finds what was synced", uint8(n.id), "term %d vote %v log [%d, %d] matches no possible durable state: %s",
			found.Term, found.Vote, found.First, found.Last, strings.Join(tried, "; "))
		n.adoptShadow(found) // for a run that goes on
	}
}

func (n *Node) matches(o *shadow, found raft.Status) bool {
	// The last entry's term counts even if the log is empty: a snapshot can replace a log that ends at the same index.
	if found.Term != o.hard.Term || found.Vote != o.hard.Vote || endOf(raftOf(n.rep)) != o.end() {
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
// (docs/log-format.md, recovery steps 9 and 10). A snapshot from a later term
// brings that term, without a vote.
func (n *Node) installed(found raft.Status) bool {
	applied := raft.Index(stateOf(n.rep).AppliedIndex())
	log := n.w.oracle.log
	if found.Last != applied || found.First != found.Last+1 || applied <= n.shadow.last() || int(applied) > len(log) {
		return false
	}
	last, hard := raft.EntryID{Index: applied, Term: log[applied-1].term}, n.shadow.hard
	if last.Term > hard.Term {
		hard.Term, hard.Vote = last.Term, 0
	}
	if found.Term != hard.Term || found.Vote != hard.Vote {
		return false
	}
	n.shadow.base, n.shadow.hard = last, hard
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
		n.w.unsafe("S1 super keeps what was synced", uint8(n.id), "the superblock has version %d after a power loss, but version %d was durable", found, held)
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

// snapshotOrigin distinguishes the two snapshots that a member can store at the same time.
type snapshotOrigin uint8

const (
	snapshotWritten snapshotOrigin = iota
	snapshotReceived
)

func (o snapshotOrigin) String() string { return [...]string{"written", "received"}[o] }

// noteSnapshotName records that a snapshot got its final name, which need not be durable
// until the member reports the snapshot.
func (d *diskState) noteSnapshotName(old, name string) {
	origin := snapshotWritten
	if strings.HasSuffix(old, ".part") {
		origin = snapshotReceived
	}
	d.unreported[origin] = name
}

// checkSnapshots is a part of S1: a member that reports a snapshot as written,
// or received, has it for good. No power loss takes the file or its name away
// any more, so that the log may drop what the snapshot holds.
func (n *Node) checkSnapshots(origin snapshotOrigin) {
	n.disk.unreported[origin] = ""
	if n.damaged || n.disk.errors > 0 {
		return // its disk loses writes that it has acknowledged, or has returned an error
	}
	for _, name := range n.fs.Volatile() {
		if strings.HasSuffix(name, ".snap") && !slices.Contains(n.disk.unreported[:], name) {
			n.w.unsafe("S1 a reported snapshot is durable", uint8(n.id), "a snapshot was reported as %v, but a power loss could still lose %s", origin, name)
		}
	}
	n.w.count.add("snapshots compared with the disk")
}

// checkCut is the other half: the log drops what a snapshot holds only when the
// member's own log reaches the snapshot's end durably. A member applies what a
// quorum holds, so its snapshots can be ahead of its disk.
func (n *Node) checkCut(events []replica.Event) {
	for _, ev := range events {
		meta := replica.CompactOf(ev)
		if meta == nil {
			continue
		}
		if n.cutFor = meta.Last; !n.damaged && !n.shadow.holds(meta.Last) {
			n.w.unsafe("S1 the log is cut below what is durable", uint8(n.id), "the log is compacted for a snapshot at %v, but is durable only up to %v", meta.Last, n.shadow.end())
		}
	}
}

// noteUnread follows what the core learns of snapshots: which can't be read,
// and that another one is written, perhaps in its place.
func (n *Node) noteUnread(batch []replica.Event) {
	for _, ev := range batch {
		switch ev := ev.(type) {
		case replica.SnapshotSentEvent:
			if ev.Unreadable {
				n.unread = ev.Last
			}
		case replica.JobDoneEvent:
			if ev.Job.Name == "snapshot" && ev.Err == nil {
				n.unread = raft.EntryID{}
			}
		}
	}
}

// checkOffers is a part of V1: a member that needs a snapshot would be offered
// an unreadable one for ever. Another one is written instead.
func (n *Node) checkOffers(orders []replica.SnapshotOrder) {
	for _, o := range orders {
		if o.Last == n.unread {
			n.w.fail(Stuck, "V1 an unreadable snapshot is not offered again", uint8(n.id), "snapshot %v is offered to n%v again", o.Last, o.To)
		}
	}
}

// rotten follows the damage of a file that a running member no longer looks at by itself: a
// segment that it doesn't write to any more, or a snapshot.
type rotten struct {
	passes int64 // that must have ended before the disk is looked at
	looks  int   // that have found the disk damaged all the same
}

// markRotten records the damage of a file. If nothing else is wrong with the disk, and the
// member doesn't use the file now, scrubbing has to find it.
func (n *Node) markRotten(file string) {
	alone := !n.damaged
	n.markDamaged()
	if alone && n.up && n.w.plan.Replica.ScrubTicks > 0 && n.cold()(file) {
		n.rotten = &rotten{}
		n.awaitPass()
	}
}

// awaitPass sets when the disk is looked at: after a pass that begins from now on.
func (n *Node) awaitPass() { n.rotten.passes = n.rep.Log.Scrubbed().Passes + 2 }

// cold returns how to tell a cold file: a snapshot, or a segment that the log doesn't write to.
func (n *Node) cold() func(file string) bool {
	rows, err := wal.List(n.fs.Clone(), dataDir)
	newest := lastSegment(rows)
	return func(file string) bool {
		return strings.HasSuffix(file, ".snap") || err == nil && strings.HasSuffix(file, ".wal") && path.Base(file) != newest
	}
}

// noteDamage follows what the member says about its disk.
func (n *Node) noteDamage(out *replica.Output) {
	for _, d := range out.Damage {
		n.unhealed++
		n.w.count.add("damage found by a running member")
		n.w.trace.line(n.w.now, eventFault, uint8(n.id), "finds %s damaged at %d, entries %d to %d: %s", d.File, d.Offset, d.First, d.Last, d.What)
		if !n.scarred && n.disk.errors == 0 {
			n.w.unsafe("S1 only damage is reported", uint8(n.id), "%s at %d: %s, but no damage was injected", d.File, d.Offset, d.What)
		}
	}
	if h := out.Healed; h.Places > 0 {
		n.unhealed -= h.Places
		n.w.trace.line(n.w.now, eventFault, uint8(n.id), "has healed %d damaged places; snapshot %v, the log starts at %d", h.Places, h.Snapshot, h.First)
	}
}

// checkScrubbed is a part of S1: once a pass that began after the damage is over, and the
// member says that all is healed, it can start on its disk as it is. From then on nothing
// excuses it if it doesn't come back.
func (n *Node) checkScrubbed() {
	r := n.rotten
	if r == nil || n.unhealed > 0 || n.rep.Log.Scrubbed().Passes < r.passes {
		return
	}
	c := n.config()
	c.FS = n.fs.Clone()
	if _, err := replica.Open(c); err == nil {
		n.damaged, n.rotten = false, nil
		n.w.count.add("disks healed by a scrub")
		n.w.trace.line(n.w.now, eventFault, uint8(n.id), "its disk is sound again")
		return
	} else if r.looks++; r.looks > scrubLooks {
		n.w.unsafe("S1 scrubbing heals the disk", uint8(n.id), "the member reports all damage as repaired, but could not start from this disk: %v", err)
	}
	n.awaitPass()
}

// scrubLooks is how often a disk may be found damaged: the superblock that names the log's
// new start may still be being written.
const scrubLooks = 3

const (
	checkLastCopy   = "H1 no automatic step destroys data that may be unique"
	checkOneHistory = "H2 one lineage, one history"
)

const setAsideDir = dataDir + "/set-aside"

// checkKept is H1 for each disk operation of a member: a file that was set aside is never
// changed, replaced or removed.
func (n *Node) checkKept(op disk.Op) {
	if op.Kind == disk.OpRename && strings.HasPrefix(op.NewName, setAsideDir) {
		op.Name = op.NewName
	}
	if len(n.setAside) > 0 && op.Kind.Changes() && op.Kind != disk.OpSync && slices.Contains(n.setAside, op.Name) {
		n.w.unsafe(checkLastCopy, uint8(n.id), "%v changes a file that was set aside", op)
	}
}

// dataFiles lists the WAL segments and snapshots in a directory, relative to it.
func dataFiles(fs *disk.Mem, dir string) (files []string) {
	for _, sub := range []string{"", path.Base(snapDir)} {
		names, _ := fs.List(path.Join(dir, sub)) // a missing directory has no files
		for _, name := range names {
			if ext := path.Ext(name); ext == ".wal" || ext == ".snap" {
				files = append(files, path.Join(sub, name))
			}
		}
	}
	return files
}

// noteFiles records the durable data files of a waiting member.
func (n *Node) noteFiles() {
	n.fs.SetInjector(nil) // the check's operations are not the member's
	defer n.attachInjector()
	volatile := n.fs.Volatile()
	n.waitedWith = slices.DeleteFunc(dataFiles(n.fs, dataDir), func(file string) bool { return slices.Contains(volatile, path.Join(dataDir, file)) })
}

// checkSetAside is H1 for a member that has rejoined: the files that it held while it waited
// are all set aside. A member can't know which of them hold the last copy of a write.
func (n *Node) checkSetAside(held []string) {
	fs := n.fs.Clone()
	dirs, _ := fs.List(setAsideDir) // missing if the disk was empty
	for _, dir := range dirs {
		for _, file := range dataFiles(fs, path.Join(setAsideDir, dir)) {
			if name := path.Join(setAsideDir, dir, file); !slices.Contains(n.setAside, name) {
				n.setAside = append(n.setAside, name)
				held = slices.DeleteFunc(held, func(h string) bool { return h == file })
				n.w.count.add("files set aside")
			}
		}
	}
	if len(held) > 0 {
		n.w.unsafe(checkLastCopy, uint8(n.id), "n%d rejoined without setting aside %v", n.id, held)
	}
}

// checkRewritten is H1 for a log that a repair or --force-new-cluster has changed: the term,
// the vote and all committed entries are still there.
func (n *Node) checkRewritten(found raft.Status) {
	if !n.shadow.keeps(found) {
		n.w.unsafe("S1 recovery finds what was synced", uint8(n.id), "recovered term %d vote %v, but the durable state was %s", found.Term, found.Vote, n.shadow.text())
	}
	for i := range n.w.oracle.log {
		id := raft.EntryID{Index: raft.Index(i + 1), Term: n.w.oracle.log[i].term}
		if id.Index >= found.First && n.shadow.holds(id) && !holdsEntry(raftOf(n.rep), id) {
			n.w.unsafe(checkLastCopy, uint8(n.id), "n%d dropped the committed entry %v during its start", n.id, id)
		}
	}
}

// checkRefusal is H2 for connections. An unavoidable fork ends the run, so all members of
// a run have one history, and a member refuses only removed peers and replaced disks.
func (n *Node) checkRefusal(peer *Node, refusal *transport.Refusal) {
	switch {
	case refusal.Code == transport.RefusedRemoved:
		n.w.count.add("removed members refused")
	case (len(peer.disks.lost) > 0 || peer.readmittedMeanwhile()) && refusal.Code == transport.RefusedIncarnation:
		n.w.count.add("replaced disks refused")
	case n.predatesForce() || peer.predatesForce():
	default:
		n.w.unsafe(checkOneHistory, uint8(n.id), "n%d refuses n%d: %s", n.id, peer.id, refusal.Reason)
	}
}

// readmittedMeanwhile reports whether the member has restarted on a disk that was unreadable for a while,
// although the cluster has granted the readmission that the member asked for then.
func (n *Node) readmittedMeanwhile() bool {
	bound, _ := n.w.oracle.config.Find(n.id)
	return n.waitedUnreadable && bound.Learner() && bound.Incarnation != 0 && bound.Incarnation != n.incarnation
}

// checkConflict is H2 for messages: no leader contradicts a member's committed entries.
func (n *Node) checkConflict(ev *raft.Event) {
	if ev.Kind == raft.EventConflict {
		n.w.unsafe(checkOneHistory, uint8(n.id), "n%d halts: %v", n.id, ev)
	}
}

// checkLineage is H2 for committed configurations: only an operator replaces a lineage.
func (o *oracle) checkLineage(n *Node, e *raft.Entry, next raft.Configuration) {
	switch before := o.config.Lineage; {
	case before == next.Lineage:
	case before.ID == 0 || o.w.forcedAt(e, &next):
		o.w.count.add("lineages begun")
	default:
		o.w.unsafe(checkOneHistory, uint8(n.id), "lineage %+v replaces %+v at %v", next.Lineage, before, e.ID())
	}
}
