package wal

import (
	"errors"
	"fmt"
	"strings"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/vfs"
)

// Errors that this package returns. Test for them with [errors.Is].
var (
	// ErrFailed means that a write or sync failed, in this call or an earlier one. The content of
	// the files is then unknown, so the log refuses further writes; the process must exit and
	// recover with Open (ATC'20). The returned error also wraps the original failure.
	ErrFailed = errors.New("wal: disk write failed; restart to recover")
	// ErrNoSpace means that the disk has no space for the next segment. Unless the error is also
	// ErrFailed, nothing was written or lost, and the call may be retried when space is available.
	ErrNoSpace = vfs.ErrNoSpace
	// ErrCompacted means that the requested entry was discarded because a snapshot covers it.
	ErrCompacted = errors.New("wal: entry was compacted")
	// ErrCorrupt means that durable data is damaged. Use errors.As to get the *CorruptError.
	ErrCorrupt = errors.New("wal: corrupt")
	// ErrHardStateLost means that log segments exist but the superblock (the metadata file "super") is lost,
	// so the member's last term and vote are unknown. To avoid voting twice in a term, the member must
	// not vote again under its old disk ID ([raft.Incarnation]).
	ErrHardStateLost = errors.New("wal: the superblock is lost, so this member's durable Raft state is unknown; keep the directory; " +
		"in a cluster, the member can rejoin with a new WAL; otherwise run `holdfast recover` to continue with the intact data, or restore a backup")
	// ErrNew means that the directory contains no log. Call Create first.
	ErrNew = errors.New("wal: no log in this directory")
	// ErrExists means that Create found an existing log in the directory.
	ErrExists = errors.New("wal: log already exists")
	// ErrVersion means that the files were written by a newer release.
	ErrVersion = errors.New("wal: unknown format version, written by a newer release")
	// ErrClosed means that the log was already closed.
	ErrClosed = errors.New("wal: closed")
	// ErrInvalid means that a call was refused because the log could not be recovered whole afterwards; see
	// [Create], [Log.Append] and [Log.Compact]. Nothing was written, and the log remains usable.
	ErrInvalid = errors.New("wal: invalid argument")
)

// Fault is a range of entries that were durable but can no longer be read.
type Fault struct {
	// File and Offset locate the start of the damage. Offset is in bytes.
	File   string
	Offset int64
	// First and Last bound the entries, inclusive.
	First, Last raft.Index
	// Terms contains the term of each entry from First to Last. It is empty unless all of these terms are
	// known.
	Terms []raft.Term
	// CRCs contains the entries' checksums, if those survived. A batch stores them apart from the
	// entries' data.
	CRCs []uint32
	// end identifies the lost entries if their terms are unknown (Terms is empty). It is the index and term of
	// entry Last or of a later entry. By log matching (Raft §5.3), any log that contains that entry also
	// contains the lost entries.
	end raft.EntryID
}

// Known reports whether the terms of all entries in the range are known.
func (f Fault) Known() bool { return len(f.Terms) > 0 }

// String describes the fault's location and entries.
func (f Fault) String() string {
	id := "terms unknown"
	if f.Known() {
		id = fmt.Sprintf("terms %d to %d", f.Terms[0], f.Terms[len(f.Terms)-1])
	}
	return fmt.Sprintf("%s at byte %d: entries %d to %d (%s)", f.File, f.Offset, f.First, f.Last, id)
}

// CorruptError reports durable entries that can no longer be read. It matches ErrCorrupt.
type CorruptError struct {
	Dir string
	// Reason describes corruption that can't be attributed to a range of entries.
	Reason string
	Faults []Fault
	// Damage lists every damaged region that was found, including those that caused no data loss.
	Damage []Damage
}

// checkDisk is the advice that an error message gives after an I/O error. The operator should check the
// disk before trying the other remedies, because those discard data that may be intact.
const checkDisk = "the disk returned I/O errors, so the data may be intact: first check the disk and restart the member"

// Error lists the affected files, offsets and indexes, and says what the operator should do.
func (e *CorruptError) Error() string {
	var b strings.Builder
	fmt.Fprintf(&b, "wal: corrupt log in %s", e.Dir)
	if e.Reason != "" {
		fmt.Fprintf(&b, ": %s", e.Reason)
	}
	for _, f := range e.Faults {
		fmt.Fprintf(&b, "; %v", f)
	}
	b.WriteString("; no file was modified. In a cluster, start the member: it repairs the WAL from its peers, or rejoins" +
		" with a new WAL. If it has no peers or that fails, run `holdfast recover` to continue with the intact data, or restore a backup")
	return b.String()
}

// Unwrap makes errors.Is(err, ErrCorrupt) true.
func (e *CorruptError) Unwrap() error { return ErrCorrupt }

// Damage is a corrupt region of a file. The corruption may or may not have caused data loss.
type Damage struct {
	File   string
	Offset int64
	Bytes  int64
	What   string
}

// String describes the damage on one line.
func (d Damage) String() string {
	return fmt.Sprintf("%s [%d,+%d): %s", d.File, d.Offset, d.Bytes, d.What)
}

// Torn describes a write at the end of the log that a crash interrupted. The write was never
// acknowledged as durable, and recovery has discarded it.
type Torn struct {
	File   string
	Offset int64
	// Batches is the number of complete batches after the torn write, which were also discarded.
	Batches int
}

// String describes the torn write on one line.
func (t Torn) String() string {
	return fmt.Sprintf("%s torn at byte %d (%d complete batches after it were also discarded)", t.File, t.Offset, t.Batches)
}
