package snapshotpolicy

import (
	"cmp"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// Policy holds one member's knowledge of its snapshot files and its disk space.
type Policy struct {
	cfg Config
	// state and use are the last measurements of the state machine and of the WAL.
	state State
	use   WALUse

	// newest is the newest durable snapshot from which the log can be replayed without a gap. Its index is 0 if there
	// is no snapshot yet.
	newest raft.SnapshotMeta
	bytes  int64 // size of newest
	// olderBytes is the size of the snapshots before newest. newestStateBytes is the size of the state in newest, and
	// pendingStateBytes that in the snapshot that was begun last, both as the quota counts them.
	olderBytes, newestStateBytes, pendingStateBytes int64
	damage                                          snapshotDamage
	// recoveredFrom is the index of the snapshot that the WAL named as its base at startup, normally the older of the
	// two retained snapshots. It exceeds newest's index only if both of those snapshots were corrupt, so that
	// recovery started from an even earlier state.
	recoveredFrom raft.Index
	// replayTo is the commit index that was recovered at startup. Startup replay is complete once it is applied.
	replayTo raft.Index
	writing  bool
	// ready is a snapshot that has been written, but for which the WAL hasn't been compacted yet.
	ready *writtenSnapshot
	// arrived is the file size of the last snapshot received from a peer.
	arrived int64
	// installed is the last entry of a peer's snapshot that Raft has accepted, but that the apply actor may not have
	// loaded yet. It is zero if there is no such snapshot.
	installed raft.EntryID
	// skipped is the last entry of this member's own snapshot, while the reset of the WAL to that snapshot isn't durable.
	skipped raft.EntryID
	// compacting is true while the log actor compacts the WAL, or carries out a Reclamation.
	compacting bool
	// notBefore is the tick of the next attempt after a snapshot failed for lack of space.
	notBefore uint64
	schedule
	shortage
	starvation starvation
	// outgoing lists the snapshots that are being sent, or were recently sent, to followers.
	outgoing []outgoingSnapshot
}

type writtenSnapshot struct {
	meta  raft.SnapshotMeta
	bytes int64
}

// Start describes the files and the state that a member has recovered.
type Start struct {
	// Newest is the snapshot that was loaded, and Bytes its size. OlderBytes is the size of the earlier snapshots.
	Newest            raft.SnapshotMeta
	Bytes, OlderBytes int64
	StateBytes        int64
	// Base is the index of the snapshot that the WAL names, and Commit the recovered commit index.
	Base, Commit raft.Index
	Retained     Retained
	Use          WALUse
}

// New returns the Policy of a member that has just started.
func New(cfg Config, start Start) *Policy {
	return &Policy{
		cfg:              cfg,
		state:            State{Bytes: start.StateBytes},
		use:              start.Use,
		newest:           start.Newest,
		bytes:            start.Bytes,
		olderBytes:       start.OlderBytes,
		newestStateBytes: start.StateBytes,
		recoveredFrom:    start.Base,
		replayTo:         start.Commit,
		schedule:         schedule{retained: start.Retained},
		shortage:         shortage{single: start.Base > 0 && start.OlderBytes == 0},
	}
}

// SetReplicated reports whether another member is a voter.
func (p *Policy) SetReplicated(replicated bool) { p.replicated = replicated }

// DiskSpace reports the bytes that the member's WAL and snapshots may take, or 0 if that is unknown.
func (p *Policy) DiskSpace(bytes int64) Orders {
	p.diskBytes = bytes
	p.diskBytesMax = max(p.diskBytesMax, bytes)
	return Orders{Spares: p.adjustSpares()}
}

// Appended reports a completed WAL write, and whether the disk still has no space for another segment.
func (p *Policy) Appended(use WALUse, full bool) {
	p.use = use
	p.full = p.full && full
}

// Applied reports the apply actor's progress.
func (p *Policy) Applied(applied raft.Index, state State) Orders {
	p.state = state
	return Orders{Retire: p.retireAfterRestore(applied)}
}

// Observe follows the load and the bounds of the log. It precedes the decisions about a batch of events.
func (p *Policy) Observe(m *Member) {
	p.measureLoad(m)
	if p.damage.to > m.Persisted { // the repair must not wait for entries that a new leader has truncated
		p.damage.to = min(p.damage.to, max(m.Last, 1))
	}
	if p.ready != nil && p.ready.meta.Last.Index+1 < m.First {
		p.ready = nil // a newer snapshot from a peer has replaced the log
	}
}

// Begin orders the snapshot that [Policy.Due] has asked for.
func (p *Policy) Begin(m *Member, why Reason) Orders {
	if why == Repair {
		p.damage.wanted = false
	} else if p.calm {
		p.calmSnapshot = m.moment()
	}
	p.writing = true
	p.pendingStateBytes = p.state.Bytes
	p.starvation.wanted = false
	orders := Orders{Snapshot: true, Urgent: p.full || p.reserved || p.cramped() || p.HoldsWrite(m)}
	if p.sparesSpace() < cmp.Or(p.spares, wal.SparesDefault) {
		orders.Spares = p.adjustSpares()
	}
	return orders
}

// Written reports that a snapshot is durable, with its metadata and file size. The WAL can then be compacted.
func (p *Policy) Written(m *Member, meta raft.SnapshotMeta, bytes int64) Orders {
	p.writing = false
	p.noSpace = false
	p.failures = snapshotFailures{}
	p.reservedUntil = 0
	switch {
	case meta.Last.Index > p.newest.Last.Index: // false if a peer's newer snapshot was installed meanwhile
		p.ready = &writtenSnapshot{meta: meta, bytes: bytes}
	case meta.Last == p.newest.Last: // the new file replaces a corrupt one
		p.bytes = bytes
		p.damage.unreadable = false
		if p.damage.to > 0 {
			p.ready = &writtenSnapshot{meta: meta, bytes: bytes} // the log is corrupt too, and must be compacted
		}
		return Orders{Healed: p.heal(m.First)}
	}
	return Orders{}
}

// NoSpace reports that a snapshot has found no space after the given bytes. The member continues without the snapshot,
// and retries later.
func (p *Policy) NoSpace(m *Member, written int64) Orders {
	p.writing = false
	p.noSpace = true
	p.noteFailure(m, written)
	return Orders{Spares: p.adjustSpares()}
}

// Abandoned reports that a snapshot has ended without a file, for a reason other than a lack of space.
func (p *Policy) Abandoned() { p.writing = false }

// adopt makes a snapshot the newest, and begins the next interval.
func (p *Policy) adopt(meta raft.SnapshotMeta, bytes int64, retained Retained) {
	p.newest = meta
	p.bytes = bytes
	p.ready = nil
	p.retained = retained
	p.bulkDeadline = 0
}

// replaceOlder records that the newest snapshot becomes the older snapshot, or is deleted if only a single one is kept.
func (p *Policy) replaceOlder(single bool) {
	p.single = single
	p.gaveUp = p.gaveUp && single
	p.olderBytes = p.bytes
	if single {
		p.olderBytes = 0
	}
}

// Newest returns the newest snapshot from which the log can be replayed. Its index is 0 if there is none.
func (p *Policy) Newest() raft.SnapshotMeta { return p.newest }
