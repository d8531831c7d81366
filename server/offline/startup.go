package offline

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/server/settings"
	"github.com/holdfast-db/holdfast/wal"
)

// Startup prepares the directories of a member that is about to start. The server calls CheckDataDir before it binds any
// address, and then SettleMemberFolder and StartOrClone.
type Startup struct {
	FS       disk.FS
	Settings *settings.Settings
	Log      *slog.Logger
}

// ErrImportIncomplete refuses a start while an import or a restore has not finished.
var ErrImportIncomplete = errors.New("an import or restore was interrupted or is still running")

// CheckDataDir completes the settings' directories, and refuses a start that would not serve the data that the operator put in place.
func (s Startup) CheckDataDir() error {
	f := folderOf(s.FS, s.Settings)
	s.Settings.MemberDir, s.Settings.WALDir = f.Folder.Files, f.Folder.WAL
	place, _ := f.Find() // the start completes a move
	for _, dir := range []string{f.Data, f.Folder.Files} {
		if err := s.checkInstalled(dir, f.HasWAL(place.WAL)); err != nil {
			return err
		}
	}
	return s.checkMemberFolder(f)
}

// warnSecondWAL reports an unused WAL in the folder, such as the original of a WAL that was copied to --wal-dir.
// recovery.CheckFiles decides whether the member may start.
func (s Startup) warnSecondWAL(f memberFolder) {
	for _, dir := range []string{f.Folder.Files, recovery.DefaultWAL(f.Folder.Files)} {
		if _, err := wal.Identify(s.FS, dir); err != nil || dir == f.Folder.WAL || s.filesDisagree() {
			continue
		}
		s.Log.Warn("the data directory holds a second WAL, which is not used; if the member has ever run on that WAL instead, stop the member, and run the command, which saves that WAL's data. "+
			"Then move super, *.wal and *.spare from that WAL's directory to a new directory, and keep those files",
			"dir", dir, "wal-dir", f.Folder.WAL, "command", "holdfast salvage --accept-loss "+dirArguments(f.Data, dir)+" FILE")
	}
}

// dirArguments names a member's directories on the command line of holdfast recover.
func dirArguments(dataDir, walDir string) string {
	if walDir == "" {
		return shellPath(dataDir)
	}
	return shellPath(dataDir) + " --wal-dir=" + shellPath(walDir)
}

func (s Startup) filesDisagree() bool {
	return recovery.CheckFiles(s.FS, s.Settings.MemberDir, s.Settings.WALDir) != nil
}

// ExplainMixedCopy names the ordinary causes of an incomplete WAL. The start is refused all the same,
// because the files look exactly like those of a disk that has lost acknowledged writes.
func (s Startup) ExplainMixedCopy(err error) error {
	if !errors.Is(err, wal.ErrCorrupt) {
		return err
	}
	return fmt.Errorf("%w. A directory also fails this way if it was copied while the member ran, or if a copy was written over newer files: "+
		"in those cases run `holdfast recover --accept-loss %s`, or put a copy of the stopped member into an empty directory",
		err, dirArguments(s.Settings.DataDir, s.Settings.WALFlag))
}

func (s Startup) checkInstalled(dir string, hasWAL bool) error {
	names, _ := s.FS.List(dir) // the folder may be missing; checkMemberFolder reports other errors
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
