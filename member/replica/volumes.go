package replica

import (
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/wal"
)

// checkVolumes returns an error if the snapshots and the WAL are in separate directories and belong to different
// cluster histories, as when the wrong volume is mounted for one of them. Without this check, the member would load a
// foreign snapshot whose term and index happen to match the WAL, and would delete any other foreign snapshot.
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
			continue // restoreNewest skips or reports a corrupt snapshot later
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

// unrelated reports whether c, the configuration in a snapshot, belongs to a different cluster history than the WAL.
// The two are related if some configuration in the WAL shares c's history ID (lineage) or a member's disk ID
// (incarnation). They are also assumed to be related if evidence is lacking: c records no disk ID, or the WAL's
// configurations don't yet record this member's.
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
