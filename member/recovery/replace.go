package recovery

import (
	"errors"
	"path"
	"slices"
	"strconv"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/internal/asidedir"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/wal"
)

// `holdfast recover` prepares a member's new data in a subdirectory, and then swaps it with the old data. The
// swap takes many renames, so it is first recorded in a note. After a crash, the next start of the member or of
// the command completes the swap. Until the note is durable, the old data is unchanged.

const (
	// replacedDir is the subdirectory that receives the old data, in a new numbered directory for each
	// replacement. Only an operator removes that data.
	replacedDir = "before-recovery"
	// preparedDir holds the new data until it replaces the old data.
	preparedDir     = "recovery.new"
	replacementFile = "recovery.json"
)

// replacement is the content of replacementFile. That file records that a member's data is being swapped for new
// data, so that the swap can be completed after a crash.
type replacement struct {
	Number int  `json:"number"` // names the directory under replacedDir that receives the old data
	Moved  bool `json:"moved"`  // all old data has been moved, so any remaining data is new
	Empty  bool `json:"empty"`  // there is no new data, and the member will wait to rejoin its cluster
	// Peers is set if the old data was superseded by a cluster with a different history (see supersededFile). It
	// holds the peer URLs of that cluster, which this member must join.
	Peers []string `json:"peers,omitempty"`
}

// Prepared returns the directory in which the caller must create the new data that [Replace] moves into dir.
func Prepared(dir string) string { return path.Join(dir, preparedDir) }

// Replace replaces a member's data with the contents of the [Prepared] directories, which may be empty. dirs
// holds the data directory, followed by the WAL directory if that is separate. The caller must have locked the
// directories. Replace returns the directories to which it moved the old data.
func Replace(fs disk.FS, dirs ...string) (old []string, err error) {
	prepared, err := dataIn(fs, Prepared(dirs[len(dirs)-1]))
	if err != nil {
		return nil, err
	}
	var other superseded
	if _, err := LoadNote(fs, path.Join(dirs[0], supersededFile), &other); err != nil {
		return nil, err
	}
	return replacement{Empty: len(prepared) == 0, Peers: other.Peers}.begin(fs, dirs)
}

// SetAside is [Replace] without new data. The member then waits to rejoin its cluster, unless it was started alone or still
// awaited the other founders. Such a member is new: if it waited, the founders that list it would wait for it forever.
func SetAside(fs disk.FS, dirs ...string) (old []string, err error) {
	dir, logDir := dirs[0], dirs[len(dirs)-1]
	known, _ := wal.LastKnown(fs, logDir) // a member with an unreadable disk rejoins
	isNew := len(known.Members) == 1 || len(known.Members) > 1 && holdsNothing(fs, dir, logDir, 0)
	if old, err = Replace(fs, dirs...); err != nil || !isNew {
		return old, err
	}
	var note readmission
	if _, err := LoadNote(fs, path.Join(dir, readmissionFile), &note); err != nil || len(note.Peers) > 0 {
		return old, err
	}
	return old, DropNote(fs, path.Join(dir, readmissionFile))
}

// begin chooses the directory for the old data, saves r in replacementFile so that the replacement survives a crash,
// and then performs the replacement. It returns the directories that hold the old data.
func (r replacement) begin(fs disk.FS, dirs []string) (old []string, err error) {
	if r.Number, err = asidedir.NextNumber(fs, replacedDir, dirs); err != nil {
		return nil, err
	}
	if err := SaveNote(fs, path.Join(dirs[0], replacementFile), r); err != nil {
		return nil, err
	}
	for _, dir := range dirs {
		old = append(old, r.oldIn(dir))
	}
	return old, CompleteReplacement(fs, dirs...)
}

func (r replacement) oldIn(dir string) string {
	return path.Join(dir, replacedDir, strconv.Itoa(r.Number))
}

// Interrupted reports whether a data directory contains an unfinished [Replace].
func Interrupted(fs disk.FS, dir string) (bool, error) {
	names, err := fs.List(dir)
	return slices.Contains(names, replacementFile), err
}

// CompleteReplacement finishes an interrupted [Replace]. It does nothing if no replacement is in progress.
func CompleteReplacement(fs disk.FS, dirs ...string) error {
	note := path.Join(dirs[0], replacementFile)
	var r replacement
	if found, err := LoadNote(fs, note, &r); err != nil || !found {
		return err
	}
	if !r.Moved {
		for _, dir := range withSecondWAL(dirs) {
			if err := moveData(fs, dir, r.oldIn(dir)); err != nil {
				return err
			}
		}
		r.Moved = true
		if err := SaveNote(fs, note, r); err != nil {
			return err
		}
	}
	// The WAL directory is last in dirs, so the superblock, which makes the data look complete, is moved last.
	for _, dir := range dirs {
		if err := moveData(fs, Prepared(dir), dir); err != nil {
			return err
		}
	}
	if err := errors.Join(DropPrepared(fs, dirs...), r.updateReadmission(fs, dirs[0]), DropNote(fs, path.Join(dirs[0], supersededFile))); err != nil {
		return err
	}
	return DropNote(fs, note)
}

// updateReadmission updates readmissionFile, which records a pending rejoin, after the data has been replaced.
// If r.Empty is set, it writes the file, so that the member waits to rejoin its cluster. Otherwise it removes the
// file, so that the next start doesn't move the new data aside to complete a rejoin that began with the old data.
func (r replacement) updateReadmission(fs disk.FS, dir string) error {
	if r.Empty {
		return SaveNote(fs, path.Join(dir, readmissionFile), readmission{Peers: r.Peers})
	}
	return DropNote(fs, path.Join(dir, readmissionFile))
}

// DropPrepared removes the [Prepared] subdirectory of each of dirs, with any new data that [Replace] has not moved
// into place.
func DropPrepared(fs disk.FS, dirs ...string) error {
	for _, dir := range dirs {
		names, err := fs.List(dir)
		if err != nil {
			return err
		}
		if !slices.Contains(names, preparedDir) {
			continue
		}
		if err := removeAll(fs, path.Join(Prepared(dir), replica.SnapshotDir), Prepared(dir)); err != nil {
			return err
		}
	}
	return nil
}

// completeReplacement locks the WAL directory and finishes an interrupted [Replace], before the member starts.
func completeReplacement(fs disk.FS, dir, logDir string) error {
	if interrupted, err := Interrupted(fs, dir); err != nil || !interrupted {
		return err
	}
	lock, err := wal.Lock(fs, logDir)
	if err != nil {
		return err
	}
	return errors.Join(CompleteReplacement(fs, slices.Compact([]string{dir, logDir})...), lock.Close())
}
