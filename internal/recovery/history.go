package recovery

import (
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// History summarizes a disk, so that two members can tell whether their logs have a common
// past. Cluster IDs, terms and indexes can't tell: all of them repeat after data was lost.
type History struct {
	Disk Disk
	// Lineage is the ID in the newest configuration, or 0. Established: the member knows
	// that the lineage is committed, and that this disk belongs to it.
	Lineage     uint64
	Established bool
	Forced      bool // the lineage began with --force-new-cluster
	// LineageIndex is that of the entry that began the lineage, or resumed it after disks were reverted.
	LineageIndex raft.Index
	// Restored: the data came from a backup, and no leader has continued it yet.
	Restored bool
	// RevisionFloor is the revision that the first leader must reach. It is 0 unless Restored.
	RevisionFloor uint64
	// Halted: the member has found that a leader's log contradicts its own.
	Halted bool
	Commit raft.EntryID
	Stamps raft.Stamps // up to Commit
	// Bound are the disks that the newest configuration binds.
	Bound []Disk
	// Standing is nil unless the member waits with intact data because disks were reverted.
	Standing *Standing
}

// Disk identifies a member's data directory, and every copy of it.
type Disk struct {
	Member      raft.NodeID
	Incarnation raft.Incarnation
}

// Bounds on the lists of a History, which must fit into a Hello.
const (
	stampsMax = 64
	boundMax  = 48
)

// HistoryOf summarizes a member's log.
func HistoryOf(st *raft.Status) *History {
	config := &st.Config.Config
	h := &History{
		Disk: Disk{st.ID, st.Incarnation}, Lineage: config.Lineage.ID, LineageIndex: config.Lineage.Index, Established: st.Lineage() != 0,
		Forced: config.Lineage.Origin == raft.Forced, Restored: st.Config.At.Index == 0 && st.First > 1, Halted: st.Conflict != 0,
		Commit: raft.EntryID{Term: st.CommitTerm, Index: st.Commit}, Stamps: st.Stamps.UpTo(st.Commit).Newest(stampsMax),
	}
	if h.Restored {
		h.RevisionFloor = config.Lineage.RevisionFloor
	}
	for _, m := range config.Members {
		if m.Incarnation != 0 && (len(h.Bound) < boundMax-1 || m.ID == st.ID) {
			h.Bound = append(h.Bound, Disk{m.ID, m.Incarnation})
		}
	}
	return h
}

// Relation is the result of comparing two histories.
type Relation uint8

const (
	// Same: as far as they are committed, one log is a prefix of the other.
	Same Relation = iota
	// Foreign: the logs are of different lineages, or nothing proves a common past.
	Foreign
	// Conflict: the logs have a common past, and have committed different entries since.
	Conflict
)

// Relate compares the histories of two members with the same cluster ID. It is symmetric. A
// nil peer runs a release without lineages, so it can't belong to a cluster that has a lineage.
func Relate(own, peer *History) Relation {
	switch {
	case peer == nil && own.Established:
		return Foreign
	case peer == nil:
		return Same
	}
	common, differ := commonPast(own, peer), diverged(own, peer)
	switch {
	case differ && common:
		return Conflict
	case differ, own.restoredOver(peer), peer.restoredOver(own):
		return Foreign
	case common, own.newcomer(), peer.newcomer():
		return Same
	}
	return Foreign
}

// commonPast looks for a random number that both logs contain: the lineage ID or, since older
// clusters have none, an incarnation. A forced lineage has left its predecessor on purpose.
func commonPast(a, b *History) bool {
	if a.Lineage != 0 && a.Lineage == b.Lineage {
		return true
	}
	return !a.Forced && !b.Forced && slices.ContainsFunc(a.Bound, func(d Disk) bool { return slices.Contains(b.Bound, d) })
}

// diverged reports whether the committed parts of two logs are proven to differ.
func diverged(a, b *History) bool {
	outOfOrder := func(x, y raft.EntryID) bool { return x.Index <= y.Index && x.Term > y.Term }
	return a.Halted || b.Halted ||
		a.Established && b.Established && a.Lineage != b.Lineage ||
		outOfOrder(a.Commit, b.Commit) || outOfOrder(b.Commit, a.Commit) ||
		a.Stamps.Differ(b.Stamps, min(a.Commit.Index, b.Commit.Index))
}

// resumedSince reports whether the lineage has resumed from reverted disks since the other log.
func (h *History) resumedSince(other *History) bool {
	return h.Lineage == other.Lineage && h.LineageIndex > other.LineageIndex
}

// newcomer reports whether the disk is empty, or only holds a copy of entries from before its time.
func (h *History) newcomer() bool { return !h.Established && !slices.Contains(h.Bound, h.Disk) }

// restoredOver reports whether a backup has replaced this member's disk in the other's cluster.
// A rejoin would silently undo that restore.
func (h *History) restoredOver(other *History) bool {
	return h.Restored && slices.ContainsFunc(other.Bound, func(d Disk) bool { return d.Member == h.Disk.Member && d != h.Disk })
}
