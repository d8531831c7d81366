package recovery

import (
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/internal/fork"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/wal"
)

// A member's WAL, snapshots and start notes must describe one disk at one time. They don't if a volume is missing, if a
// flag names the wrong directory, or if only some files were put back from a copy. A crash never causes a disagreement,
// because each file is written only after the WAL that it describes is durable.

// Disagreement is the error of [CheckFiles]. A member with peers then rejoins, and a sole member doesn't start.
type Disagreement struct {
	// Reason states what disagrees, and how to correct the settings or the files.
	Reason string
	// NoWAL is true if the WAL directory has no WAL.
	NoWAL bool
	// WALDir is the WAL directory of a later start, if that directory is known and is not the one that was read.
	WALDir string

	dirs  string // the member's directories, as arguments of a command
	peers []string
}

func (d *Disagreement) Error() string {
	action := "to continue with this WAL, run `holdfast recover --accept-loss " + d.dirs + "`"
	if d.NoWAL {
		action = "if the WAL is lost, restore a backup, or run `holdfast recover --set-aside " + d.dirs + "` to start without the data"
	}
	return "this member's files disagree: " + d.Reason + ". A member with peers rejoins. Otherwise, " + action
}

// Unwrap classifies the disk as emptied, or as one that has lost durable state.
func (d *Disagreement) Unwrap() error {
	if d.NoWAL {
		return errBootstrapped
	}
	return replica.ErrStateLost
}

// CheckFiles returns a *[Disagreement] if the files in a member's directories don't belong together, and changes nothing.
// It is the verdict of every start, and of every command that reads a stopped member. An unreadable file proves nothing,
// and is left to the reader that needs the file. Package wal checks that the WAL's own files agree.
func CheckFiles(fs disk.FS, dir, logDir string) error {
	if moving, _ := Interrupted(fs, dir); moving {
		return nil
	}
	d := &Disagreement{dirs: dirArguments(dir, logDir)}
	id, err := wal.Identify(fs, logDir)
	d.NoWAL = errors.Is(err, wal.ErrNew)
	if err != nil && !d.NoWAL {
		return nil
	}
	// A note of another disk ID proves nothing against a WAL: an operator or an older release may have replaced all data.
	boot := wal.Boots(fs, logDir)
	starts := slices.DeleteFunc(loadStarts(fs, dir, logDir), func(n startNote) bool {
		return !d.NoWAL && (n.Incarnation != id.Incarnation || n.Boot <= boot)
	})
	for _, later := range starts {
		d.peers = append(d.peers, later.Peers...)
		if later.WALDir != "" && later.WALDir != walPlace(dir, logDir) {
			d.WALDir = later.WALDir
		}
	}
	if d.WALDir == walInData {
		d.WALDir = ownWAL(fs, dir)
	}
	if d.Reason = d.find(fs, dir, logDir, id, len(starts) > 0); d.Reason == "" {
		return nil
	}
	if d.NoWAL && walPlace(dir, logDir) == walInData {
		d.dirs += " --wal-dir " + d.dirs // recover would otherwise suspect a forgotten flag
	}
	return d
}

// find returns the reason for a disagreement, or "". startedLater is true if a start note is ahead of the WAL.
func (d *Disagreement) find(fs disk.FS, dir, logDir string, id wal.Identity, startedLater bool) string {
	correct := "check --wal-dir, and that the right volume is mounted"
	if d.WALDir != "" {
		correct = "the member was last started with its WAL in " + d.WALDir + ", so pass that directory as --wal-dir"
	}
	secondDir, separate := dir, walPlace(dir, logDir) != walInData
	if separate {
		secondDir = ownWAL(fs, dir)
	}
	second, err := wal.Identify(fs, secondDir)
	snapshots, _ := fs.List(path.Join(dir, replica.SnapshotDir)) // the directory may be missing
	switch hasSecond := logDir != secondDir && err == nil; {
	case hasSecond && d.NoWAL:
		return fmt.Sprintf("there is no WAL in --wal-dir %s, but %s has a WAL: move super, *.wal and *.spare to the WAL directory, or omit the flag", logDir, secondDir)
	case hasSecond && second != id && hasHistory(fs, secondDir):
		return fmt.Sprintf("%s and --wal-dir %s hold different WALs, as after a restore without --wal-dir: repeat the restore with --wal-dir, "+
			"or omit the flag, or move super, *.wal and *.spare from the first directory to a new directory, which `holdfast salvage` can read", secondDir, logDir)
	case d.NoWAL && slices.ContainsFunc(snapshots, snapshot.IsName):
		return fmt.Sprintf("there is no WAL in %s, but %s has snapshots: %s; %s", logDir, dir, correct, saveSnapshot(dir))
	case d.NoWAL && startedLater:
		return fmt.Sprintf("there is no WAL in %s, but %s records a start with a WAL: %s", logDir, dir, correct)
	case d.NoWAL:
		return ""
	case startedLater:
		return fmt.Sprintf("%s records a start that the WAL in %s lacks, so that WAL is outdated, or a copy was written over newer files: %s", dir, logDir, correct)
	}
	if problem := fork.CompareVolumes(fs, path.Join(dir, replica.SnapshotDir), logDir, separate); problem != nil {
		return fmt.Sprintf("%v: %s; %s", problem, correct, saveSnapshot(dir))
	}
	return ""
}

// hasHistory is false for the WAL that a restore of release 0.2 has left in the data directory of a member with --wal-dir.
func hasHistory(fs disk.FS, logDir string) bool {
	config, _ := wal.LastKnown(fs, logDir)
	return config.Lineage.ID != 0 || config.Lineage.Origin == raft.Restored
}

func saveSnapshot(dir string) string {
	return "`holdfast salvage " + dirArguments(dir, dir) + " FILE --without-log` saves the newest snapshot's data"
}
