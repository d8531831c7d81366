package sim

import (
	"path"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/wal"
)

// checkStarted compares the recovered state of a member that has just started with its durable state before the
// start.
func (ck *nodeChecker) checkStarted(s *recovery.Started) {
	n := ck.n
	found := raftOf(n.rep).Status()
	bound, _ := n.w.oracle.config.Find(n.id)
	repaired := false
	switch {
	case n.force == forceAsked:
		n.forced(found)
	case found.Incarnation == n.incarnation:
		repaired = len(ck.waitedWith) > 0
	case ck.repeatsRejoin(found.Incarnation):
		ck.beginEmptyLog() // the disk is still a reverted disk
	case s.Rejoined || bound.Incarnation == found.Incarnation: // an earlier start may have crashed just after it rejoined
		ck.rejoined()
	case ck.misled.asked && ck.admittedAs(found.Incarnation):
		// The new log was unreadable for a while, so the member has asked to rejoin again, and that request has taken effect.
		ck.rejoined()
		ck.misled.asked = true
	}
	n.incarnation, ck.waitedWith = found.Incarnation, nil
	ck.checkRecovered(repaired)
	n.w.observer.recovered(n)
	if repaired {
		n.w.count.add("damaged logs mended")
	}
	if repaired && !n.damage.unseen || n.damage.scattered { // the damaged entries were repaired, or were not needed
		n.damage.markRepaired()
	}
	if n.damage.oldDisk != nil && n.damage.oldDisk.nonce == 0 {
		ck.findWitnesses()
	}
	ck.misled.moved = false
	ck.checkSnapshotsExplained()
	ck.checkStartNames()
	if repaired || s.Rejoined || n.w.cuts.draw.Percent(startCutPercent) {
		ck.checkPowerCut("at the end of the start")
	}
}

// rejoined checks and records that the cluster has readmitted the member with a new, empty log.
func (ck *nodeChecker) rejoined() {
	n := ck.n
	ck.beginEmptyLog()
	ck.disks.released, n.damage.oldDisk, n.damage.memory = len(ck.disks.lost), nil, memorySound
	n.disk.unproven = proofThere
	ck.misled.asked = false
	ck.copied = 0
	n.damage.markRepaired()
	n.w.count.add("members taken in again")
}

// beginEmptyLog checks and records that the member has set its data aside.
func (ck *nodeChecker) beginEmptyLog() {
	ck.checkSetAside(ck.waitedWith)
	ck.loseDisk()
	ck.shadow.init()
}

// admittedAs reports whether a committed configuration has ever listed the member with this disk ID.
func (ck *nodeChecker) admittedAs(found raft.Incarnation) bool {
	return slices.ContainsFunc(ck.n.w.oracle.configs, func(c committedConfig) bool {
		m, _ := c.config.Find(ck.n.id)
		return m.Incarnation == found
	})
}

// repeatsRejoin reports whether a reverted disk has completed a rejoin that its original had completed too, because the
// copy was taken just before the new log was created. The cluster still relies on the original's votes and entries.
func (ck *nodeChecker) repeatsRejoin(found raft.Incarnation) bool {
	same := func(d lostDisk) bool { return d.incarnation == found }
	return ck.n.damage.oldDisk != nil && slices.ContainsFunc(ck.forgotten(), same)
}

// adoptShadow resets ck.shadow, the simulator's record of the member's durable state, to the term, vote
// and log that the member has recovered.
func (ck *nodeChecker) adoptShadow(found raft.Status) {
	term := func(i raft.Index) raft.Term { t, _ := termAt(raftOf(ck.n.rep), i); return t }
	ck.shadow = shadow{hard: raft.HardState{Term: found.Term, Vote: found.Vote}, base: raft.EntryID{Index: found.First - 1, Term: term(found.First - 1)}}
	for i := found.First; i <= found.Last; i++ {
		ck.shadow.log = append(ck.shadow.log, entryDigest{term: term(i)})
	}
}

