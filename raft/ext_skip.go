package raft

// This file lets a member store a snapshot of its own state in place of entries for which its disk has no room. It is an
// extension to Raft.
//
// Such a member applies committed entries from memory (ext_stalled_disk.go), so its state is ahead of its durable log. A
// snapshot of that state can't compact the log, which lacks the snapshot's last entry. The snapshot replaces the durable
// log instead, as a leader's snapshot would:
//
//	durable     1 2 3 4                  after the reset     snapshot at 7
//	in memory   1 2 3 4 5 6 7 8 9                            snapshot at 7, 8 9
//	                        ▲ snapshot
//
// The member breaks no promise. The snapshot covers each acknowledged entry that can still be committed, and the write
// that resets the log also holds the term and the vote.

// SkipTo makes the next write reset the log to a snapshot of this member's own state, which the driver has made durable.
// The entries after the snapshot stay in memory and are written again, and the state machine needs no restore. SkipTo
// returns false, and changes nothing, unless the snapshot is beyond the durable log and reaches the commit index of every
// write so far.
//
// After a true result, the driver must never send the Persist.After messages of the writes in flight, because the reset
// may erase the entries that those messages acknowledge.
func (n *Node) SkipTo(meta SnapshotMeta) bool {
	w, last := &n.writer, meta.Last.Index
	if last <= w.persisted || last < w.issuedState.Commit || last > n.applier.delivered || !n.log.terms.contains(meta.Last) {
		return false
	}
	n.log.compact(last + 1)
	n.configs.compact(last)
	w.resetTo(meta)
	w.dropAcks(last + 1)
	n.recountWaitingBytes()
	return true
}

// ResetDue reports whether the next write has a Persist.Reset. That write makes the writes in flight unnecessary. If a
// full disk blocks those writes, the driver may abandon them with their Persist.After messages, and perform the next write.
func (n *Node) ResetDue() bool { return n.writer.reset != nil }

// OfferSnapshot makes the leader send a snapshot to the given follower, although the log may have that follower's next
// entry. It does nothing on another member, or during a transfer to that follower. If the follower acknowledges entries in
// the meantime, replication resumes without waiting for the transfer.
func (n *Node) OfferSnapshot(to NodeID) {
	if n.role != Leader {
		return
	}
	if p := n.leaderState.find(to); p != nil && p.state != SnapshotTransfer {
		n.beginSnapshotTransfer(p, ReasonNone)
	}
}
