package offline

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/internal/identity"
	"github.com/holdfast-db/holdfast/server/internal/machine"
	"github.com/holdfast-db/holdfast/server/offline/datadir"
	"github.com/holdfast-db/holdfast/server/offline/interchange"
	"github.com/holdfast-db/holdfast/server/settings"
	"github.com/holdfast-db/holdfast/wal"
)

// The commands that install a snapshot file. Only import keeps the revisions, and only restore replaces existing data.
const (
	importCommand          = "import"
	snapshotRestoreCommand = "snapshot restore"
	restoreCommand         = "restore"
)

// installation turns a snapshot file into a member's data:
//
//  1. Write the marker. While the marker exists, the member refuses to start.
//  2. Build the new data in recovery.Prepared. An error undoes both steps.
//  3. Swap the new data in, and set any old data aside.
//  4. Remove the marker.
//
// The same command can be repeated after a crash at any point.
type installation struct {
	command, file string
	options       ImportOptions
	set           *settings.Settings
	fs            disk.FS
	dirs          datadir.Dirs
	place         datadir.Place // receives the data
	revisionFloor int64         // unused by import; see revision.go
	raise         int64         // what read has added to the snapshot's revision
}

func install(command string, cfg settings.Config, file string, o ImportOptions) (r Restored, err error) {
	in, err := newInstallation(command, cfg, file, o)
	if err != nil {
		return r, err
	}
	if err := in.checkFolder(); err != nil {
		return r, err
	}
	undo := in.dirs.Undo()
	if err := errors.Join(in.fs.MkdirAll(in.place.Files), in.fs.MkdirAll(in.place.WAL)); err != nil {
		return r, err
	}
	lock, err := wal.Lock(in.fs, in.place.WAL)
	if errors.Is(err, disk.ErrLocked) {
		return r, fmt.Errorf("%w: %s", ErrRunning, in.place.WAL)
	}
	if err != nil {
		return r, err
	}
	if r, err = in.run(); err != nil {
		undo()
	}
	r.DataDir = in.set.DataDir
	return r, errors.Join(err, lock.Close())
}

func newInstallation(command string, cfg settings.Config, file string, o ImportOptions) (*installation, error) {
	if cfg.InitialCluster == "" && (cfg.Discovery.Wanted() || cfg.DiscoverySRV != "") && !o.AllowFewerMembers {
		return nil, fmt.Errorf("%s does not use discovery, so this member would form a cluster of one: %s", command, listAllMembers)
	}
	cfg.InitialClusterState, cfg.DiscoverySRV, cfg.Discovery = "new", "", settings.DefaultConfig().Discovery
	cfg.BootstrapExpect = 0 // members with data need no founding, and the list may have changed since
	// An installation serves no client, and its job may inherit these settings without the member's client URLs.
	cfg.ClientTLS.ClientCertAuth, cfg.ClientTLS.AllowedCN, cfg.ClientTLS.AllowedHostname = false, "", ""
	set, err := settings.CheckNew(cfg)
	if err != nil {
		return nil, err
	}
	if p := o.Point; p != nil && p.OneMember != nil && len(set.Initial.Members) > 1 {
		return nil, p.OneMember
	}
	in := &installation{command: command, file: file, options: o, set: set, fs: set.Seams.FS}
	if in.fs == nil {
		in.fs = disk.OS{}
	}
	in.dirs = folderOf(in.fs, set).Dirs
	in.place, err = in.dirs.Find()
	return in, err
}

// checkFolder refuses directories in which the member would not start on the new data.
func (in *installation) checkFolder() error {
	state, err := in.dirs.Examine()
	switch {
	case err != nil:
		return err
	case state == datadir.TwoLayouts, state == datadir.Nested:
		return refuseFolder(in.dirs, state)
	case in.command == restoreCommand && (state == datadir.EtcdOnly || state == datadir.EtcdBeside):
		move, _ := moveEtcdFiles(in.dirs)
		return fmt.Errorf("%w: %s holds etcd's database; stop etcd if it runs there, run `%s`, and repeat the restore", identity.ErrForeign, in.dirs.Folder.Files, move)
	case in.set.WALFlag == "":
		return in.checkNoSeparateWAL()
	}
	return nil
}

