package identity

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"slices"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/health/reason"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/internal/peerhttp"
	"github.com/holdfast-db/holdfast/server/offline/datadir"
	"github.com/holdfast-db/holdfast/server/settings"
	"github.com/holdfast-db/holdfast/wal"
)

// Finder finds out a member's identity.
type Finder struct {
	Settings *settings.Settings // Prepare completes them
	Peers    *peerhttp.Client   // asks a running cluster
	Log      *slog.Logger
	Say      func(why string)               // tells probes what this member waits for
	Listen   func() ([]net.Listener, error) // binds the peer URLs
	SaveKeys func()                         // stores Peers.Keys
}

// Prepare checks and completes the settings, and returns those that recovery.Start needs.
func (f Finder) Prepare(fs disk.FS) (recovery.Settings, error) {
	set := f.Settings
	empty, err := recovery.Prepare(fs, set.MemberDir, set.WALDir)
	if err == nil && !empty {
		empty, err = f.dropUnfounded(fs)
	}
	switch {
	case err != nil:
	case empty:
		err = f.prepareNew(fs)
	default:
		f.fromData(fs)
	}
	return recovery.Settings{
		Name: set.Name, Token: set.InitialClusterToken,
		URLs: settings.URLStrings(set.AdvertisePeer), Others: set.OtherPeerURLs, Listed: set.PeerURLs,
		ClientURLs: settings.URLStrings(set.AdvertiseClient),
		Existing:   set.Existing, Force: set.ForceNewCluster, NeverRejoin: set.Rejoin == settings.RejoinNever,
		FailoverID: set.ForceFailoverID, LearnersMax: set.MaxLearners, RejoinPauses: set.Seams.RejoinPauses,
		MayHavePeers: set.InitialAdvertisePeerURLs != settings.DefaultPeerURLs && !set.Seams.NewPorts,
	}, err
}

// dropUnfounded lets a new --initial-cluster take effect until the member has received its first entry.
func (f Finder) dropUnfounded(fs disk.FS) (dropped bool, err error) {
	set := f.Settings
	if err := set.CheckBootstrapExpect(); err != nil && set.InitialCluster != "" && recovery.Unfounded(fs, set.WALDir) {
		return false, err
	}
	if set.InitialCluster == "" || set.Existing || set.CheckFounding(sameLiterally) != nil {
		return false, nil
	}
	dropped, err = recovery.DropUnfounded(fs, set.MemberDir, set.WALDir, set.Cluster)
	if dropped {
		f.Log.Info("the bootstrap settings have changed before the cluster was founded; using the new settings")
	}
	return dropped, err
}

func (f Finder) prepareNew(fs disk.FS) error {
	if err := f.checkOthers(fs); err != nil {
		return err
	}
	if err := f.checkFounding(); err != nil {
		return err
	}
	if err := f.discover(); err != nil {
		return err
	}
	if f.Settings.Existing {
		f.announce("waiting to join the cluster, which needs a quorum of the other members")
	} else {
		f.announce("starting: the member has no data, and checks whether its cluster is running already")
	}
	return nil
}

// announce reports the reason for this member's wait to a service manager.
func (f Finder) announce(text string) { reason.AnnounceWait(f.Settings.StartContext(), text) }

// checkFounding checks the settings of a first start. The member may be listed by name
// and advertise an address, or the other way round.
func (f Finder) checkFounding() error {
	var unresolved error
	err := f.Settings.CheckFounding(func(a, b []string) bool {
		var same bool
		same, unresolved = f.waitForNames(a, b)
		return same
	})
	if err != nil && unresolved != nil {
		return fmt.Errorf("%w: %w", err, unresolved)
	}
	return err
}

// checkOthers refuses to begin a new member while its data may lie in another
// directory: Debian's unit sets ETCD_DATA_DIR for everybody, and a variable wins over
// the file that an operator has written. The container image's directory once did too.
func (f Finder) checkOthers(fs disk.FS) error {
	for _, dir := range f.Settings.OtherDataDirs {
		if dir == f.Settings.DataDir || dir == f.Settings.WALFlag {
			continue
		}
		other, _ := datadir.At(fs, dir, "").Find() // an unfinished move has the WAL in one of both places
		inside, err := wal.Exists(fs, other.WAL)
		if err != nil {
			f.Log.Warn("cannot check the configuration file's data directory, or the default that it replaces, for an existing member", "dir", dir, "reason", err.Error())
			continue
		}
		if inside || datadir.At(fs, dir, "").HasWAL(dir) {
			return fmt.Errorf("the environment and the configuration file name different directories (see holdfast config show --origin), "+
				"and a new member would be created in %s although %s already holds a member: to use the existing member, name its directory "+
				"in the file and unset the variable if it overrides the file; to create a new member, pass --data-dir", f.Settings.DataDir, dir)
		}
		if err := CheckForeign(fs, dir); err != nil {
			return err
		}
	}
	return nil
}

// ErrForeign is returned for a data directory of etcd's.
var ErrForeign = errors.New("the data directory belongs to etcd")

// CheckForeign refuses to begin a new member in etcd's data directory: an operator
// that replaces etcd with Holdfast and keeps the flags would get an empty store.
func CheckForeign(fs disk.FS, dir string) error {
	database := filepath.Join(dir, "member", "snap", "db")
	names, err := fs.List(filepath.Dir(database))
	if errors.Is(err, disk.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	if !slices.Contains(names, filepath.Base(database)) {
		return nil
	}
	return fmt.Errorf("%w: %s is etcd's database; take a snapshot of the running cluster (etcdctl snapshot save FILE), "+
		"then run `holdfast import FILE` to create a new data directory", ErrForeign, database)
}

// fromData takes the identity from the member's data. The --initial flags may
// say something else, because they describe the cluster's first start only.
func (f Finder) fromData(fs disk.FS) {
	id, err := wal.Identify(fs, f.Settings.WALDir)
	if err != nil {
		return // recovery handles the error
	}
	if problem := f.Settings.CheckFounding(sameLiterally); problem != nil {
		f.Log.Warn("the member already has data; ignoring the bootstrap settings", "reason", problem.Error(),
			"member-id", settings.Hex(id.Member), "cluster-id", settings.Hex(id.Cluster))
	} else if !f.Settings.Discovers() && (id.Member != f.Settings.Member || id.Cluster != f.Settings.Cluster) {
		level := slog.LevelWarn
		if id.Member == f.Settings.Member || f.Settings.InitialCluster == "" || f.Settings.InitialClusterState == "existing" {
			level = slog.LevelInfo // the flags don't give the IDs after an import or a join; a new container has a new address
		}
		f.Log.Log(context.Background(), level, "using the IDs in the data directory, which differ from the IDs derived from --initial-cluster and --initial-cluster-token",
			"member-id", settings.Hex(id.Member), "cluster-id", settings.Hex(id.Cluster))
	}
	if id.Cluster != f.Settings.Cluster {
		f.Settings.Initial = raft.Configuration{} // the member joined this cluster; the flags don't describe its start
	}
	f.Settings.Member, f.Settings.Cluster = id.Member, id.Cluster
}
