package sim

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/wal"
)

// nameRecord follows a disk's operations for properties S5 and S6.
type nameRecord struct {
	// holes has the offset of the first failed write of each temporary file.
	holes map[string]int64
	// unsynced lists the changes of names on which a member relies, until their directories are synced.
	unsynced []nameChange
	// failed lists such changes that have failed, until they are repeated successfully (but see movesSnapshot).
	failed []nameChange
	// overtaken is the last change that was still unsynced when its start took a further step.
	overtaken nameChange
	// recycled lists the renames from segments to spare files, until the directory is synced.
	recycled []nameChange
	// snapshotFailed is set if the latest snapshot job has failed to rename its file.
	snapshotFailed bool
	// snapshotsSyncedBy is the last process that has synced the snapshot directory. walWrittenAfterSync is set if that
	// sync preceded the same process's latest write to the WAL.
	snapshotsSyncedBy   uint64
	walWrittenAfterSync bool
}

// nameChange is the part of an operation that a sync of dir makes durable.
type nameChange struct {
	op    disk.Op
	dir   string
	epoch uint64 // the process that relies on the change
}

const (
	// incomingDir holds the snapshots that a repair has fetched. A repair can fetch them again.
	incomingDir     = dataDir + "/snap.incoming"
	readmissionNote = dataDir + "/readmission.json"
)

func isTemporary(name string) bool { return isOneOf(path.Ext(name), ".tmp", ".part", ".new", ".spare") }

// isCopyMark reports whether the file records that the state was copied from a peer.
func isCopyMark(name string) bool { return strings.HasPrefix(path.Base(name), "copied-") }

// reliedChanges returns the changes of names in an operation on which a member relies.
func reliedChanges(op disk.Op, epoch uint64) []nameChange {
	switch {
	case op.Kind == disk.OpCreate && isCopyMark(op.Name),
		op.Kind == disk.OpRemove && path.Ext(op.Name) == ".json": // a note that returns would repeat its step
		return []nameChange{{op, path.Dir(op.Name), epoch}}
	case op.Kind == disk.OpRename && !isTemporary(op.NewName) && path.Dir(op.NewName) != incomingDir:
		return []nameChange{{op, path.Dir(op.NewName), epoch}, {op, path.Dir(op.Name), epoch}}
	}
	return nil
}

// note records a completed operation of the process of the given epoch.
func (r *nameRecord) note(op disk.Op, err error, epoch uint64) {
	switch op.Kind {
	case disk.OpWrite:
		r.noteWrite(op, err)
		if isLog(op) {
			r.walWrittenAfterSync = r.snapshotsSyncedBy == epoch
		}
	case disk.OpSyncDir:
		r.noteSyncDir(op, err, epoch)
	case disk.OpCreate, disk.OpRename, disk.OpRemove:
		r.noteChange(op, err, epoch)
	}
}

// noteWrite records the hole that a failed write leaves, until the file is written again from that offset or before.
func (r *nameRecord) noteWrite(op disk.Op, err error) {
	if hole, has := r.holes[op.Name]; has && op.Offset > hole || !isTemporary(op.Name) {
		return
	}
	if err == nil {
		delete(r.holes, op.Name)
		return
	}
	if r.holes == nil {
		r.holes = map[string]int64{}
	}
	r.holes[op.Name] = op.Offset
}

func (r *nameRecord) noteSyncDir(op disk.Op, err error, epoch uint64) {
	switch {
	case err == nil:
		covered := func(c nameChange) bool { return c.dir == op.Name && c.op.N < op.N }
		r.unsynced = slices.DeleteFunc(r.unsynced, covered)
		r.recycled = slices.DeleteFunc(r.recycled, covered)
		if op.Name == snapDir {
			r.snapshotsSyncedBy = epoch
		}
	default:
		for i, c := range r.unsynced {
			switch {
			case c.epoch != epoch:
			case mayGiveUp(c.op, err):
				r.unsynced[i].epoch = 0
			case c.dir == op.Name && movesSnapshot(c.op):
				r.failed = append(r.failed, nameChange{op, op.Name, epoch})
			}
		}
	}
}

// movesSnapshot reports whether an operation renames a complete snapshot. An I/O error in such a move must end the start:
// a second repair would hide that the first has continued without the file.
func movesSnapshot(op disk.Op) bool { return op.Kind == disk.OpRename && path.Ext(op.Name) == ".snap" }

// mayGiveUp reports whether a start may continue without a change that has met an error. On a full disk it tries another
// repair, and without its note it sends no request to rejoin.
func mayGiveUp(op disk.Op, err error) bool {
	return errors.Is(err, disk.ErrNoSpace) || op.NewName == readmissionNote
}

func (r *nameRecord) noteChange(op disk.Op, err error, epoch uint64) {
	same := func(c nameChange) bool { return c.op.Kind == op.Kind && c.op.Name == op.Name }
	switch {
	case errors.Is(err, disk.ErrIO) && !mayGiveUp(op, err):
		r.snapshotFailed = r.snapshotFailed || strings.HasSuffix(op.Name, ".snap.tmp") && op.Kind == disk.OpRename
		r.failed = append(r.failed, reliedChanges(op, epoch)...)
	case errors.Is(err, disk.ErrExist): // the process takes over the file of an earlier process
		if i := slices.IndexFunc(r.unsynced, same); i >= 0 {
			r.unsynced[i].epoch = epoch
		}
	case err == nil:
		if !movesSnapshot(op) {
			r.failed = slices.DeleteFunc(r.failed, same)
		}
		r.unsynced = append(r.unsynced, reliedChanges(op, epoch)...)
		delete(r.holes, op.Name)
		if isLog(op) && path.Ext(op.NewName) == ".spare" {
			r.recycled = append(r.recycled, nameChange{op, path.Dir(op.NewName), epoch})
		}
	}
}