// checkNoSeparateWAL refuses a data directory whose WAL seems to be elsewhere. The member would
// start from that old WAL, without its snapshots, and ignore the new data.
func (in *installation) checkNoSeparateWAL() error {
	dir := in.dirs.Data
	if command := markedCommand(in.fs, in.place.Files); strings.Contains(command, " --wal-dir=") {
		return fmt.Errorf("the interrupted command in %s had a separate WAL directory: add the member's --wal-dir, as in `%s`", dir, command)
	}
	names, _ := in.fs.List(in.place.Files) // the directory may be missing
	if !slices.Contains(names, replica.SnapshotDir) || slices.Contains(names, installMarkerFile) {
		return nil
	}
	if found, err := holdsMember(in.fs, in.place); found || err != nil {
		return nil // an unreadable WAL is set aside like any other
	}
	inWAL, _ := in.fs.List(in.place.WAL)
	if slices.Contains(inWAL, datadir.LockFile) && !datadir.HasSnapshots(in.fs, in.place.Files) {
		return nil // an emptied directory that held the WAL
	}
	return fmt.Errorf("a member has used %s, but its WAL is not there: add the member's --wal-dir; if the member has no such flag and its WAL is lost, add --wal-dir=%s", dir, shellPath(dir))
}

// identifyOldData records the history of the existing data, and its member's peer URLs unless this member has one of them.
func (in *installation) identifyOldData(r *Restored) {
	id, _ := wal.Identify(in.fs, in.place.WAL) // an unreadable WAL has no known owner
	config, _ := wal.LastKnown(in.fs, in.place.WAL)
	r.OldCluster, r.OldLineage = id.Cluster, config.Lineage.ID
	owner, _ := config.Find(raft.NodeID(id.Member))
	if !in.advertisesAny(strings.Split(owner.Address, ",")) {
		r.OtherOwner = owner.Address
	}
}

func (in *installation) progress(phase string) {
	if w := in.options.Progress; w != nil {
		fmt.Fprintf(w, "%s: %s\n", in.command, phase)
	}
}

// run performs the four steps. The directories are locked.
func (in *installation) run() (r Restored, err error) {
	repeated, err := hasInstallMarker(in.fs, in.place.Files)
	if err != nil {
		return r, err
	}
	if err := recovery.CompleteReplacement(in.fs, in.place.List()...); err != nil {
		return r, err
	}
	if in.command != restoreCommand && !repeated {
		if err := in.checkEmpty(); err != nil {
			return r, err
		}
	}
	if err = writeInstallMarker(in.fs, in.place.Files, in.commandLine()); err == nil {
		r, err = in.prepareWithFloor()
	}
	if err == nil {
		err = in.claimFolder()
	}
	if err != nil {
		err = errors.Join(err, recovery.DropPrepared(in.fs, in.place.List()...)) // the disk may be full
		if !repeated {
			err = errors.Join(err, removeInstallMarker(in.fs, in.place.Files))
		}
		return r, err
	}
	in.identifyOldData(&r)
	old, err := recovery.Replace(in.fs, in.place.List()...)
	if err != nil {
		return r, err
	}
	for _, dir := range old {
		if _, missing := in.fs.List(dir); missing == nil {
			r.OldData = append(r.OldData, dir)
		}
	}
	if in.place != in.dirs.Folder {
		if err := in.dirs.MarkUnused(); err != nil {
			return r, err
		}
	}
	return r, errors.Join(removeScratch(in.dirs.Data), removeScratch(in.place.Files), removeInstallMarker(in.fs, in.place.Files))
}

// claimFolder keeps other programs from serving an empty store beside the new data, and a start from replacing that data.
func (in *installation) claimFolder() error {
	if in.place == in.dirs.Folder {
		return in.dirs.Mark()
	}
	return in.dirs.CancelPending()
}