// checkRecovered checks that a restarted member recovers everything that it had synced, and recovers
// each interrupted write either completely or not at all (property S1). This also extends the checks of
// votes and terms (R2, R8) across restarts.
func (ck *nodeChecker) checkRecovered(repaired bool) {
	n := ck.n
	w, node := n.w, raftOf(n.rep)
	found := node.Status()
	n.last = seen{role: found.Role, term: found.Term, commit: found.Commit, persisted: node.PersistedIndex(),
		applied: uint64(stateOf(n.rep).AppliedIndex())}
	w.countRecovery(n)
	n.configAt, n.config0 = found.Config.At, found.Config.Config
	lostPower := ck.lostPower
	ck.lostPower = false
	outcomes := ck.shadow.outcomes(w.plan.splitsWrites())
	var tried []string
	for i := range outcomes {
		o := &outcomes[i]
		if o.matches(node, found) {
			if len(ck.shadow.inflight) > 0 && i > 0 {
				w.count.add("unfinished writes found whole")
			} else if len(ck.shadow.inflight) > 0 {
				w.count.add("unfinished writes lost")
			}
			ck.shadow = *o
			w.elected.voted(n, o.hard)
			return
		}
		tried = append(tried, o.text())
	}
	switch after, installed := ck.afterInstallation(n.rep, found); {
	case installed:
		ck.shadow = after
	case n.disk.unproven != proofThere && ck.shadow.keeps(found):
		// The disk lost the newest write before any later write recorded that it had been synced.
		// Recovery can't tell that from a torn write (docs/reference/log-format.md, recovery step 6). Only entries
		// can be lost this way, because terms and votes are written twice.
		w.count.add(countLastBatchLost)
		ck.checkOnlyLastWriteLost()
		ck.loseDisk()
		ck.adoptShadow(found)
	case lostPower && w.plan.unsynced() && ck.shadow.keeps(found):
		ck.loseUnsynced(found)
	case repaired:
		ck.checkRewritten(found)
		ck.checkTailOverruled(outcomes)
		if !holdsEntry(node, ck.shadow.end()) {
			w.count.add(countTailReplaced)
		}
		ck.adoptShadow(found)
	default:
		w.unsafe("S1 recovery finds what was synced", uint8(n.id), "term %d vote %v log [%d, %d] matches no possible durable state: %s",
			found.Term, found.Vote, found.First, found.Last, strings.Join(tried, "; "))
		ck.adoptShadow(found) // in case the run continues (Options.GoOn)
	}
}

// matches reports whether a recovered node, whose status is found, has the state o.
func (o *shadow) matches(node *raft.Node, found raft.Status) bool {
	// Compare the last entry's term even if the log is empty: a snapshot can replace a log that ends at the same
	// index.
	if found.Term != o.hard.Term || found.Vote != o.hard.Vote || endOf(node) != o.end() {
		return false
	}
	for i := max(found.First, o.base.Index+1); i <= found.Last; i++ {
		term, ok := termAt(node, i)
		if !ok || term != o.log[i-o.base.Index-1].term {
			return false
		}
	}
	return true
}

// afterInstallation reports whether the recovery of r has finished an interrupted snapshot installation
// (docs/reference/log-format.md, recovery steps 9 and 10), and returns the resulting durable state. The sign is an empty
// log that starts right after the member's snapshot, beyond the last entry that the simulator saw become durable. The
// term and vote are those of a possible outcome of the crash. A snapshot from a later term advances the term and clears
// the vote.
func (ck *nodeChecker) afterInstallation(r *replica.Replica, found raft.Status) (after shadow, installed bool) {
	applied := raft.Index(stateOf(r).AppliedIndex())
	log := ck.n.w.oracle.log
	if found.Last != applied || found.First != found.Last+1 || applied <= ck.shadow.last() || int(applied) > len(log) {
		return shadow{}, false
	}
	last := raft.EntryID{Index: applied, Term: log[applied-1].term}
	for _, o := range ck.shadow.outcomes(ck.n.w.plan.splitsWrites()) {
		hard := o.hard
		if last.Term > hard.Term {
			hard.Term, hard.Vote = last.Term, 0
		}
		if applied > o.last() && found.Term == hard.Term && found.Vote == hard.Vote {
			return shadow{base: last, hard: hard}, true
		}
	}
	return shadow{}, false
}

