package snapshotpolicy

import "github.com/holdfast-db/holdfast/raft"

// This file decides how a member recovers from a disk that is really full. Whenever the log actor reports that the
// WAL can't grow, the member takes the first of these steps that can help:
//
//  1. It takes a snapshot, whose compaction keeps no entries for followers. A snapshot that is ahead of the WAL
//     replaces the WAL (skip_ahead.go).
//  2. It deletes unused snapshots, the spare segments and the entries for followers.
//  3. Once it refuses writes, it gives up its second copy: the older snapshot, and the WAL up to the newest snapshot.
//
// Steps 2 and 3 (member/replica/reclaim_log.go) happen only if they free enough space for the next snapshot. Otherwise
// those files stay as the reserve for the snapshot that follows a deletion: if the WAL took their space, that snapshot
// might never fit.

// Reclamation asks for step 2 or 3: to delete files of a full disk without a new snapshot.
type Reclamation struct {
	// SnapshotBytes is the space to free and to reserve for a snapshot, or 0 if the space is for the WAL. Incoming is
	// true if the snapshot comes from the leader.
	SnapshotBytes int64
	Incoming      bool
	// SecondCopy allows giving up the second copy, if that frees at least LeastBytes. OlderBytes is the size of its snapshot.
	SecondCopy             bool
	LeastBytes, OlderBytes int64
	// The member needs no snapshot with an index above Newest and up to Applied.
	Newest, Applied raft.Index
}

// Reclaimed reports whether a [Reclamation] has deleted files. If so, the log now starts at the index First.
type Reclaimed struct {
	Freed    bool
	GaveUp   bool // the second copy is gone
	Reserved bool // the WAL doesn't grow until Orders.ResumeGrowing
	Incoming bool // copied from the Reclamation
	Newest   raft.SnapshotMeta
	First    raft.Index
	Retained Retained
	Use      WALUse
}

// shortage is the state for recovering from a full disk.
type shortage struct {
	// full is true from a call of WALFull until the WAL gets space.
	full bool
	// reserved is true while the WAL leaves the space that steps 2 and 3 have freed to a snapshot.
	reserved bool
	// reservedUntil is the tick until which that space waits for the leader's snapshot, or 0.
	reservedUntil uint64
	// single is true if the disk has no older snapshot to fall back to. gaveUp is true if step 3 is the cause.
	single, gaveUp bool
	// incomingFailed is true if a leader's snapshot has found no space since the last installation.
	incomingFailed bool
	// diskBytesMax is the highest argument of DiskSpace since the start.
	diskBytesMax int64
	failures     snapshotFailures
}

// snapshotFailures describes the latest series of snapshots that failed for lack of space.
type snapshotFailures struct {
	count int
	// The situation at the last failure.
	at                    moment
	stateBytes, diskBytes int64
	written               int64 // the part of the snapshot that found space
}

// retryDoublingsMax limits the delay between futile snapshots to about five minutes, by default.
const retryDoublingsMax = 6

// noteFailure records that a snapshot has failed for lack of space.
func (p *Policy) noteFailure(m *Member, written int64) {
	p.notBefore = m.Now + p.cfg.retryTicks()
	p.failures = snapshotFailures{count: p.failures.count + 1, at: m.moment(), stateBytes: p.state.Bytes, diskBytes: p.diskBytes, written: written}
}

// mayRetry reports whether the delay after a failed snapshot has ended. The delay doubles with each failure, unless the
// state has shrunk, or the disk or the WAL has grown.
func (p *Policy) mayRetry(m *Member) bool {
	f := &p.failures
	if m.Now < p.notBefore || f.count == 0 {
		return m.Now >= p.notBefore
	}
	grown := max(p.diskBytes-f.diskBytes, int64(m.Written-f.at.bytes)) >= min(p.cfg.SegmentBytes, p.nextBytes())
	return grown || p.state.Bytes < f.stateBytes || m.Now >= f.at.tick+p.cfg.retryTicks()<<min(f.count-1, retryDoublingsMax)
}

// canAdvance reports whether a snapshot of the present state would become the newest snapshot.
func (p *Policy) canAdvance(m *Member) bool {
	return m.Delivered > max(p.newest.Last.Index, p.recoveredFrom) && !m.resetPending()
}

// canShrink reports whether two new snapshots and one segment would take clearly less space than the member's files do,
// or a snapshot would spare the WAL the entries that wait for space.
func (p *Policy) canShrink(m *Member) bool {
	return p.use.All > 1 || p.olderBytes+p.bytes-2*p.nextBytes() >= p.cfg.SegmentBytes || m.aheadOfFullWAL()
}