// checkEmpty accepts data whose member folder was removed, since a start would set that data aside.
func (in *installation) checkEmpty() error {
	if state, err := in.dirs.Examine(); err != nil || state == datadir.Removed {
		return err
	}
	for _, dir := range append(in.place.List(), recovery.DefaultWAL(in.dirs.Folder.Files)) {
		if in.dirs.HasWAL(dir) {
			return fmt.Errorf("%w: %s; choose another directory, or replace the data with holdfast restore", replica.ErrHasData, dir)
		}
	}
	return nil
}

// prepareWithFloor is prepare, with the revision floor that a restore needs.
func (in *installation) prepareWithFloor() (r Restored, err error) {
	if in.command != restoreCommand {
		in.revisionFloor = RevisionFloor(time.Now()) // there is no earlier data
		if r.Imported, err = in.prepare(); err == nil {
			err = in.checkNewerEtcd(&r.Imported)
		}
		return r, err
	}
	if files := disagreement(in.fs, in.place); files != nil && !files.NoWAL && in.dirs.Older.WAL == in.dirs.Data {
		r.LaterStart, r.LastWALDir = files.Reason, files.WALDir
	}
	revision, floor := dataRevision(in.fs, in.place), storedFloor(in.fs, in.place)
	if revision >= floor {
		r.OldRevision = revision
	}
	earlier := max(revision, floor, setAsideRevision(in.fs, in.place))
	if p := in.options.Point; p != nil {
		earlier = max(earlier, p.RevisionMax)
	}
	debug.FreeOSMemory() // the snapshot's content is loaded next
	in.revisionFloor = floorAbove(earlier, time.Now())
	r.Imported, err = in.prepare()
	r.SnapshotRevision = r.Revision - in.raise
	r.RevisionMin = max(r.Revision, in.revisionFloor)
	r.RevisionsMayRepeat = in.revisionFloor < r.Revision && in.options.RaiseRevision == 0
	return r, err
}

// prepare builds the new data beside the old data.
func (in *installation) prepare() (got Imported, err error) {
	if err := recovery.DropPrepared(in.fs, in.place.List()...); err != nil {
		return got, err
	}
	scratch := filepath.Join(in.place.Files, scratchDir) // the member's user can write there
	database := filepath.Join(scratch, "db")
	if err := errors.Join(os.RemoveAll(scratch), os.MkdirAll(scratch, 0o700)); err != nil {
		return got, err
	}
	defer os.RemoveAll(scratch)                             // the next steps may need the space
	backlog := datadir.ReadBacklog(in.file, in.set.WALFlag) // before the copy, in case etcd stops meanwhile
	in.progress("unpacking the file (1/3)")
	checksum, err := in.unpack(database)
	if err != nil {
		return got, err
	}
	warning, err := in.checkBacklog(backlog, checksum)
	if err != nil {
		return got, err
	}
	v2Warning, err := in.checkV2Keys()
	if err != nil {
		return got, err
	}
	former, err := in.checkClusterSize(database)
	if err != nil {
		return got, err
	}
	got, err = in.build(database, in.set.Member, in.set.Cluster, in.set.Initial)
	got.FormerVoters, got.Warning = former, warning
	got.addWarning(v2Warning)
	return got, err
}

// unpack also reports whether the source has a checksum.
func (in *installation) unpack(database string) (checksum bool, err error) {
	if p := in.options.Point; p != nil {
		defer debug.FreeOSMemory() // the replayed state is loaded again from the database
		return true, p.Write(database)
	}
	return interchange.Unwrap(in.file, database, in.options.Unchecked)
}

