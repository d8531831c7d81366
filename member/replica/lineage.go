package replica

import (
	"slices"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// readStamps returns the stamps in the given snapshot and in the log entries after it. A stamp ([raft.Stamp]) is the
// random ID of a term.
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

// StampIndexes returns the sorted indexes of the entries after the given snapshot that may hold a [raft.Stamp] (the
// random ID of a term). These are the first entry of each term, and the configuration entries that start a new
// cluster history ([raft.Lineage]).
func StampIndexes(rec *wal.Recovered, meta raft.SnapshotMeta) (list []raft.Index) {
	for _, c := range rec.Configs {
		if c.Config.Lineage.Index == c.At.Index {
			list = append(list, c.At.Index)
		}
	}
	if len(list) == 0 && len(meta.Stamps) == 0 {
		return nil // a cluster without a lineage has no stamps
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

// membershipAt converts config, the configuration in the entry at index, to the state machine's representation. If
// that entry starts a new cluster history ([raft.Lineage]), as after a restore or a forced start, the result also carries the minimum
// revision at which the store must continue.
func membershipAt(index raft.Index, config raft.Configuration) state.Membership {
	m := membership(config)
	if config.Lineage.Index == index {
		m.RevisionFloor = int64(config.Lineage.RevisionFloor)
	}
	return m
}
