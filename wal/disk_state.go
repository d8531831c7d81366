package wal

import "github.com/holdfast-db/holdfast/raft"

// DiskState converts the recovered log to the argument for [raft.New]. meta describes the snapshot from
// which the caller has restored its state machine. That must be the snapshot r.Snapshot, or a newer
// snapshot whose last entry is in the log. Take meta from the snapshot's file, or pass r.Snapshot if the
// member has never taken or installed a snapshot.
//
// If the caller sets [raft.Config.Lineages], it must fill in the result's Stamps field itself.
func (r *Recovered) DiskState(meta raft.SnapshotMeta) raft.DiskState {
	d := raft.DiskState{
		HardState: r.HardState, Snapshot: meta, First: r.First, Last: r.Last, Prev: r.Prev,
		Terms: r.Terms, Tail: r.Tail, Peers: r.Peers,
	}
	if d.HardState.Term < d.Prev.Term { // restored from a backup, with no election since
		d.HardState.Term, d.HardState.Vote = d.Prev.Term, 0
	}
	for _, c := range r.Configs {
		if c.At.Index > meta.Config.At.Index {
			d.Configs = append(d.Configs, c)
		}
	}
	return d
}