// build writes a member with the content of a database into recovery.Prepared.
func (in *installation) build(database string, member, cluster uint64, initial raft.Configuration) (got Imported, err error) {
	in.progress("reading the keys (2/3)")
	content, got, err := in.read(database, false)
	if err != nil {
		return got, err
	}
	c := replica.DefaultConfig()
	c.FS, c.Dir, c.LogDir, c.Rand = in.fs, recovery.Prepared(in.place.Files), recovery.Prepared(in.place.WAL), machine.NewRand()
	c.Member, c.Cluster, c.Initial = raft.NodeID(member), settings.ImportedClusterID(cluster, content.Hash()), initial
	if in.command != importCommand {
		c.Initial.Lineage = raft.Lineage{Origin: raft.Restored, RevisionFloor: uint64(in.revisionFloor)}
	}
	in.progress("writing the data directory (3/3)")
	if err := replica.Restore(c, content); err != nil {
		return Imported{}, err
	}
	got.Member, got.Cluster, got.Voters = member, c.Cluster, len(c.Initial.Members)
	return got, nil
}

// read returns the content of a database, and the part of its summary that doesn't depend on the member.
func (in *installation) read(database string, withoutValues bool) (*state.Import, Imported, error) {
	o := interchange.Options{Raise: int64(in.options.RaiseRevision), WithoutValues: withoutValues}
	if o.Raise == 0 && in.command != importCommand {
		revision, err := interchange.LastChange(database)
		if err != nil {
			return nil, Imported{}, in.unreadable(err)
		}
		o.Raise = recoveryRaise(revision)
	}
	in.raise = o.Raise
	content, report, err := interchange.Load(database, o)
	if err != nil {
		return nil, Imported{}, in.unreadable(err)
	}
	auth := content.Auth.Share()
	return content, Imported{
		Revision: content.Store.Revision(), CompactRevision: content.Store.CompactRevision(), Keys: int(content.Store.Keys()),
		Leases: len(content.Leases), Users: auth.Users(), Roles: auth.Roles(), AuthEnabled: auth.Enabled(),
		SourceVersion: report.Version, Bytes: report.Bytes, Adjustments: strings.Join(report.Adjustments, "\n"),
		NoSpaceAlarm: slices.Contains(content.Alarms, state.Alarm{Kind: state.AlarmNoSpace}),
		CorruptAlarm: slices.Contains(content.Alarms, state.Alarm{Kind: state.AlarmCorrupt}),
	}, nil
}

// unreadable adds the file's name to an error of package interchange, and advice if the content is damaged.
func (in *installation) unreadable(err error) error {
	if errors.Is(err, interchange.ErrBadFile) {
		return fmt.Errorf("%s: %w; another member's snapshot or an earlier backup may be intact", in.file, err)
	}
	return fmt.Errorf("%s: %w", in.file, err)
}

const listAllMembers = "list every member in --initial-cluster, or add --allow-fewer-members if the smaller cluster is intended"

// checkClusterSize refuses to shrink the cluster that this member belonged to: the same command on
// each machine would create independent clusters that all accept writes. A copy under another
// name and address is accepted, and so is an import that spells out its --initial-cluster, the
// first step of etcd's procedure that restores one member and adds the others.
func (in *installation) checkClusterSize(database string) (former int, err error) {
	inFile, err := interchange.Voters(database)
	if err != nil {
		return 0, in.unreadable(err)
	}
	onDisk, _ := wal.LastKnown(in.fs, in.place.WAL)
	required := len(slices.DeleteFunc(onDisk.Members, func(m raft.Member) bool { return !m.Voter && !m.Joining }))
	former = max(required, len(inFile))
	source := "the existing data in " + in.set.DataDir
	if len(inFile) > required && slices.ContainsFunc(inFile, in.isThisMember) && (in.command == restoreCommand || in.set.InitialCluster == "") {
		source, required = in.file, former
	}
	if size := len(in.set.Initial.Members); size < required && !in.options.AllowFewerMembers {
		return 0, fmt.Errorf("%s lists %d voting members, but these settings describe a cluster of %d, which would accept writes independently of the others: %s",
			source, required, size, listAllMembers)
	}
	return former, nil
}

func (in *installation) isThisMember(m state.Member) bool {
	return m.Name == in.set.Name || in.advertisesAny(m.PeerURLs)
}

func (in *installation) advertisesAny(peerURLs []string) bool {
	return slices.ContainsFunc(settings.URLStrings(in.set.AdvertisePeer), func(u string) bool {
		return slices.Contains(peerURLs, u)
	})
}