// superHeld returns the version number of the newest durable superblock (the WAL's metadata file), for
// checkSuper to compare after a power loss. Finding the version takes a scan of the WAL, so superHeld does it
// only if the disk is undamaged and the coming power loss will tear all unsynced writes. In all other cases it
// returns 0, which skips the check.
func (ck *nodeChecker) superHeld() uint64 {
	n := ck.n
	if !n.tears || n.damage.present {
		return 0
	}
	durable := n.fs.Crash(n.w.diskDraw.Rand, disk.CrashOptions{DropAll: true})
	if ck.superUnread {
		// A process that can't read a version's only copy may overwrite that version. No process has relied on a version
		// without a second copy, so only the second copies count.
		_ = durable.Zero(path.Join(dataDir, "super"), 0, 2*4096) // without the file, the version is 0
	}
	return superVersion(durable)
}

// checkSuper checks that the WAL's superblock (its metadata file) has survived a power loss: the version on
// disk must be at least the given version, which was durable before (property S1). The WAL writes and syncs the
// superblock's two copies one after the other, so one copy is always intact.
func (ck *nodeChecker) checkSuper(held uint64) {
	n := ck.n
	if held == 0 {
		return
	}
	if found := superVersion(n.fs.Clone()); found < held {
		n.w.unsafe("S1 super keeps what was synced", uint8(n.id), "the superblock has version %d after a power loss, but version %d was durable", found, held)
	}
	n.w.count.add("versions of super compared")
}

func superVersion(fs *disk.Mem) uint64 {
	report, err := wal.Verify(fs, dataDir)
	if err != nil {
		return 0
	}
	return report.Super.Version
}

// snapshotOrigin says whether a member wrote a snapshot itself or received it from a peer. One of each kind can be
// in progress at the same time.
type snapshotOrigin uint8

const (
	snapshotWritten snapshotOrigin = iota
	snapshotReceived
)

func (o snapshotOrigin) String() string { return [...]string{"written", "received"}[o] }

// noteSnapshotName records that a snapshot file was renamed to its final name. The rename need not be durable until
// the member reports the snapshot as complete.
func (d *diskState) noteSnapshotName(old, name string) {
	origin := snapshotWritten
	if strings.HasSuffix(old, ".part") {
		origin = snapshotReceived
	}
	d.unreported[origin] = name
}

// checkSnapshots checks that when a member reports a snapshot as written or received, the file and its
// name are durable (part of property S1). This matters because the WAL may then discard the entries that
// the snapshot covers.
func (ck *nodeChecker) checkSnapshots(origin snapshotOrigin) {
	n := ck.n
	reported := n.disk.unreported[origin]
	n.disk.unreported[origin] = ""
	ck.checkSnapshotRenamed(origin, reported)
	if n.damage.present {
		return // the disk may lose synced writes
	}
	for _, name := range n.fs.Volatile() {
		if n.disk.errors > 0 && name != reported {
			continue // a failed attempt may have left the file
		}
		if path.Dir(name) == snapDir && strings.HasSuffix(name, ".snap") && !slices.Contains(n.disk.unreported[:], name) {
			n.w.unsafe("S1 a reported snapshot is durable", uint8(n.id), "a snapshot was reported as %v, but a power loss could still lose %s", origin, name)
		}
	}
	n.w.count.add("snapshots compared with the disk")
}

// checkCut checks that the log is compacted up to a snapshot only when the member's own log is durable
// up to the snapshot's last entry (part of property S1). A member applies entries once they are durable
// on a quorum, so its snapshot can be ahead of its own WAL.
func (ck *nodeChecker) checkCut(events []replica.Event) {
	n := ck.n
	for _, ev := range events {
		meta := replica.CompactOf(ev)
		if meta == nil {
			continue
		}
		ck.cutFor = meta.Last
		if !n.damage.present && !ck.shadow.holds(meta.Last) {
			n.w.unsafe("S1 the log is cut below what is durable", uint8(n.id), "the log is compacted for a snapshot at %v, but is durable only up to %v", meta.Last, ck.shadow.end())
		}
	}
}

