package offline

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"strings"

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
	return memberFolder{datadir.Dirs{FS: fs, Data: set.DataDir, WAL: set.WALDir}, set}
}

// plan returns what a start must do, or the error that refuses the start.
func (f memberFolder) plan() (state datadir.State, restore datadir.Restore, err error) {
	if state, err = f.Examine(); err != nil {
		return state, restore, err
	}
	switch state {
	case datadir.EtcdOnly:
		if restore, err = f.ReadRestore(); errors.As(err, new(datadir.Unimportable)) {
			err = f.refuseEtcd(err)
		}
	case datadir.MovedIn:
		restore, err = readSeed(f.Dirs)
	case datadir.EtcdBeside:
		err = f.refuseEtcd(errEtcdBeside)
	default:
		err = refuseFolder(f.Dirs, state)
	}
	return state, restore, err
}

// checkMemberFolder refuses a start before anything is written.
func (s Startup) checkMemberFolder() error {
	f := folderOf(s.FS, s.Settings)
	if moving, _ := recovery.Interrupted(s.FS, f.Data); moving { // the caller has listed the directory
		if err := f.Locked(func() error { return nil }); err != nil {
			return fmt.Errorf("complete holdfast recover: %w", err)
		}
	}
	state, _, err := f.plan()
	if state == datadir.ImportedInPlace {
		s.Log.Warn("etcd's member folder predates this member's data and is not used; move etcd's files away", "command", moveFolder(f.Dirs, freeEtcdFolder(f.Data)))
	}
	if err == nil && f.FolderElsewhere() {
		s.Log.Warn("the member folder is a mount point or symbolic link, but Holdfast stores the data next to that folder; make sure that the whole data directory is on a persistent volume", "data-dir", f.Data)
	}
	return err
}

// SettleMemberFolder performs the reset or the import that is due, and marks the folder for the
// start that follows.
func (s Startup) SettleMemberFolder() error {
	f := folderOf(s.FS, s.Settings)
	changes := f.ChangeDue()
	if !changes && !f.HasWAL() {
		return nil
	}
	return f.Locked(func() error {
		if changes {
			if err := s.resetOrImport(f); err != nil {
				return err
			}
		}
		if f.HasWAL() && !s.filesDisagree() { // the mark would overwrite evidence
			s.warnUnmarked(cmp.Or(f.Mark(1), f.markEarlierImport()))
		}
		return nil
	})
}

// markEarlierImport completes an import into etcd's data directory that a released version made.
func (f memberFolder) markEarlierImport() error {
	if _, err := os.Stat(f.Marker()); err == nil || f.MarkedUnused() {
		return nil
	}
	if state, err := f.Examine(); state != datadir.ImportedInPlace {
		return err
	}
	return f.MarkUnused()
}

func (s Startup) resetOrImport(f memberFolder) error {
	state, restore, err := f.plan() // another process may have acted before this one had the lock
	var old []string
	switch {
	case err != nil:
	case state == datadir.EtcdOnly:
		old, err = s.importRestore(f, restore)
	case state == datadir.MovedIn:
		old, err = s.importSeed(f, restore)
	case state == datadir.Removed:
		if old, err = f.Reset(); err != nil {
			err = fmt.Errorf("%s was removed, but the member's data cannot be set aside: %w", f.Folder(), err)
		}
	}
	if len(old) > 0 && err == nil {
		s.Log.Warn("the member folder was removed, so this member was reset; the old data stays until `holdfast set-aside delete` removes it", "old-data", old)
	}
	return err
}

// importDatabase replaces the member's data with a database in the folder, and returns where any old data is.
func (f memberFolder) importDatabase(database string, restore datadir.Restore) (got Imported, old []string, err error) {
	defer debug.FreeOSMemory() // the member is about to load the same data again
	in := installation{command: importCommand, file: database, set: f.set, fs: f.FS, options: ImportOptions{RaiseRevision: restore.Raise}}
	old, err = f.Import(func() (err error) {
		got, err = in.build(database, restore.Member, restore.Cluster, restore.Initial)
		return err
	})
	return got, old, err
}

// importSeed logs no adjustments, because the restore has printed them.
func (s Startup) importSeed(f memberFolder, restore datadir.Restore) (old []string, err error) {
	s.Log.Info("importing the member folder of holdfast snapshot restore", "file", f.Seed())
	got, old, err := f.importDatabase(f.Seed(), restore)
	if err != nil {
		return nil, fmt.Errorf("import the restored member folder: %w", err)
	}
	s.Log.Info("imported the member folder; removing that folder resets this member", "keys", got.Keys, "revision", got.Revision,
		"member-id", settings.Hex(got.Member), "cluster-id", settings.Hex(got.Cluster), "voters", got.Voters)
	s.warnSmallerCluster("holdfast", got)
	return old, nil
}

func (s Startup) importRestore(f memberFolder, restore datadir.Restore) (old []string, err error) {
	s.Log.Info("importing the database restored by etcdutl", "file", f.Database())
	got, old, err := f.importDatabase(f.Database(), restore)
	if err != nil {
		return nil, fmt.Errorf("import etcd's database: %w", err)
	}
	s.Log.Info("imported etcd's database; member/snap is no longer used, but removing the member folder resets this member",
		"keys", got.Keys, "revision", got.Revision, "member-id", settings.Hex(got.Member), "cluster-id", settings.Hex(got.Cluster), "voters", got.Voters)
	for adjustment := range strings.Lines(got.Adjustments) {
		s.Log.Warn("the import adjusted a row of etcd's database", "adjustment", strings.TrimSpace(adjustment))
	}
	s.warnSmallerCluster("etcdutl", got)
	return old, nil
}

func (s Startup) warnSmallerCluster(program string, got Imported) {
	if listed := len(s.Settings.Initial.Members); got.Voters < listed {
		s.Log.Warn(program+" restored a smaller cluster than --initial-cluster lists; "+
			"unless that is intended, repeat the restore with --initial-cluster on every member", "restored-voters", got.Voters, "listed", listed)
	}
}

// MarkAfterStart covers a WAL that the start has created, or has not opened exactly once. An open
// member holds the lock.
func (s Startup) MarkAfterStart(open bool) {
	f := folderOf(s.FS, s.Settings)
	switch {
	case !f.Outdated(), !open && s.filesDisagree():
	case open:
		s.warnUnmarked(f.Mark(0))
	default:
		_ = f.Locked(func() error { return f.Mark(0) }) // the start's own error matters
	}
}

// warnUnmarked lets the member start, as on a full disk: outdated marks never cause a reset.
func (s Startup) warnUnmarked(err error) {
	if err != nil {
		s.Log.Warn("cannot create the member folder; removing it may not reset this member", "data-dir", s.Settings.DataDir, "reason", err.Error())
	}
}