// changing reports whether a snapshot, a compaction or a write that either needs is in progress.
func (p *Policy) changing(m *Member) bool {
	return p.writing || p.compacting || p.ready != nil || !m.Stuck && m.Delivered > m.Persisted
}

// WALFull reports that the WAL can't grow. refusing is true if the WAL's reserve is running out too. WALFull may order
// step 2 or 3; step 1 follows from Due.
func (p *Policy) WALFull(m *Member, use WALUse, refusing bool) Orders {
	p.full = true
	p.use = use
	if !p.canShrink(m) || m.Applied < p.replayTo || p.changing(m) {
		return Orders{}
	}
	next := max(p.nextBytes(), 1)
	ask := Reclamation{SecondCopy: refusing}
	// A deletion can't commit while the quorum waits for this member's WAL, so a reserve would then be useless.
	needed := m.aheadOfFullWAL() && !m.FullBesideQuorum
	switch usable := p.canAdvance(m); {
	case usable && p.mayRetry(m):
		return Orders{}
	case usable && !needed:
		ask.SnapshotBytes = max(next-p.failures.written, 1)
	case m.resetPending(): // a small segment suffices
	case m.Stuck:
		ask.LeastBytes = p.cfg.SegmentBytes // not even a deletion can be stored
	default:
		ask.LeastBytes = max(next, p.cfg.SegmentBytes)
	}
	return p.reclaim(m, ask)
}

// WALHasSpace reports that the WAL's reserve has recovered.
func (p *Policy) WALHasSpace() { p.full = false }

// NoSpaceToReceive orders step 2 or 3 for a leader's snapshot, of which missingBytes have found no space. The first failure
// has deleted the remains of other transfers, which may suffice.
func (p *Policy) NoSpaceToReceive(m *Member, missingBytes int64) Orders {
	again := p.incomingFailed
	p.incomingFailed = true
	if p.changing(m) {
		return Orders{}
	}
	return p.reclaim(m, Reclamation{SnapshotBytes: max(missingBytes, 1), Incoming: true, SecondCopy: again})
}

// reclaim completes the order for step 2 or 3.
func (p *Policy) reclaim(m *Member, ask Reclamation) Orders {
	ask.SecondCopy = ask.SecondCopy && p.mayGiveUp()
	ask.OlderBytes = p.olderBytes
	if !p.needsRepair() {
		ask.Newest, ask.Applied = p.newest.Last.Index, m.Applied
	}
	p.compacting = true
	return Orders{Reclaim: &ask}
}

// mayGiveUp reports whether step 3 is allowed. It isn't if the second copy is the only intact copy, or if other
// programs have taken most of the space that the member once had, because they would take the freed space too.
func (p *Policy) mayGiveUp() bool {
	return !p.needsRepair() && p.diskBytes >= p.diskBytesMax/4
}

// Reclaimed records the outcome of step 2 or 3. If shortened is true, Raft's log must also start at done.First.
func (p *Policy) Reclaimed(done Reclaimed, now uint64) (orders Orders, shortened bool) {
	p.compacting = false
	if !done.Freed {
		return orders, false
	}
	p.use = done.Use
	p.full = false
	p.reserved = p.reserved || done.Reserved
	if done.Incoming {
		p.reservedUntil = now + reservedElections*p.cfg.ElectionTicks
	}
	p.notBefore = 0
	p.failures = snapshotFailures{}
	if done.Newest.Last != p.newest.Last {
		return orders, false // a later snapshot has replaced the log
	}
	p.retained = done.Retained
	if done.GaveUp {
		p.olderBytes = 0
		p.single = true
		p.gaveUp = true
		orders.Healed = p.heal(done.First) // step 2 keeps the older snapshot, which may be the corrupt file
	}
	return orders, true
}

// reservedElections is the longest wait of reserved space for the leader's snapshot, in election timeouts.
const reservedElections = 60

// EndReservation lets the WAL grow again, unless a snapshot is using the reserved space. A write that waits for space
// would take all of that space, so the write also waits for the leader's snapshot, but only while a quorum has space.
func (p *Policy) EndReservation(m *Member) Orders {
	awaitsLeader := m.Now < p.reservedUntil && m.FullBesideQuorum
	if p.reserved && !p.writing && !awaitsLeader {
		p.reserved = false
		return Orders{ResumeGrowing: true}
	}
	return Orders{}
}

// SecondCopyMissing reports whether the member is short of disk space and has only one snapshot, with no WAL before that
// snapshot. The next snapshot restores the second copy.
func (p *Policy) SecondCopyMissing() bool {
	return p.single && (p.gaveUp || p.full || p.noSpace || p.cramped())
}
