package replica

import (
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/wal"
)

// checkVolumes refuses a data directory whose snapshots are of another history than the WAL,
// as after only one of two volumes was mounted. The member would load such a snapshot if its
// term and index happen to match, and would delete it otherwise.
func checkVolumes(cfg *Config, rec *wal.Recovered) error {
	if cfg.logDir() == cfg.Dir {
		return nil
	}
	dir, infos, err := openSnapshots(cfg.FS, cfg.Dir, 0)
	if err != nil {
		return err
	}
	for _, info := range infos {
		file, err := dir.Open(info.Last)
		if err != nil {
			continue // restoreNewest handles damage
		}
		foreign := file.Cluster() != rec.Cluster || unrelated(file.Meta().Config.Config, rec)
		if err := file.Close(); err != nil {
			return err
		}
		if foreign {
			return fmt.Errorf("%w: snapshot %s in --data-dir %s and the WAL in --wal-dir %s belong to different histories; mount the two volumes that belong together",
				ErrIdentity, snapshot.FileName(info.Last), cfg.Dir, cfg.logDir())
		}
	}
	return nil
}

// unrelated reports whether c shares neither its lineage nor a disk with any configuration in
// the WAL. A WAL that hasn't reached its own binding yet proves nothing.
func unrelated(c raft.Configuration, rec *wal.Recovered) bool {
	bound := false
	for _, known := range append(slices.Clip(rec.Configs), rec.Snapshot.Config) {
		for _, m := range known.Config.Members {
			other, _ := c.Find(m.ID)
			if m.Incarnation != 0 && m.Incarnation == other.Incarnation || c.Lineage.ID != 0 && c.Lineage.ID == known.Config.Lineage.ID {
				return false
			}
			bound = bound || m.Incarnation == rec.Incarnation
		}
	}
	return bound && slices.ContainsFunc(c.Members, func(m raft.Member) bool { return m.Incarnation != 0 })
}
