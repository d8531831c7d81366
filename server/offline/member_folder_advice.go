package offline

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/server/internal/identity"
	"github.com/holdfast-db/holdfast/server/offline/datadir"
	"github.com/holdfast-db/holdfast/server/offline/interchange"
	"github.com/holdfast-db/holdfast/server/offline/setaside"
	"github.com/holdfast-db/holdfast/server/settings"
)

// ErrMemberFolder refuses a start if the folder "member" does not belong to the data beside it.
var ErrMemberFolder = errors.New("the member folder does not match the data directory")

var errEtcdBeside = errors.New("both Holdfast and etcd have files in this directory, and their data may differ")

// refuseFolder returns the error for a state that does not involve etcd's files, or nil.
func refuseFolder(d datadir.Dirs, state datadir.State) error {
	folder, keep := shellPath(d.Folder()), "rm "+shellPath(d.Record())
	switch state {
	case datadir.RemovedEarlier:
		reset := "holdfast recover --set-aside " + dirArguments(d.Data, d.WAL)
		if !d.WALInFolder() { // otherwise the folder holds the WAL that was set aside
			reset += " && rm -r " + folder
		}
		return fmt.Errorf("%w: %s was removed, but the data may have been used or replaced since, for example by an earlier release; "+
			"to keep the data, run `%s`; to reset the member, run `%s`",
			ErrMemberFolder, folder, keep, reset)
	case datadir.FolderOnly:
		return fmt.Errorf("%w: %s exists without the data, which Holdfast stores next to that folder; copy or mount the whole data directory; to start empty, run `rm -r %s`",
			ErrMemberFolder, folder, folder)
	case datadir.VolumeOnly:
		return fmt.Errorf("%w: %s is a mount point or symbolic link, but Holdfast stores the data next to that folder, outside that volume; "+
			"to store the data on the volume, pass --data-dir=%s; if the volume holds etcd's data, first run `holdfast import` with that flag",
			ErrMemberFolder, folder, shellPath(filepath.Join(d.Folder(), "holdfast")))
	case datadir.OtherFolder:
		return fmt.Errorf("%w: %s is an older copy or belongs to another member, and restores no data, because Holdfast stores the data next to that folder; "+
			"%srestore the whole data directory or a snapshot; to serve the current data, run `%s`",
			ErrMemberFolder, folder, earlierReset(d), keep)
	}
	return nil
}

// readSeed returns the member that a moved folder describes, or the error that refuses the start.
func readSeed(d datadir.Dirs) (datadir.Restore, error) {
	restore, err := d.ReadSeed()
	if errors.Is(err, datadir.ErrDamagedSeed) {
		err = fmt.Errorf("%w: %s: %w; repeat the restore, and replace the folder again; to start without the restore, run `%s`",
			ErrMemberFolder, shellPath(d.Folder()), err, cancelSeed(d))
	}
	return restore, err
}

// cancelSeed returns the command that keeps the present data in spite of a moved folder.
func cancelSeed(d datadir.Dirs) string {
	return "rm -f " + shellPath(d.Record()) + " && rm " + shellPath(d.Marker())
}

// dirArguments names a member's directories on the command line of holdfast recover.
func dirArguments(dataDir, walDir string) string {
	if walDir == dataDir {
		return shellPath(dataDir)
	}
	return shellPath(dataDir) + " --wal-dir=" + shellPath(walDir)
}

// earlierReset returns a clause that names where a reset may have put the data, or "".
func earlierReset(d datadir.Dirs) string {
	copies, _ := setaside.List(d.Data, d.WAL) // the refusal is complete without the clause
	var places []string
	for _, c := range copies {
		if filepath.Dir(c.Name) == "before-recovery" {
			places = append(places, shellPath(filepath.Join(d.Data, c.Name)))
		}
	}
	if len(places) == 0 {
		return ""
	}
	return "if the member was started while the folder was missing, that start reset the member, and the earlier data is in " +
		strings.Join(places, " or ") + " unless you deleted it (to restore it, see \"Undo a recovery\" in docs/recovery.md); otherwise "
}

// refuseEtcd names the commands that serve etcd's database, and those that start without it.
func (f memberFolder) refuseEtcd(why error) error {
	moved := freeEtcdFolder(f.Data)
	move := moveFolder(f.Dirs, moved)
	without := move
	if _, err := os.Stat(f.Record()); err == nil && errors.Is(why, errEtcdBeside) { // the move alone would be a reset
		without = "rm " + shellPath(f.Record()) + " && " + move
	}
	if errors.Is(why, datadir.NoDatabase) || errors.Is(why, interchange.ErrBadFile) {
		return fmt.Errorf("%w: %s: %w; restore a snapshot into an empty directory; to start without etcd's files, run `%s`", identity.ErrForeign, f.Folder(), why, without)
	}
	if errors.Is(why, datadir.EtcdRuns) {
		return fmt.Errorf("%w: %s: %w; stop etcd, then start Holdfast again to get the command that migrates the data", identity.ErrForeign, f.Folder(), why)
	}
	beside, purpose := errors.Is(why, errEtcdBeside), "to serve that database"
	if f.HasWAL() { // the command is a restore
		purpose = "to replace Holdfast's data with etcd's database (Holdfast's data is set aside, revisions jump, and history is compacted)"
	}
	lossy := datadir.ReadBacklog(f.Database(), f.WAL).Lossy()
	if lossy {
		purpose += " without any acknowledged writes that are only in etcd's WAL"
	}
	serve := fmt.Sprintf("%s, stop all members, the leader last, give each the leader's copy, and run `%s`", purpose, f.migration(moved, beside, lossy))
	if beside && f.HasWAL() {
		return fmt.Errorf("%w: %s: %w; to keep Holdfast's data, run `%s`; %s", identity.ErrForeign, f.Database(), why, without, serve)
	}
	return fmt.Errorf("%w: %s: %w; %s; to start without that database, run `%s`", identity.ErrForeign, f.Database(), why, serve, without)
}