// noteStep records that the start of the process of the given epoch writes to a file or contacts a peer. Such a step may depend on
// each earlier step, because a start is sequential.
func (r *nameRecord) noteStep(epoch uint64) {
	if i := slices.IndexFunc(r.unsynced, func(c nameChange) bool { return c.epoch == epoch }); i >= 0 {
		r.overtaken = r.unsynced[i]
	}
}

const checkWhole = "S5 a file is whole and durable when it is renamed"

// checkRenamed checks a temporary file that is about to get its final name (property S5). A power loss can keep the
// name and lose the data.
func (ck *nodeChecker) checkRenamed(op disk.Op) {
	if !isTemporary(op.Name) || isTemporary(op.NewName) {
		return
	}
	pending, failedAt := disk.UnsyncedData(ck.n.fs, op.Name)
	hole, holed := ck.names.holes[op.Name]
	switch {
	case pending:
		ck.latent(checkWhole, "%s becomes %s before its data is synced", op.Name, op.NewName)
	case holed:
		ck.latent(checkWhole, "%s becomes %s, although the write at offset %d has failed", op.Name, op.NewName, hole)
	case ck.n.damage.present: // the disk may have dropped the write that replaces a lost page
	case failedAt == 0, failedAt > 0 && path.Ext(op.NewName) != ".wal": // only the header of a new segment has content
		ck.latent(checkWhole, "%s becomes %s, although a failed sync has lost the page at offset %d", op.Name, op.NewName, failedAt)
	}
}

// checkTruncated checks that a power loss can't give a truncated file its former name as a segment (property S5).
func (ck *nodeChecker) checkTruncated(r *nameRecord, op disk.Op, err error) {
	if op.Kind != disk.OpTruncate || err != nil {
		return
	}
	if i := slices.IndexFunc(r.recycled, func(c nameChange) bool { return c.op.NewName == op.Name }); i >= 0 {
		ck.latent(checkWhole, "%s is truncated, but %v", op.Name, r.recycled[i])
	}
}

const checkNames = "S6 names are durable when success is reported"

func (c nameChange) String() string {
	return fmt.Sprintf("%s was not synced after operation %v", c.dir, c.op)
}

// checkStartNames checks a start that has succeeded (property S6). Each change of a name must have succeeded, and must
// have been durable before the next step.
func (ck *nodeChecker) checkStartNames() {
	n := ck.n
	r := &ck.names
	r.noteStep(n.epoch)
	if r.overtaken.epoch == n.epoch {
		ck.latent(checkNames, "the start has continued and succeeded, but %v", r.overtaken)
	}
	for _, c := range r.failed {
		if c.epoch == n.epoch {
			ck.latent(checkNames, "the start has succeeded, but operation %v has failed", c.op)
		}
	}
	r.failed = nil
	ck.checkSnapshotsSynced()
}

// checkSnapshotsSynced checks that a start has synced the snapshot directory before it relied on a snapshot (property S6).
// A process can't know whether its predecessor has ended between a rename and its sync.
func (ck *nodeChecker) checkSnapshotsSynced() {
	n := ck.n
	recovered := n.rep.Recovered()
	covered := func(d wal.Damage) bool { return strings.HasSuffix(d.What, "a newer snapshot covers them") }
	needed := path.Join(snapDir, snapshot.FileName(recovered.Snapshot.Last))
	switch {
	case slices.ContainsFunc(recovered.Damage, covered) && !ck.names.walWrittenAfterSync:
		ck.latent(checkNames, "the start has replaced damaged entries with a snapshot before it synced %s", snapDir)
	case recovered.First <= 1 || ck.names.snapshotsSyncedBy == n.epoch:
	case n.disk.errors == 0:
		ck.latent(checkNames, "the start has succeeded without a sync of %s, although the WAL depends on a snapshot", snapDir)
	case slices.ContainsFunc(ck.names.unsynced, func(c nameChange) bool { return c.op.NewName == needed }):
		ck.checkSnapshotName(needed)
	}
}

// checkSnapshotName checks that a snapshot with an unsynced rename has replaced a durable file of the same name.
func (ck *nodeChecker) checkSnapshotName(name string) {
	n := ck.n
	durable := n.fs.Crash(n.w.cuts.draw.Rand, disk.CrashOptions{DropAll: true})
	if _, err := durable.SizeOf(name); err != nil && !n.damage.ever {
		ck.latent(checkNames, "the start has succeeded, but a power loss could lose %s, on which the WAL depends", name)
	}
}

// checkSnapshotRenamed checks that a reported snapshot has its final name (property S6). A job that the member has
// abandoned renames nothing, and succeeds too.
func (ck *nodeChecker) checkSnapshotRenamed(origin snapshotOrigin, name string) {
	if name == "" && (origin == snapshotReceived || ck.names.snapshotFailed) {
		ck.latent(checkNames, "a snapshot was reported as %v, but no file has got its final name", origin)
	}
}

// checkCopyMarked checks that the record of a copied state is durable when the snapshot is reported (property S6).
func (ck *nodeChecker) checkCopyMarked() {
	for _, c := range ck.names.unsynced {
		if isCopyMark(c.op.Name) && c.op.Kind == disk.OpCreate {
			ck.latent(checkNames, "a snapshot was reported as received, but %v", c)
		}
	}
}
