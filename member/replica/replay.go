package replica

import (
	"sync/atomic"

	"github.com/holdfast-db/holdfast/raft"
)

// replay describes the apply actor's pass over the entries that were in the WAL at startup.
type replay struct {
	last     raft.Index // the WAL's last entry at startup
	over     bool       // a later entry has been applied
	progress atomic.Uint64
}

// noteReplay is called before the entry with the given index is applied.
func (a *Apply) noteReplay(index raft.Index) {
	a.replay.over = index > a.replay.last
	if a.replay.over && a.cfg.HashAllRecords {
		a.state.Store().HashAllRecords()
	}
}

// advance is called after each command, and repeatedly within a long command.
func (r *replay) advance() {
	if !r.over {
		r.progress.Add(1)
	}
}

// ReplayProgress returns a number that grows as the entries that were in the WAL at [Open] are applied, also within a
// Step of the apply actor. It tells a long replay from a stuck actor. Any goroutine may call it.
func (r *Replica) ReplayProgress() uint64 { return r.Apply.replay.progress.Load() }
