package replica

import (
	"sync/atomic"

	"github.com/holdfast-db/holdfast/raft"
)

// replay describes the apply actor's pass over the entries that were in the WAL at startup.
type replay struct {
	last     raft.Index // the WAL's last entry at startup
	over     bool       // a later entry has been applied
	commands atomic.Uint64
}

// noteReplay is called before the entry with the given index is applied.
func (a *Apply) noteReplay(index raft.Index) {
	a.replay.over = index > a.replay.last
	if a.replay.over && a.cfg.HashAllRecords {
		a.state.Store().HashAllRecords()
	}
}

// countCommand implements state.Options.Progress.
func (r *replay) countCommand() {
	if !r.over {
		r.commands.Add(1)
	}
}

// ReplayedCommands returns the number of commands that have been applied from the entries that were in the WAL at
// [Open]. The number also grows within a Step of the apply actor, which tells a long replay from a stuck actor. Any
// goroutine may call it.
func (r *Replica) ReplayedCommands() uint64 { return r.Apply.replay.commands.Load() }