// noteUnread records in ck.unread which snapshot the member has found to be unreadable, according to a
// batch of its input events. Writing a new snapshot clears the record, because the new file may replace
// the unreadable file.
func (ck *nodeChecker) noteUnread(batch []replica.Event) {
	for _, ev := range batch {
		switch ev := ev.(type) {
		case replica.SnapshotSentEvent:
			if ev.Unreadable {
				ck.unread = ev.Last
			}
		case replica.JobDoneEvent:
			if ev.Job.Name == "snapshot" && ev.Err == nil {
				ck.unread = raft.EntryID{}
			}
		}
	}
}

// checkOffers checks that a leader never tries to send a snapshot that it knows to be unreadable, since
// the follower would never catch up (property V1, liveness). The leader must write a new snapshot
// instead.
func (ck *nodeChecker) checkOffers(orders []replica.SnapshotOrder) {
	for _, o := range orders {
		if o.Last == ck.unread {
			ck.n.w.fail(Stuck, "V1 an unreadable snapshot is not offered again", uint8(ck.n.id), "snapshot %v is offered to n%v again", o.Last, o.To)
		}
	}
}

// noteDamage records the disk damage and the repairs that the member reports. It is a violation
// (property S1) to report damage that the simulator never injected.
func (ck *nodeChecker) noteDamage(out *replica.Output) {
	n := ck.n
	for _, d := range out.Damage {
		ck.unhealed++
		n.w.count.add("damage found by a running member")
		n.w.trace.line(n.w.now, eventFault, uint8(n.id), "finds %s damaged at %d, entries %d to %d: %s", d.File, d.Offset, d.First, d.Last, d.What)
		if !n.damage.ever && n.disk.errors == 0 {
			n.w.unsafe("S1 only damage is reported", uint8(n.id), "%s at %d: %s, but no damage was injected", d.File, d.Offset, d.What)
		}
	}
	if h := out.Healed; h.Places > 0 {
		ck.unhealed -= h.Places
		n.w.trace.line(n.w.now, eventFault, uint8(n.id), "has healed %d damaged places; snapshot %v, the log starts at %d", h.Places, h.Snapshot, h.First)
	}
}

// checkScrubbed checks that a running member repairs corruption on its own disk (part of property S1).
// Once the member has verified all its files since the damage, and reports all damage as repaired, it
// must be able to start from a copy of the disk. The disk then counts as intact, so any later failure to
// restart is a bug.
func (ck *nodeChecker) checkScrubbed() {
	n := ck.n
	r := n.damage.rotten
	if r == nil || ck.unhealed > 0 || n.rep.Log.Scrubbed().Passes < r.passes {
		return
	}
	c := n.config()
	spacious := n.fs.Clone()
	spacious.SetSpace(-1) // a start that finds no room for its segment shows no damage
	c.FS = spacious
	if _, err := replica.Open(c); err == nil {
		n.damage.present, n.damage.rotten, n.damage.repairedAt = false, nil, n.w.now
		n.w.count.add("disks healed by a scrub")
		n.w.trace.line(n.w.now, eventFault, uint8(n.id), "its disk is sound again")
		return
	} else if r.failures++; r.failures > scrubFailuresMax {
		n.w.unsafe("S1 scrubbing heals the disk", uint8(n.id), "the member reports all damage as repaired, but could not start from this disk: %v", err)
	}
	n.damage.awaitPass()
}

// scrubFailuresMax is the number of failed trial starts that checkScrubbed tolerates after a member has reported its
// disk as repaired. Such a start can fail until the WAL has durably recorded that the damaged segment is no longer
// part of the log.
const scrubFailuresMax = 3

