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

// copiesBytesMax bounds the entries of one answer to a member that has lost some. A single
// entry may be larger.
const copiesBytesMax = 1 << 20

// copies reads entries for a member that has lost them. An error would be about its request.
func (l *Log) copies(ev CopiesEvent) error {
	entries, err := l.wal.Intact(ev.Wanted, copiesBytesMax)
	if err == nil {
		ev.Done(entries)
	}
	return err
}

// mendable reports whether the log doesn't open for want of entries alone.
func mendable(err error) bool {
	corrupt := (*wal.CorruptError)(nil)
	return errors.As(err, &corrupt) && corrupt.Mendable()
}

// coveredPlaces tells the operator what coverDamage has got over.
func coveredPlaces(err error) (places []wal.Damage) {
	if corrupt := (*wal.CorruptError)(nil); errors.As(err, &corrupt) {
		for _, f := range corrupt.Faults {
			places = append(places, wal.Damage{File: f.File, Offset: f.Offset, What: fmt.Sprintf("entries %d to %d are damaged; a newer snapshot covers them", f.First, f.Last)})
		}
	}
	return places
}

// coverDamage looks for a sound snapshot on this disk behind all damaged entries: the log
// depends on the older of two. It reports whether the log can be opened then. A failed write or
// sync is an error, since a later repair must not retry it. After any other failure the caller
// reports the damage itself.
func coverDamage(cfg *Config, options wal.Options) (covered bool, err error) {
	dir, err := snapshot.OpenDir(snapshot.Options{FS: cfg.FS, Path: path.Join(cfg.Dir, SnapshotDir), Cluster: cfg.Cluster})
	if err != nil {
		return false, nil
	}
	infos, err := dir.List()
	if err != nil || cfg.FS.SyncDir(path.Join(cfg.Dir, SnapshotDir)) != nil { // the WAL is about to depend on a name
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
		_ = m.Close() // the others may have the entries
		return false, nil
	}
	return false, nil
}
