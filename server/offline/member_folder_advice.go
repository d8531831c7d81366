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
	"github.com/holdfast-db/holdfast/server/settings"
)

// ErrMemberFolder refuses a start if the folder "member" does not belong to the other files in the data directory.
var ErrMemberFolder = errors.New("the member folder does not match the data directory")

var errEtcdBeside = errors.New("both Holdfast and etcd have files in this directory, and their data may differ")

// refuseFolder returns the error for a state that does not involve etcd's files, or nil.
func refuseFolder(d datadir.Dirs, state datadir.State) error {
	folder := shellPath(d.Folder.Files)
	switch state {
	case datadir.TwoLayouts:
		return fmt.Errorf("%w: %s has data, and %s has other data in the layout of release 0.10; compare both with holdfast check; "+
			"to serve the folder's data, run `%s`; to serve the other data, run `rm -f %[6]s && mv %[2]s %[5]s`",
			ErrMemberFolder, folder, shellPath(d.Data), moveCommand(d.Data, d.OlderNames(), d.FreeName(d.Data, "older-")), shellPath(d.FreeName(d.Data, "member-")), shellPath(d.Record()))
	case datadir.Nested:
		return refuseNested(d)
	case datadir.FolderOnly:
		return fmt.Errorf("%w: %s is from release 0.10 or older, which stored the data next to that folder; copy or mount that whole data directory; to start empty, run `rm %s`",
			ErrMemberFolder, folder, shellPath(d.Marker()))
	case datadir.OtherFolder:
		return fmt.Errorf("%w: %s is an older copy or belongs to another member, and restores no data, because release 0.10 and older stored the data next to that folder; "+
			"restore that whole data directory or a snapshot, or see holdfast set-aside list; to serve the current data, run `rm %s`",
			ErrMemberFolder, folder, shellPath(d.Record()))
	}
	return nil
}

// refuseNested returns the error for a folder inside the folder. Its commands never move the outer folder, which may be a mount point.
func refuseNested(d datadir.Dirs) error {
	folder, nested := d.Folder.Files, filepath.Join(d.Folder.Files, "member")
	names, _ := d.FS.List(nested) // Examine has listed the directory
	serve := moveInto(nested, names, folder) + " && rmdir " + shellPath(nested)
	own, _ := d.FS.List(folder)
	own = slices.DeleteFunc(own, func(name string) bool { return name == "member" || name == "lost+found" })
	if len(own) > 0 {
		serve = moveCommand(folder, own, d.FreeName(d.Data, "member-")) + " && " + serve
	}
	return fmt.Errorf("%w: %s has copied or restored data, but the member uses only %s; to start without that data, run `mv %[2]s %[4]s`; to serve that data, run `%s`",
		ErrMemberFolder, shellPath(nested), shellPath(folder), shellPath(d.FreeName(folder, "etcd-")), serve)
}

// moveCommand returns the command that moves files from one directory to a new directory.
func moveCommand(from string, names []string, to string) string {
	return "mkdir " + shellPath(to) + " && " + moveInto(from, names, to)
}

// moveInto returns the command that moves files from one directory to an existing directory.
func moveInto(from string, names []string, to string) string {
	command := "mv"
	for _, name := range names {
		command += " " + shellPath(filepath.Join(from, name))
	}
	return command + " " + shellPath(to)
}

// readSeed returns the member that a moved folder describes, or the error that refuses the start.
func readSeed(d datadir.Dirs) (datadir.Restore, error) {
	restore, err := d.ReadSeed()
	if errors.Is(err, datadir.ErrDamagedSeed) {
		err = fmt.Errorf("%w: %s: %w; repeat the restore, and replace the folder again; to start without the restore, run `%s`",
			ErrMemberFolder, shellPath(d.Folder.Files), err, cancelSeed(d))
	}
	return restore, err
}

// cancelSeed returns the command that keeps the present data in spite of a moved folder.
func cancelSeed(d datadir.Dirs) string {
	return "rm -f " + shellPath(d.Record()) + " && rm " + shellPath(d.Marker())
}

