package snapshotpolicy

import (
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// This file follows the snapshots that a leader sends, and those that a follower receives.

// outgoingSnapshot is a snapshot that is being sent to a follower. The entries after it are kept until
// the follower can resume replication. Otherwise, if sending a snapshot takes longer than the interval
// between snapshots, the follower would need one snapshot after another and never catch up.
type outgoingSnapshot struct {
	to   raft.NodeID
	last raft.EntryID
	// until is the tick by which the follower should have resumed replication, or 0 during the transfer.
	until uint64
	// compactions counts the WAL compactions that had to keep the entries after this snapshot. After
	// outgoingCompactionsMax compactions the entries are no longer kept, so that a hung follower can't fill the
	// leader's disk.
	compactions int
	// deferred is true if the snapshot interval exceeded intervalMin at any WAL compaction since the transfer began.
	// With such long intervals, outgoingCompactionsMax alone would let the WAL grow too large, so keepFrom also stops
	// keeping the follower's entries once the WAL exceeds a size limit.
	deferred bool
}

const outgoingCompactionsMax = 4

// Send returns the snapshot to stream to a follower. ok is false if there is no usable snapshot yet.
func (p *Policy) Send(to raft.NodeID, applied raft.Index) (last raft.EntryID, ok bool) {
	if p.newest.Last.Index == 0 || p.unfitToSend(applied) {
		p.damage.wanted = p.damage.found()
		return raft.EntryID{}, false
	}
	p.outgoing = append(p.outgoing, outgoingSnapshot{to: to, last: p.newest.Last})
	return p.newest.Last, true
}

// Sent reports the end of a transfer. After a success, the entries after the snapshot are kept for two more election
// timeouts, so that the follower can fetch them.
func (p *Policy) Sent(to raft.NodeID, last raft.EntryID, ok bool, now uint64) {
	i := slices.IndexFunc(p.outgoing, func(h outgoingSnapshot) bool { return h.to == to && h.last == last && h.until == 0 })
	switch {
	case i < 0:
	case ok:
		p.outgoing[i].until = now + 2*p.cfg.ElectionTicks
	default:
		p.outgoing = slices.Delete(p.outgoing, i, i+1)
	}
}

// Unreadable reports that a snapshot could not be read for sending, and returns true if that reveals new corruption.
// Only the newest snapshot counts. An older snapshot may simply have been deleted.
func (p *Policy) Unreadable(last raft.EntryID) bool {
	if last != p.newest.Last || p.damage.unreadable {
		return false
	}
	p.Damaged(last, 0)
	return true
}

// Arrived reports that a peer's snapshot of the given size is durable. Raft decides whether to install it.
func (p *Policy) Arrived(bytes int64) {
	p.arrived = bytes
	p.reservedUntil = 0
}

// Restored records that a peer's snapshot has replaced the log and the state.
func (p *Policy) Restored(meta raft.SnapshotMeta) Orders {
	p.adopt(meta, p.arrived, Retained{})
	p.installed = meta.Last
	p.replaceOlder(true)
	p.full = false
	p.incomingFailed = false
	// Forget all known corruption: installing the snapshot discards the whole log, including later entries.
	p.damage = snapshotDamage{places: p.damage.places}
	return Orders{Healed: p.heal(meta.Last.Index + 1)}
}

// retireAfterRestore returns Orders.Retire once the apply actor has loaded the latest snapshot received from a peer.
// The older snapshots can't be deleted earlier: if two snapshots arrive in quick succession, the apply actor
// may still have to load the first.
func (p *Policy) retireAfterRestore(applied raft.Index) raft.EntryID {
	if p.installed.Index == 0 || applied < p.installed.Index {
		return raft.EntryID{}
	}
	last := p.installed
	p.installed = raft.EntryID{}
	p.newestStateBytes = p.state.Bytes
	return last
}