const (
	checkLastCopy   = "H1 no automatic step destroys data that may be unique"
	checkOneHistory = "H2 one lineage, one history"
)

const setAsideDir = dataDir + "/set-aside"

// checkKept checks that a disk operation does not change, replace or remove a file in the set-aside
// directory, where a member that rejoins the cluster keeps its old data. Such a file may hold the last
// copy of a write (property H1).
func (ck *nodeChecker) checkKept(op disk.Op) {
	if op.Kind == disk.OpRename && strings.HasPrefix(op.NewName, setAsideDir) {
		op.Name = op.NewName
	}
	if len(ck.setAside) > 0 && op.Kind.Changes() && op.Kind != disk.OpSync && slices.Contains(ck.setAside, op.Name) {
		ck.n.w.unsafe(checkLastCopy, uint8(ck.n.id), "%v changes a file that was set aside", op)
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

// noteFiles records the durable data files of a member that can't start and is waiting for a repair or
// for readmission to the cluster (see checkSetAside).
func (ck *nodeChecker) noteFiles() {
	n := ck.n
	n.fs.SetInjector(nil) // don't inject faults into the check's own operations
	defer n.attachInjector()
	volatile := n.fs.Volatile()
	ck.waitedWith = slices.DeleteFunc(dataFiles(n.fs, dataDir), func(file string) bool { return slices.Contains(volatile, path.Join(dataDir, file)) })
}

// checkSetAside checks that a member that has rejoined with an empty log has destroyed no data (property
// H1): every data file that it held while it waited to rejoin must have been moved to the set-aside
// directory. The member can't know which file has the last copy of a write.
func (ck *nodeChecker) checkSetAside(held []string) {
	n := ck.n
	fs := n.fs.Clone()
	dirs, _ := fs.List(setAsideDir) // missing if the disk was empty
	for _, dir := range dirs {
		for _, file := range dataFiles(fs, path.Join(setAsideDir, dir)) {
			if name := path.Join(setAsideDir, dir, file); !slices.Contains(ck.setAside, name) {
				ck.setAside = append(ck.setAside, name)
				held = slices.DeleteFunc(held, func(h string) bool { return h == file })
				n.w.count.add("files set aside")
			}
		}
	}
	if len(held) > 0 {
		n.w.unsafe(checkLastCopy, uint8(n.id), "n%d rejoined without setting aside %v", n.id, held)
	}
}

// checkRewritten checks a log after a repair or --force-new-cluster has rewritten it. The log must still have
// its term, its vote and all its committed entries (properties S1 and H1).
func (ck *nodeChecker) checkRewritten(found raft.Status) {
	n := ck.n
	if !ck.shadow.keeps(found) {
		n.w.unsafe("S1 recovery finds what was synced", uint8(n.id), "recovered term %d vote %v, but the durable state was %s", found.Term, found.Vote, ck.shadow.text())
	}
	for i := range n.w.oracle.log {
		id := raft.EntryID{Index: raft.Index(i + 1), Term: n.w.oracle.log[i].term}
		if id.Index >= found.First && ck.shadow.holds(id) && !holdsEntry(raftOf(n.rep), id) {
			n.w.unsafe(checkLastCopy, uint8(n.id), "n%d dropped the committed entry %v during its start", n.id, id)
		}
	}
}

// checkTailOverruled checks that a repair has kept the uncommitted entries too, unless a committed entry excludes them
// (property S1). The leader may still count the member's acknowledgement of those entries.
func (ck *nodeChecker) checkTailOverruled(outcomes []shadow) {
	node := raftOf(ck.n.rep)
	keptOrOverruled := func(o shadow) bool { return holdsEntry(node, o.end()) || ck.overruled(o, o.last()) }
	if !slices.ContainsFunc(outcomes, keptOrOverruled) {
		ck.latent("S1 a repair keeps the entries that may commit", "the log ends at %v, but the durable state was %s", endOf(node), ck.shadow.text())
	}
}

// overruled reports whether a committed entry excludes the entry of s at the given index.
func (ck *nodeChecker) overruled(s shadow, index raft.Index) bool {
	log := ck.n.w.oracle.log
	last := min(index, s.last(), raft.Index(len(log)))
	return last > 0 && !s.holds(raft.EntryID{Index: last, Term: log[last-1].term})
}

// checkOnlyLastWriteLost checks that an undetectable loss of the newest write has cost no earlier entry, unless a
// committed entry excludes that entry (property S1).
func (ck *nodeChecker) checkOnlyLastWriteLost() {
	node := raftOf(ck.n.rep)
	if before := ck.n.disk.beforeLoss; !holdsEntry(node, before) && !ck.overruled(ck.shadow, before.Index) {
		ck.latent("S1 a lost write costs no earlier entry", "the log ends at %v, but was durable up to %v before the lost write", endOf(node), before)
	}
}

// checkRefusal checks that n is right to refuse a peer's connection (property H2). All members of a run share
// one history, because the simulator ends a run in which histories unavoidably diverge. A member may therefore
// refuse only a removed peer or a replaced disk. The exception is after an operator has forced a new cluster:
// any refusal is allowed if either member's disk predates that cluster.
func (ck *nodeChecker) checkRefusal(peer *Node, refusal *transport.Refusal) {
	n := ck.n
	_, listed := ck.newestCommittedConfig().Find(peer.id)
	switch {
	case refusal.Code == transport.RefusedRemoved:
		n.w.count.add("removed members refused")
	case refusal.Code == transport.RefusedUnknownPeer && !listed: // a sole member has yet to replay the removal
	case (len(peer.checker.disks.lost) > 0 || peer.checker.readmittedMeanwhile()) && refusal.Code == transport.RefusedIncarnation:
		n.w.count.add("replaced disks refused")
	case n.predatesForce() || peer.predatesForce():
	default:
		n.w.unsafe(checkOneHistory, uint8(n.id), "n%d refuses n%d: %s", n.id, peer.id, refusal.Reason)
	}
}

// newestCommittedConfig returns the oracle's configuration, or the member's if that is committed and newer. The oracle
// learns a configuration only when a member applies the entry, and a sole member's apply actor may be stalled.
func (ck *nodeChecker) newestCommittedConfig() *raft.Configuration {
	o, own := ck.n.w.oracle, raftOf(ck.n.rep).Status().Config
	if int(own.At.Index) > len(o.log) && own.At.Index <= o.newestCommit.Index && own.At.Term == o.newestCommit.Term {
		return &own.Config
	}
	return &o.config
}

// readmittedMeanwhile reports whether the member has restarted on its old disk, although the cluster expects a new
// disk. This happens if the member asked to rejoin while the old disk was temporarily unreadable.
func (ck *nodeChecker) readmittedMeanwhile() bool {
	n := ck.n
	bound, _ := n.w.oracle.config.Find(n.id)
	return ck.waitedUnreadable && bound.Learner() && bound.Incarnation != 0 && bound.Incarnation != n.incarnation
}

// checkConflict checks that no member halts because a leader's log contradicts its committed entries
// (property H2, one history per cluster).
func (ck *nodeChecker) checkConflict(ev *raft.Event) {
	n := ck.n
	if ev.Kind == raft.EventConflict {
		n.w.unsafe(checkOneHistory, uint8(n.id), "n%d halts: %v", n.id, ev)
	}
}

// checkLineage checks that a committed configuration keeps the cluster's lineage, the ID of its history
// (property H2). Once assigned, the lineage changes only if an operator forces a new cluster.
func (o *oracle) checkLineage(n *Node, e *raft.Entry, next raft.Configuration) {
	switch before := o.config.Lineage; {
	case before == next.Lineage:
	case before.ID == 0 || o.w.forcedAt(e, &next):
		o.w.count.add("lineages begun")
	default:
		o.w.unsafe(checkOneHistory, uint8(n.id), "lineage %+v replaces %+v at %v", next.Lineage, before, e.ID())
	}
}
