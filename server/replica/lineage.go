package replica

import (
	"slices"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/state"
	"github.com/holdfast-db/holdfast/wal"
)

// readStamps returns the stamps ([raft.Stamp]) of a snapshot and of the entries after it.
func readStamps(log *wal.Log, rec *wal.Recovered, meta raft.SnapshotMeta) (raft.Stamps, error) {
	stamps := meta.Stamps
	for _, i := range StampIndexes(rec, meta) {
		entries, err := log.Read(i, i, 1)
		if err != nil {
			return nil, err
		}
		stamps = stamps.With(&entries[0])
	}
	return stamps, nil
}

// StampIndexes returns the sorted indexes of the entries after a snapshot that may hold a [raft.Stamp]
// (the random ID of a term): the first entry of each term, and entries that start a lineage.
func StampIndexes(rec *wal.Recovered, meta raft.SnapshotMeta) (list []raft.Index) {
	for _, c := range rec.Configs {
		if c.Config.Lineage.Index == c.At.Index {
			list = append(list, c.At.Index)
		}
	}
	if len(list) == 0 && len(meta.Stamps) == 0 {
		return nil // no lineage
	}
	for _, first := range rec.Terms {
		list = append(list, first.Index)
	}
	slices.Sort(list)
	return slices.DeleteFunc(slices.Compact(list), func(i raft.Index) bool { return i <= meta.Last.Index })
}

// commandsOf returns the batch of commands in an entry. A no-op entry has none; only Raft uses its data.
func commandsOf(e *raft.Entry) []byte {
	if e.Type == raft.EntryNoop {
		return nil
	}
	return e.Data
}

// membershipAt is like membership, for the configuration entry at index. If that entry starts a
// lineage, the result also carries the lineage's minimum revision.
func membershipAt(index raft.Index, config raft.Configuration) state.Membership {
	m := membership(config)
	if config.Lineage.Index == index {
		m.RevisionFloor = int64(config.Lineage.RevisionFloor)
	}
	return m
}
