package snapshotpolicy

import "github.com/holdfast-db/holdfast/raft"

// Status describes a [Policy], for checks of a whole member. No decision depends on it.
type Status struct {
	// These are the sizes of the newest snapshot, of the earlier snapshots, and of the last snapshot from a peer.
	Bytes, OlderBytes, ArrivedBytes int64
	// Writing is true while a snapshot is being written, and Ready from then until the WAL is compacted.
	Writing, Ready bool
	// NotBefore is the tick of the next attempt after a snapshot has failed for lack of space, or 0.
	NotBefore uint64
	// Unreadable is true if the newest snapshot is known to be corrupt or missing.
	Unreadable bool
	// Outgoing lists the snapshots after which entries are kept for a follower.
	Outgoing []raft.EntryID
	// Use is the length of the log, and SegmentFiles the number of segments for which the disk has space.
	Use          WALUse
	SegmentFiles int
}

// Status returns the present Status.
func (p *Policy) Status() Status {
	s := Status{
		Bytes: p.bytes, OlderBytes: p.olderBytes, ArrivedBytes: p.arrived,
		Writing: p.writing, Ready: p.ready != nil, NotBefore: p.notBefore, Unreadable: p.damage.unreadable,
		Use: p.use, SegmentFiles: p.budget().files,
	}
	for _, h := range p.outgoing {
		s.Outgoing = append(s.Outgoing, h.last)
	}
	return s
}
