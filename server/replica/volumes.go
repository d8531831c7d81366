package replica

import (
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/wal"
)

// checkVolumes returns an error if the snapshots and the WAL belong to different histories, as when
// only one of two volumes was mounted correctly. Without this check, the member would load a foreign
// snapshot whose term and index happen to match, and would delete any other.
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

// unrelated reports whether c shares neither its lineage nor any member's incarnation with a
// configuration in the WAL. It returns false if the WAL's configurations don't yet record this member's
// own incarnation, because they then prove nothing.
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