// refuseEtcd names the commands that serve etcd's database, and those that start without it.
func (f memberFolder) refuseEtcd(why error) error {
	without, moved := moveEtcdFiles(f.Dirs)
	if errors.Is(why, datadir.NoDatabase) || errors.Is(why, interchange.ErrBadFile) {
		return fmt.Errorf("%w: %s: %w; restore a snapshot into an empty directory; to start without etcd's files, run `%s`", identity.ErrForeign, f.Folder.Files, why, without)
	}
	if errors.Is(why, datadir.EtcdRuns) {
		return fmt.Errorf("%w: %s: %w; stop etcd, then start Holdfast again, which prints any command that the migration needs", identity.ErrForeign, f.Folder.Files, why)
	}
	beside, purpose := errors.Is(why, errEtcdBeside), "to serve that database"
	if f.hasData() { // the command is a restore
		purpose = "to replace Holdfast's data with etcd's database (Holdfast's data is set aside, revisions jump, and history is compacted)"
	}
	lossy := datadir.ReadBacklog(f.Database(), f.Folder.WAL).Lossy()
	if lossy {
		purpose += " without any acknowledged writes that are only in etcd's WAL"
	}
	serve := fmt.Sprintf("%s, stop all members, the leader last, give each the leader's copy, and run `%s`", purpose, f.migration(without, moved, beside, lossy))
	if beside && f.hasData() {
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

// hasData reports whether either layout has a WAL.
func (f memberFolder) hasData() bool { return f.HasWAL(f.Older.WAL) || f.HasWAL(f.Folder.WAL) }

// migration returns the commands that load etcd's database. move is the command that makes moved the database's path.
func (f memberFolder) migration(move, moved string, beside, lossy bool) string {
	load := installation{command: importCommand, file: f.Database(), set: f.set, options: ImportOptions{Unchecked: true, AllowMissingWrites: lossy}}
	if !beside {
		load.set = f.withEtcdMembers()
	}
	if f.hasData() {
		load.command = restoreCommand
	} else if !beside {
		return load.commandLine()
	}
	load.file, load.options.AllowMissingWrites = moved, lossy || f.SharesFolder() // etcd's WAL then stays behind
	return move + " && " + load.commandLine()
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

// moveEtcdFiles returns the command that moves etcd's database out of the member's way, and the database's new path.
func moveEtcdFiles(d datadir.Dirs) (command, database string) {
	if d.SharesFolder() {
		to := d.FreeName(d.Folder.Files, "etcd-")
		return moveCommand(filepath.Dir(d.Database()), []string{"db"}, to), filepath.Join(to, "db")
	}
	to := d.FreeName(d.Data, "etcd-member-")
	command = "mv " + shellPath(d.Folder.Files) + " " + shellPath(to)
	if _, err := os.Stat(d.Record()); err == nil { // the move alone would be a reset
		command = "rm " + shellPath(d.Record()) + " && " + command
	}
	return command, filepath.Join(to, "snap", "db")
}

// refusalNotice begins each FolderNotice that predicts a refusal.
const refusalNotice = "the next start will be refused"

// FolderNotice returns a sentence if the folder "member" keeps the next start from simply using the
// data: the start would reset the member, import a database, or be refused. Otherwise
// FolderNotice returns "". It changes nothing, and works while the member runs.
func (d DataDirs) FolderNotice() (string, error) {
	f := d.at(disk.ReadOnly{})
	state, err := f.Examine()
	switch {
	case err != nil:
		return "", err
	case state == datadir.Removed:
		return fmt.Sprintf("%s was removed, so the next start resets the member and sets its data aside; to keep the data, run `rm %s`", shellPath(f.Folder.Files), shellPath(f.Record())), nil
	case state == datadir.EtcdOnly:
		_, why := f.ReadRestore()
		if why == nil {
			return fmt.Sprintf("the next start imports %s, which etcdutl restored, and sets any other data aside", shellPath(f.Database())), nil
		}
		return etcdNotice(f, why), nil
	case state == datadir.Seeded:
		if _, err := readSeed(f); err != nil {
			return refusalNotice + ": " + err.Error(), nil
		}
		return fmt.Sprintf("the next start imports %s, and sets any other data aside; to start without that restore, run `%s`",
			shellPath(f.Seed()), cancelSeed(f)), nil
	case state == datadir.EtcdBeside:
		return etcdNotice(f, errEtcdBeside), nil
	}
	if err := refuseFolder(f, state); err != nil {
		return refusalNotice + ": " + err.Error(), nil
	}
	return "", nil
}

func etcdNotice(d datadir.Dirs, why error) string {
	return refusalNotice + fmt.Sprintf(" with a list of commands to choose from: %s holds etcd's files: %v", shellPath(d.Folder.Files), why)
}
