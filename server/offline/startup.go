package offline

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/settings"
	"github.com/holdfast-db/holdfast/wal"
)

// Startup prepares the directories of a member that is about to start. The server calls CheckDataDir before it binds any
// address, and then SettleMemberFolder, StartOrClone and MarkAfterStart.
type Startup struct {
	FS       disk.FS
	Settings *settings.Settings
	Log      *slog.Logger
}

// ErrImportIncomplete refuses a start while an import or a restore has not finished.
var ErrImportIncomplete = errors.New("an import or restore was interrupted or is still running")

// CheckDataDir refuses a start that would not serve the data that the operator put in place.
func (s Startup) CheckDataDir() error {
	if err := s.checkInstalled(folderOf(s.FS, s.Settings).HasWAL()); err != nil {
		return err
	}
	if err := s.checkSecondWAL(); err != nil {
		return err
	}
	return s.checkMemberFolder()
}

// checkSecondWAL looks for a WAL in the data directory of a member with a separate WAL directory.
// Two cases only cause a warning, because members have been run that way: the original of a WAL
// that was copied to the WAL directory, and a WAL without a lineage.
func (s Startup) checkSecondWAL() error {
	dir, walDir := s.Settings.DataDir, s.Settings.WALDir
	dirInfo, _ := os.Stat(dir) // SameFile is false after an error
	walInfo, _ := os.Stat(walDir)
	if dir == walDir || os.SameFile(dirInfo, walInfo) {
		return nil
	}
	used, usedErr := wal.Identify(s.FS, walDir)
	second, secondErr := wal.Identify(s.FS, dir)
	if moving, _ := recovery.Interrupted(s.FS, dir); moving || usedErr != nil || secondErr != nil {
		return nil // recovery handles a missing or unreadable WAL, and completes a move
	}
	if config, _ := wal.LastKnown(s.FS, dir); second == used || config.Lineage.ID == 0 && config.Lineage.Origin != raft.Restored {
		s.Log.Warn("the data directory holds a second WAL, which is not used; if a restore lacked --wal-dir, repeat the restore with that flag. "+
			"If the member has run without --wal-dir since the WAL was copied, only the second WAL has those writes: stop the member now, and run the command, which saves them. "+
			"Then move super, *.wal and *.spare from the data directory to a new directory, and keep those files",
			"data-dir", dir, "wal-dir", walDir, "command", "holdfast salvage "+shellPath(dir)+" FILE")
		return nil
	}
	return fmt.Errorf("--data-dir %s and --wal-dir %s hold different WALs, for example after a restore or a start without --wal-dir: "+
		"repeat the restore with --wal-dir, or compare `holdfast check %s` with and without --wal-dir; to use the WAL directory, "+
		"save the other WAL's data with `holdfast salvage %[3]s FILE`, and move super, *.wal and *.spare from the data directory to a new directory; to use the other WAL, omit --wal-dir", dir, walDir, shellPath(dir))
}

// ExplainMixedCopy names the ordinary causes of an incomplete WAL. The start is refused all the same,
// because the files look exactly like those of a disk that has lost acknowledged writes.
func (s Startup) ExplainMixedCopy(err error) error {
	if !errors.Is(err, wal.ErrCorrupt) {
		return err
	}
	return fmt.Errorf("%w. A directory also fails this way if it was copied while the member ran, or if a copy was written over newer files: "+
		"in those cases run `holdfast recover --accept-loss %s`, or put a copy of the stopped member into an empty directory",
		err, dirArguments(s.Settings.DataDir, s.Settings.WALDir))
}

func (s Startup) checkInstalled(hasWAL bool) error {
	dir := s.Settings.DataDir
	names, err := s.FS.List(dir)
	if err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	var leftovers []string
	for _, name := range names {
		if name == installMarkerFile || scratchName().MatchString(name) {
			leftovers = append(leftovers, shellPath(filepath.Join(dir, name)))
		}
	}
	if len(leftovers) == 0 || hasWAL && !slices.Contains(names, installMarkerFile) {
		return nil
	}
	action := "repeat the holdfast import or holdfast restore command"
	if command := markedCommand(s.FS, dir); command != "" {
		action = "run `" + command + "`"
	}
	return fmt.Errorf("%w in %s: to finish, %s; to start with whatever the directory holds instead, run `rm -r %s`",
		ErrImportIncomplete, dir, action, strings.Join(leftovers, " "))
}
