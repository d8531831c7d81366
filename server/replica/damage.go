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

// snapshotDamage is the corruption that the core knows of in this member's snapshots and WAL. The state in memory is
// intact, so the member repairs the disk itself: it immediately writes a new snapshot, even if nothing has been
// applied since the last one, and compacts the log past the corruption.
type snapshotDamage struct {
	places int
	// unreadable is true if the newest snapshot is corrupt or missing. It is then no longer sent to peers.
	unreadable bool
	// The log must be compacted through this index to remove the corruption; 0 means that no compaction is needed. It
	// is at least the index of every unreliable entry, and of every corrupt snapshot other than the newest.
	to raft.Index
	// wanted is true if a follower was refused a snapshot because of the corruption.
	wanted bool
}

func (d *snapshotDamage) found() bool { return d.unreadable || d.to > 0 }

// damaged records a report of corruption. If the report names a snapshot other than the newest, that is
// an older snapshot on which the log still depends.
func (s *snapshots) damaged(ev damagedEvent) {
	s.damage.places++
	if ev.Snapshot.Index > 0 && ev.Snapshot == s.newest.Last {
		s.damage.unreadable = true
		return
	}
	s.damage.to = max(s.damage.to, ev.To, ev.Snapshot.Index)
}

// needsRepair reports whether a restart from the newest snapshot would run into corruption, either in
// the snapshot or in the log after it.
func (s *snapshots) needsRepair() bool {
	return s.damage.unreadable || s.newest.Last.Index < s.damage.to
}

// unfitToSend reports whether a follower should wait for a new snapshot: the newest is corrupt, or applied entries after
// it may be. Corruption after the applied entries is no reason to wait, because those entries may be unable to commit
// without that follower.
func (s *snapshots) unfitToSend(applied raft.Index) bool {
	return s.damage.unreadable || s.newest.Last.Index < min(s.damage.to, applied)
}

// repairDue reports whether corruption requires a snapshot now. The snapshot normally waits until it covers all corrupt
// entries, but not if a follower is waiting for it.
func (s *snapshots) repairDue(applied raft.Index) bool {
	return s.damage.found() && applied >= max(s.newest.Last.Index, s.recoveredFrom) &&
		(applied >= s.damage.to || s.damage.wanted && s.unfitToSend(applied))
}

// heal clears the record of corrupt entries if the log, which now starts at the given index, no longer contains them.
// Once no known corruption remains, heal reports the repair to the driver in out.Healed.
func (s *snapshots) heal(first raft.Index, out *Output) {
	if first > s.damage.to {
		s.damage.to = 0
	}
	if s.damage.places > 0 && !s.damage.found() {
		out.Healed = Healed{Places: s.damage.places, Snapshot: s.newest.Last, First: first}
		s.damage.places = 0
	}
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
