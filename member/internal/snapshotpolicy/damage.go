package snapshotpolicy

import "github.com/holdfast-db/holdfast/raft"

// snapshotDamage is the known corruption in this member's snapshots and WAL. The state in memory is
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

// Damaged records a report of corruption: in a snapshot file or, if file is zero, in the WAL up to the index to.
// If the report names a snapshot other than the newest, that is
// an older snapshot on which the log still depends.
func (p *Policy) Damaged(file raft.EntryID, to raft.Index) {
	p.damage.places++
	if file.Index > 0 && file == p.newest.Last {
		p.damage.unreadable = true
		return
	}
	p.damage.to = max(p.damage.to, to, file.Index)
}

// needsRepair reports whether a restart from the newest snapshot would run into corruption, either in
// the snapshot or in the log after it.
func (p *Policy) needsRepair() bool {
	return p.damage.unreadable || p.newest.Last.Index < p.damage.to
}

// unfitToSend reports whether a follower should wait for a new snapshot: the newest is corrupt, or applied entries after
// it may be. Corruption after the applied entries is no reason to wait, because those entries may be unable to commit
// without that follower.
func (p *Policy) unfitToSend(applied raft.Index) bool {
	return p.damage.unreadable || p.newest.Last.Index < min(p.damage.to, applied)
}

// repairDue reports whether corruption requires a snapshot now. The snapshot normally waits until it covers all corrupt
// entries, but not if a follower is waiting for it.
func (p *Policy) repairDue(applied raft.Index) bool {
	return p.damage.found() && applied >= max(p.newest.Last.Index, p.recoveredFrom) &&
		(applied >= p.damage.to || p.damage.wanted && p.unfitToSend(applied))
}

// heal clears the record of corrupt entries if the log, which now starts at the given index, no longer contains them.
// Once no known corruption remains, heal returns the report of the repair.
func (p *Policy) heal(first raft.Index) (healed Healed) {
	if first > p.damage.to {
		p.damage.to = 0
	}
	if p.damage.places > 0 && !p.damage.found() {
		healed = Healed{Places: p.damage.places, Snapshot: p.newest.Last, First: first}
		p.damage.places = 0
	}
	return healed
}
