package replica

import (
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/state"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/wal"
)

// copiesBytesMax bounds the entries in one response to a peer that is repairing its WAL. A single entry
// may exceed it.
const copiesBytesMax = 1 << 20

// copies reads entries for a peer that is repairing its WAL. Corrupt entries are skipped and cause no error.
func (l *Log) copies(ev CopiesEvent) error {
	entries, err := l.wal.Intact(ev.Wanted, copiesBytesMax)
	if err == nil {
		ev.Done(entries)
	}
	return err
}

// onlyEntriesCorrupt reports whether err means that the WAL can't be opened only because entries are corrupt, so
// that copies of them would repair it.
func onlyEntriesCorrupt(err error) bool {
	corrupt := (*wal.CorruptError)(nil)
	return errors.As(err, &corrupt) && corrupt.Mendable()
}

// coveredPlaces describes, for the operator, the corruption that coverDamage has repaired.
func coveredPlaces(err error) (places []wal.Damage) {
	if corrupt := (*wal.CorruptError)(nil); errors.As(err, &corrupt) {
		for _, f := range corrupt.Faults {
			places = append(places, wal.Damage{File: f.File, Offset: f.Offset, What: fmt.Sprintf("entries %d to %d are damaged; a newer snapshot covers them", f.First, f.Last)})
		}
	}
	return places
}

// coverDamage tries to repair the WAL with an intact local snapshot that covers all corrupt entries.
// Such a snapshot can exist because the WAL is kept from the older of two snapshots. coverDamage
// reports whether the WAL can now be opened. It returns an error only if a write or sync fails, because
// a later repair must not retry that operation. After any other failure, the caller reports the
// original corruption.
func coverDamage(cfg *Config, options wal.Options) (covered bool, err error) {
	dir, err := snapshot.OpenDir(snapshot.Options{FS: cfg.FS, Path: path.Join(cfg.Dir, SnapshotDir), Cluster: cfg.Cluster})
	if err != nil {
		return false, nil
	}
	infos, err := dir.List()
	if err != nil || cfg.FS.SyncDir(path.Join(cfg.Dir, SnapshotDir)) != nil { // the file's name must be durable
		return false, nil
	}
	stateOptions := func(c raft.Configuration) state.Options { return state.Options{Members: membership(c).Members} }
	for _, info := range slices.Backward(infos) {
		_, meta, err := loadState(dir, info.Last, cfg.LoadRunner, stateOptions)
		if err != nil {
			continue
		}
		m, err := wal.OpenMend(options)
		if err != nil {
			return false, nil
		}
		if m.Cover(meta) && len(m.Missing()) == 0 {
			err := m.Finish()
			return err == nil, unlessFull(err)
		}
		_ = m.Close() // peers may still have copies of the entries
		return false, nil
	}
	return false, nil
}
