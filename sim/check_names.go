package sim

import (
	"path"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk"
)

// nameRecord follows a disk's operations for properties S5 and S6.
type nameRecord struct {
	// holes has the offset of the first failed write of each temporary file.
	holes map[string]int64
	// unsynced lists the changes of names on which a member relies, until their directories are synced.
	unsynced []nameChange
}

// nameChange is the part of an operation that a sync of dir makes durable.
type nameChange struct {
	op   disk.Op
	dir  string
	life uint64 // the process that made the change
}

func isTemporary(name string) bool { return isOneOf(path.Ext(name), ".tmp", ".part", ".new", ".spare") }

// isCopyMark reports whether the file records that the state was copied from a peer.
func isCopyMark(name string) bool { return strings.HasPrefix(path.Base(name), "copied-") }

// note records a completed operation of the process life.
func (r *nameRecord) note(op disk.Op, err error, life uint64) {
	if op.Kind == disk.OpWrite && isTemporary(op.Name) {
		r.noteWrite(op, err)
	}
	if err != nil {
		return
	}
	switch op.Kind {
	case disk.OpCreate:
		delete(r.holes, op.Name)
		if isCopyMark(op.Name) {
			r.unsynced = append(r.unsynced, nameChange{op, path.Dir(op.Name), life})
		}
	case disk.OpRemove:
		if path.Ext(op.Name) == ".json" { // a note that returns would repeat its step; other files are only garbage
			r.unsynced = append(r.unsynced, nameChange{op, path.Dir(op.Name), life})
		}
	case disk.OpRename:
		delete(r.holes, op.NewName)
		if !isTemporary(op.NewName) {
			r.unsynced = append(r.unsynced, nameChange{op, path.Dir(op.NewName), life}, nameChange{op, path.Dir(op.Name), life})
		}
	case disk.OpSyncDir:
		r.unsynced = slices.DeleteFunc(r.unsynced, func(c nameChange) bool { return c.dir == op.Name && c.op.N < op.N })
	}
}

// noteWrite records the hole that a failed write leaves, until the file is written again from that offset or before.
func (r *nameRecord) noteWrite(op disk.Op, err error) {
	if hole, has := r.holes[op.Name]; has && op.Offset > hole {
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

const checkNames = "S6 names are durable when success is reported"

// checkStartNames checks that the names that a process has changed are durable when its start succeeds (property S6).
func (ck *nodeChecker) checkStartNames() {
	for _, c := range ck.names.unsynced {
		if c.life == ck.n.life {
			ck.latent(checkNames, "the start has succeeded, but %s was not synced after operation %v", c.dir, c.op)
		}
	}
}

// checkCopyMarked checks that the record of a copied state is durable when the snapshot is reported (property S6).
func (ck *nodeChecker) checkCopyMarked() {
	for _, c := range ck.names.unsynced {
		if isCopyMark(c.op.Name) && c.op.Kind == disk.OpCreate {
			ck.latent(checkNames, "a snapshot was reported as received, but %s was not synced after operation %v", c.dir, c.op)
		}
	}
}
