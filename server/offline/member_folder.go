package offline

import (
	"errors"
	"fmt"
	"runtime/debug"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/server/offline/datadir"
	"github.com/holdfast-db/holdfast/server/settings"
)

// memberFolder applies the rules of package datadir to a member's settings.
type memberFolder struct {
	datadir.Dirs
	set *settings.Settings
}

func folderOf(fs disk.FS, set *settings.Settings) memberFolder {
	return memberFolder{datadir.At(fs, set.DataDir, set.WALFlag), set}
}

// plan returns the directory's state, which decides the start's next step, or the error that refuses the start.
func (f memberFolder) plan() (state datadir.State, restore datadir.Restore, err error) {
	if state, err = f.Examine(); err != nil {
		return state, restore, fmt.Errorf("data directory: %w", err)
	}
	switch state {
	case datadir.EtcdOnly:
		if restore, err = f.ReadRestore(); errors.As(err, new(datadir.Unimportable)) {
			err = f.refuseEtcd(err)
		}
	case datadir.Seeded:
		restore, err = readSeed(f.Dirs)
	case datadir.EtcdBeside:
		err = f.refuseEtcd(errEtcdBeside)
	case datadir.Movable, datadir.Moving:
		if f.EtcdRuns() { // etcd would write to the folder, and purge the member's files
			err = f.refuseEtcd(datadir.EtcdRuns)
		}
	default:
		err = refuseFolder(f.Dirs, state)
	}
	return state, restore, err
}

// checkMemberFolder refuses a start before the folder is changed.
func (s Startup) checkMemberFolder(f memberFolder) error {
	if interrupted, _ := recovery.Interrupted(s.FS, f.Data); interrupted { // plan reports an unreadable directory
		if err := f.Older.Locked(s.FS, func() error { return nil }); err != nil {
			return fmt.Errorf("complete holdfast recover: %w", err)
		}
	}
	_, _, err := f.plan()
	return err
}

// SettleMemberFolder performs the move, the reset or the import that is due, and marks the folder. If the start then
// fails, the caller calls undo, which removes a new folder that has no data.
func (s Startup) SettleMemberFolder() (undo func(), err error) {
	f := folderOf(s.FS, s.Settings)
	undo = f.Undo()
	state, restore, err := f.plan()
	if err == nil && state != datadir.Ready {
		err = s.moveIntoFolder(f, state, restore)
	}
	if err != nil {
		return nil, err
	}
	if err := f.Mark(); err != nil {
		if _, missing := s.FS.List(f.Folder.Files); missing != nil {
			return nil, fmt.Errorf("cannot create %s; if it is a symbolic link, mount the link's volume: %w", f.Folder.Files, err)
		}
		s.Log.Warn("cannot mark the member folder, so etcd and older releases may not refuse it", "data-dir", f.Data, "reason", err.Error())
	}
	s.warnSecondWAL(f)
	return undo, nil
}

func (s Startup) moveIntoFolder(f memberFolder, state datadir.State, restore datadir.Restore) error {
	var build func() error
	switch state {
	case datadir.EtcdOnly:
		build = func() error { return s.importDatabase(f, snapshotRestoreCommand, f.Database(), restore) }
	case datadir.Seeded: // peers may have the whole directory of the same restore, which has the file's revision
		build = func() error { return s.importDatabase(f, importCommand, f.Seed(), restore) }
	}
	hadOlderData := len(f.OlderNames()) > 0
	moved, err := f.Move(state, build)
	if err != nil {
		return fmt.Errorf("move the data to %s: %w", f.Folder.Files, err)
	}
	if hadOlderData {
		_ = removeScratch(f.Data) // only copies; a copy that stays takes space
		s.Log.Info("moved the data into the member folder; removing that folder now deletes the data", "dir", f.Folder.Files)
	}
	if moved.Etcd != "" {
		s.Log.Info("kept etcd's files, which this member doesn't use; to return to etcd, give etcd these directories", "data-dir", moved.Etcd, "wal-dir", moved.EtcdWAL)
	}
	if moved.Renamed != "" {
		s.Log.Info("renamed etcd's folder, which this member doesn't use; to return to etcd, make that folder the folder member of etcd's data directory", "dir", moved.Renamed)
	}
	if len(moved.OldData) > 0 {
		s.Log.Warn("the member folder was removed or replaced, so this member was reset; the old data stays until `holdfast set-aside delete` removes it", "old-data", moved.OldData)
	}
	return nil
}

// importDatabase builds new data from a database that a snapshot restore has left in the folder.
func (s Startup) importDatabase(f memberFolder, command, database string, restore datadir.Restore) error {
	defer debug.FreeOSMemory() // the member is about to load the same data again
	s.Log.Info("importing the restored database", "file", database)
	in := installation{command: command, file: database, set: f.set, fs: f.FS, place: f.Folder, options: ImportOptions{RaiseRevision: restore.Raise}}
	in.revisionFloor = RevisionFloor(time.Now())
	got, err := in.build(database, restore.Member, restore.Cluster, restore.Initial)
	if err != nil {
		return fmt.Errorf("import the restored database: %w", err)
	}
	s.Log.Info("imported the restored database",
		"keys", got.Keys, "revision", got.Revision, "member-id", settings.Hex(got.Member), "cluster-id", settings.Hex(got.Cluster), "voters", got.Voters)
	for adjustment := range strings.Lines(got.Adjustments) {
		s.Log.Warn("the import adjusted a row of etcd's database", "adjustment", strings.TrimSpace(adjustment))
	}
	if listed := len(s.Settings.Initial.Members); got.Voters < listed {
		s.Log.Warn("the snapshot was restored for a smaller cluster than --initial-cluster lists; "+
			"unless that is intended, repeat the restore with --initial-cluster on every member", "restored-voters", got.Voters, "listed", listed)
	}
	return nil
}
