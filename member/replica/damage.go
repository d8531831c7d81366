package replica

import (
	"fmt"

	"github.com/holdfast-db/holdfast/raft"
)

// Damage describes corruption that a running member has found on its disk.
type Damage struct {
	File   string
	Offset int64
	// First and Last are the range of affected log entries. If no entry is affected, Last is 0 or less than First.
	First, Last raft.Index
	What        string
}

// Healed reports that corruption has been repaired: Snapshot and a log that starts at First have
// replaced the corrupt data. Places is the number of [Damage] reports that this resolves.
type Healed struct {
	Places   int
	Snapshot raft.EntryID
	First    raft.Index
}

// loaded passes Raft the entries that the log actor has read from disk.
//
// A leader exits instead if a follower needs entries that are corrupt on the leader's disk and that the leader hasn't
// applied yet. No snapshot can replace those entries, and if they are uncommitted, they can never commit under this
// leader. The other members can elect a new leader and continue.
func (c *Core) loaded(ev LoadedEvent, out *Output) {
	if d := ev.damage; d != nil && c.node.Role() == raft.Leader && max(ev.Loaded.Request.From, d.Faults[0].First) > c.applied {
		out.Fatal = fmt.Errorf("replica: cannot read unapplied entries that a follower needs: %w", d)
		return
	}
	c.node.Loaded(ev.Loaded)
}
