package snapshotpolicy

import "github.com/holdfast-db/holdfast/raft"

// A member whose WAL takes no entries keeps applying committed entries from memory. Its next snapshot is then ahead of
// the WAL, and can't compact the WAL. The member installs that snapshot instead, like a leader's (raft/ext_skip.go):
//
//  1. The snapshot's file and name are durable.
//  2. One batch records the reset of the log, with the term and the vote. That batch replaces any write that waits for space.
//  3. Once the batch is durable, the older segments and snapshots are deleted.
//
// After a crash before step 2, the member starts with its old log, and ignores the snapshot (see replica.Log.removeStrays).

// SkipDue returns a snapshot that is ready, but that the WAL won't reach, because the disk is full or the budget is spent.
// Otherwise it returns nil. The caller asks Raft for step 2, and then calls Skipped or SkipRefused.
func (p *Policy) SkipDue(m *Member) *raft.SnapshotMeta {
	if p.ready != nil && !p.compacting && (m.Stuck && p.full || p.HoldsWrite(m)) {
		return &p.ready.meta
	}
	return nil
}

// SkipRefused drops the snapshot that is ready. A part of the waiting write may have recorded a later commit index, so the
// member takes a later snapshot.
func (p *Policy) SkipRefused(m *Member) {
	p.ready = nil
	p.noteFailure(m, 0)
}

// Skipped reports that step 2 has begun for the snapshot that is ready.
func (p *Policy) Skipped() {
	if p.damage.unreadable { // the corrupt file is no longer the newest snapshot
		p.damage.unreadable = false
		p.damage.to = max(p.damage.to, p.newest.Last.Index)
	}
	p.olderBytes += p.bytes
	p.adopt(p.ready.meta, p.ready.bytes, Retained{})
	p.newestStateBytes = p.pendingStateBytes
	p.skipped = p.newest.Last
}

// FinishSkip orders step 3 once the reset is durable.
func (p *Policy) FinishSkip(m *Member) Orders {
	last := p.skipped
	if last.Index == 0 || m.resetPending() {
		return Orders{}
	}
	p.skipped = raft.EntryID{}
	p.replaceOlder(true)
	p.full = false
	p.incomingFailed = false
	return Orders{Retire: last, Healed: p.heal(last.Index + 1)}
}
