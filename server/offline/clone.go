package offline

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/internal/machine"
	"github.com/holdfast-db/holdfast/server/offline/datadir"
	"github.com/holdfast-db/holdfast/server/settings"
)

// StartOrClone is recovery.Start, except that --force-new-cluster on a copy of a running cluster's
// member, under a new name and address, first turns the copy into a separate cluster.
func (s Startup) StartOrClone(host recovery.Host, set recovery.Settings, cfg replica.Config) (*recovery.Started, error) {
	started, refusal := recovery.Start(host, set, cfg)
	if !errors.As(refusal, new(recovery.UnlistedCopy)) {
		return started, refusal
	}
	dirs := datadir.Place{Files: cfg.Dir, WAL: cfg.LogDir}
	err := dirs.Locked(cfg.FS, func() error {
		found, err := replica.Salvage(cfg.FS, dirs.Files, dirs.WAL)
		if err != nil {
			return fmt.Errorf("--force-new-cluster: read the copy: %w", err)
		}
		// The running side may have been forced too, and no longer list a member that has moved.
		if slices.ContainsFunc(found.View().Members(), func(m state.Member) bool { return m.Name == set.Name }) {
			return refusal
		}
		return s.Clone(cfg.FS, dirs, found, set)
	})
	if err != nil {
		return nil, err
	}
	return recovery.Start(host, set, cfg)
}

// Clone replaces a copy's data with a cluster of one that has the same keys and revisions, and
// shares no ID or address with the original. After a crash, the directories hold the copy or the
// clone. The caller holds the lock.
func (s Startup) Clone(fs disk.FS, dirs datadir.Place, found *replica.Salvaged, set recovery.Settings) error {
	if err := errors.Join(recovery.ForgetForce(fs, dirs.Files), recovery.DropPrepared(fs, dirs.List()...)); err != nil {
		return err
	}
	c := replica.DefaultConfig()
	c.FS, c.Rand, c.Dir, c.LogDir = fs, machine.NewRand(), recovery.Prepared(dirs.Files), recovery.Prepared(dirs.WAL)
	c.Member, c.Cluster = raft.NodeID(settings.MemberID(set.URLs, set.Token)), c.Rand.Uint64()|1
	c.Initial.Members = []raft.Member{{ID: c.Member, Address: strings.Join(slices.Sorted(slices.Values(set.URLs)), ","), Voter: true}}
	if err := replica.Restore(c, found.Content()); err != nil {
		return errors.Join(fmt.Errorf("--force-new-cluster: write the clone: %w", err), recovery.DropPrepared(fs, dirs.List()...))
	}
	old, err := recovery.Replace(fs, dirs.List()...)
	if err != nil {
		return fmt.Errorf("--force-new-cluster: install the clone: %w", err)
	}
	s.Log.Warn("cloned a running cluster: the original lists neither this name nor this address, so --force-new-cluster made this copy a separate cluster",
		"cluster-id", settings.Hex(c.Cluster), "original-cluster-id", settings.Hex(found.Cluster), "revision", found.Revision, "missing", found.Missing, "old-data", old)
	return nil
}