// newerEtcd returns "" unless the folder has, or may get, writes after the revision of an imported file.
func (f memberFolder) newerEtcd(revision int64) string {
	if _, err := os.Stat(f.Database()); err != nil {
		return ""
	}
	if _, why := f.ReadRestore(); errors.Is(why, datadir.EtcdRuns) {
		return fmt.Sprintf("etcd is running in %s, and Holdfast won't get its later writes", shellPath(f.Data))
	}
	if last, _ := interchange.LastChange(f.Database()); last > revision { // an unreadable database proves nothing
		return fmt.Sprintf("%s has revision %d, but the imported file ends at %d", shellPath(f.Database()), last, revision)
	}
	return ""
}

// migration returns the commands that load etcd's database and move its folder.
func (f memberFolder) migration(moved string, beside, lossy bool) string {
	load := installation{command: importCommand, file: f.Database(), set: f.set, options: ImportOptions{Unchecked: true, AllowMissingWrites: lossy}}
	if !beside {
		load.set = f.withEtcdMembers()
	}
	if f.HasWAL() {
		load.command = restoreCommand
	} else if !beside { // the folder stays until the import has succeeded, so no restart finds an empty directory
		return load.commandLine() + " && " + moveBesideWAL(f.Dirs, moved)
	}
	load.file = filepath.Join(moved, "snap", "db")
	return moveFolder(f.Dirs, moved) + " && " + load.commandLine()
}

// withEtcdMembers returns the settings with the cluster that etcd's database lists. etcd ignores
// --initial-cluster after its first start, so the flag is often outdated or missing.
func (f memberFolder) withEtcdMembers() *settings.Settings {
	voters, _ := interchange.Voters(f.Database()) // the command reports an unreadable database
	own := slices.IndexFunc(voters, func(m state.Member) bool { return m.Name == f.set.Name })
	if len(voters) < 2 || own < 0 || slices.ContainsFunc(voters, func(m state.Member) bool { return m.Name == "" }) {
		return f.set
	}
	var listed []string
	for _, m := range voters {
		for _, u := range m.PeerURLs {
			listed = append(listed, m.Name+"="+u)
		}
	}
	slices.Sort(listed)
	set := *f.set
	set.InitialCluster, set.InitialAdvertisePeerURLs = strings.Join(listed, ","), strings.Join(voters[own].PeerURLs, ",")
	return &set
}

// moveFolder returns the command that moves etcd's files away, so that etcd's database becomes snap/db in the directory to.
func moveFolder(d datadir.Dirs, to string) string {
	if d.HasWAL() {
		return moveBesideWAL(d, to)
	}
	return "mv " + shellPath(d.Folder()) + " " + shellPath(to)
}

// moveBesideWAL is moveFolder for a member that has a WAL when the command runs. That WAL must stay.
func moveBesideWAL(d datadir.Dirs, to string) string {
	if d.WALInFolder() {
		return "mkdir " + shellPath(to) + " && mv " + shellPath(filepath.Dir(d.Database())) + " " + shellPath(filepath.Join(to, "snap"))
	}
	return "mv " + shellPath(d.Folder()) + " " + shellPath(to)
}

// freeEtcdFolder returns an unused name for etcd's folder: mv would nest it in an existing directory.
func freeEtcdFolder(dir string) string {
	for n := 1; ; n++ {
		name := filepath.Join(dir, fmt.Sprintf("etcd-member-%d", n))
		if _, err := os.Lstat(name); err != nil {
			return name
		}
	}
}

func (d DataDirs) folder(fs disk.FS) datadir.Dirs {
	return datadir.Dirs{FS: fs, Data: d.Data, WAL: d.log()}
}

// FolderNotice returns a sentence if the folder "member" keeps the next start from simply using the
// directories: the start would reset the member, import etcd's database, or be refused. Otherwise
// FolderNotice returns "". It changes nothing, and works while the member runs.
func (d DataDirs) FolderNotice() (string, error) {
	f := d.folder(disk.ReadOnly{})
	state, err := f.Examine()
	switch {
	case err != nil:
		return "", err
	case state == datadir.Removed:
		return fmt.Sprintf("%s was removed, so the next start resets the member and sets its data aside; to keep the data, run `rm %s`", shellPath(f.Folder()), shellPath(f.Record())), nil
	case state == datadir.EtcdOnly:
		_, why := f.ReadRestore()
		if why == nil {
			return fmt.Sprintf("the next start imports %s, which etcdutl restored, and sets any other data aside", shellPath(f.Database())), nil
		}
		return etcdNotice(f, why), nil
	case state == datadir.MovedIn:
		if _, err := readSeed(f); err != nil {
			return "the next start will be refused: " + err.Error(), nil
		}
		return fmt.Sprintf("the next start imports %s, and sets any other data aside; to start without that restore, run `%s`",
			shellPath(f.Seed()), cancelSeed(f)), nil
	case state == datadir.EtcdBeside:
		return etcdNotice(f, errEtcdBeside), nil
	}
	if err := refuseFolder(f, state); err != nil {
		return "the next start will be refused: " + err.Error(), nil
	}
	return "", nil
}

func etcdNotice(d datadir.Dirs, why error) string {
	return fmt.Sprintf("the next start will be refused with a list of commands to choose from: %s holds etcd's files: %v", shellPath(d.Folder()), why)
}
