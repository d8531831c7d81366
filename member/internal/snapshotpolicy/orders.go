package snapshotpolicy

import "github.com/holdfast-db/holdfast/raft"

// Orders is the work that a [Policy] asks of the member, in the order of the fields. A zero field asks for nothing.
type Orders struct {
	// Retire is a snapshot from which the log and the state continue. All older snapshots are to be deleted.
	Retire raft.EntryID
	// Spares is the new limit on the WAL's spare segments.
	Spares int
	// The outcomes of Compact and Reclaim go to [Policy.Compacted] and [Policy.Reclaimed].
	Compact *Compaction
	Reclaim *Reclamation
	// Snapshot starts a snapshot, whose outcome goes to [Policy.Written], [Policy.NoSpace] or [Policy.Abandoned].
	// An Urgent snapshot doesn't pause for other work.
	Snapshot, Urgent bool
	// ResumeGrowing ends the reservation of space for a snapshot.
	ResumeGrowing bool
	// Healed is to be reported to the operator.
	Healed Healed
}

// Healed reports that corruption has been repaired: Snapshot and a log that starts at First have
// replaced the corrupt data. Places is the number of calls of [Policy.Damaged] that this resolves.
type Healed struct {
	Places   int
	Snapshot raft.EntryID
	First    raft.Index
}
