package raft

import "fmt"

// applier delivers committed entries to the state machine, in order and exactly once. It also tells
// the driver when to restore the state machine from an installed snapshot.
//
// Invariants:
//  1. applied ≤ delivered ≤ commit index.
//  2. While restore is set, no entry is delivered: the entries up to the snapshot are gone, and
//     later entries must be applied on top of the snapshot.
type applier struct {
	delivered Index // last index returned in Output.Apply or Output.Restore
	applied   Index // last index that the driver has reported as applied

	pendingLoad LoadRequest // outstanding request for entries that are not in memory, or zero
	loaded      []Entry     // loaded entries that await delivery, starting at delivered+1

	restore *SnapshotMeta // installed snapshot that the state machine has yet to restore
	durable bool          // whether the write that reset the log to that snapshot is durable
}

func (a *applier) restoreReady() bool { return a.restore != nil && a.durable }

// install suspends the delivery of entries until the state machine is restored from the snapshot.
func (a *applier) install(meta SnapshotMeta) {
	a.restore, a.durable = &meta, false
	a.pendingLoad, a.loaded = LoadRequest{}, nil
}

// resetDurable records that the write that reset the log to the given snapshot is durable, so the state
// machine may now be restored. It has no effect if a newer snapshot has been installed since.
func (a *applier) resetDurable(meta SnapshotMeta) {
	if a.restore != nil && a.restore.Last == meta.Last {
		a.durable = true
	}
}

func (n *Node) takeRestore() *SnapshotMeta {
	a := &n.applier
	if !a.restoreReady() {
		return nil
	}
	meta := a.restore
	a.delivered, a.restore = meta.Last.Index, nil
	return meta
}

// canApply reports whether committed entries are waiting for the state machine, and neither a snapshot
// restore nor a read from disk must finish first.
func (n *Node) canApply() bool {
	a := &n.applier
	return a.restore == nil && a.delivered < n.log.commit && a.pendingLoad == LoadRequest{}
}

// takeApply returns the next committed entries, up to bytesMax. They are durable on a quorum, but
// not necessarily on this member.
func (n *Node) takeApply(bytesMax int) []Entry {
	if !n.canApply() {
		return nil
	}
	a, from := &n.applier, n.applier.delivered+1
	var es []Entry
	switch {
	case len(a.loaded) > 0:
		es = prefix(a.loaded, len(a.loaded), bytesMax)
		if a.loaded = a.loaded[len(es):]; len(a.loaded) == 0 {
			a.loaded = nil // an empty slice would keep the entries in memory
		}
	case from >= n.log.tail.first():
		es = n.log.tail.upTo(from, n.log.commit, int(n.log.commit-a.delivered), bytesMax)
	default:
		a.pendingLoad = LoadRequest{From: from, To: min(n.log.commit, n.log.tail.first()-1), BytesMax: n.applyLoadBytes(bytesMax)}
		n.out.Load = append(n.out.Load, a.pendingLoad)
		return nil
	}
	a.delivered += Index(len(es))
	return es
}

// loadedForApply stores committed entries that the driver has read from disk, so that the next Output can
// pass them to the state machine. It ignores l unless l is the response to the outstanding load request.
func (n *Node) loadedForApply(l Loaded) {
	a := &n.applier
	if a.pendingLoad != l.Request || a.pendingLoad == (LoadRequest{}) {
		return
	}
	a.pendingLoad = LoadRequest{}
	if l.Compacted {
		panic(fmt.Sprintf("raft: log compacted past unapplied entry %d", l.Request.From))
	}
	if len(l.Entries) > int(l.Request.To-l.Request.From)+1 || !n.log.matches(l.Request.From, l.Entries) {
		panic(fmt.Sprintf("raft: requested entries [%d, %d], loaded %s", l.Request.From, l.Request.To, entryRange(l.Entries)))
	}
	a.loaded = l.Entries
}

// Applied reports that the state machine has applied all entries up to index i. i must not exceed
// the last index returned in Output.Apply or Output.Restore. An index below an earlier report is
// ignored.
func (n *Node) Applied(i Index) {
	a := &n.applier
	if i > a.delivered {
		panic(fmt.Sprintf("raft: applied index %d exceeds the last entry returned for applying, %d", i, a.delivered))
	}
	a.applied = max(a.applied, i)
	n.evictApplied()
}

// Loaded delivers the driver's response to a request in Output.Load. The entries must begin at the
// request's From, and may be fewer than requested.
func (n *Node) Loaded(l Loaded) {
	if l.Request.Member == 0 {
		n.loadedForApply(l)
		return
	}
	if n.role == Leader {
		n.loadedForPeer(l)
	}
}

// Compact tells the Node that the driver has saved the snapshot that meta describes, and has discarded a prefix
// of the log. The log now starts at index `first`, which must be at most meta.Last.Index+1. The snapshot must
// cover only entries that this member has both applied and made durable in its own log.
func (n *Node) Compact(meta SnapshotMeta, first Index) {
	if n.applier.restore != nil || n.writer.reset != nil || first <= n.log.first() {
		return // already compacted, or replaced by a snapshot from the leader
	}
	if i := min(n.applier.applied, n.writer.persisted); first > meta.Last.Index+1 || meta.Last.Index > i {
		panic(fmt.Sprintf("raft: compact to %d with a snapshot up to %s; applied and durable up to %d", first, meta.Last, i))
	}
	n.log.compact(first)
	n.configs.compact(first - 1)
}
