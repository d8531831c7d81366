package recovery

import (
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// History summarizes a disk, so that two members can determine whether their logs have a common past. Cluster
// IDs, terms and indexes are not enough, because all of them can repeat after data is lost.
type History struct {
	Disk Disk
	// Lineage is the random ID of the cluster's history ([raft.Lineage]) according to the newest configuration, or 0.
	// Established is true if the member knows that this ID is committed, and that this disk belongs to that history.
	Lineage     uint64
	Established bool
	Forced      bool // the lineage began with --force-new-cluster
	// Restored is true if the data came from a backup, and no leader has appended a configuration since.
	Restored bool
	// RevisionFloor is the minimum revision at which a cluster restored from a backup must continue. The first leader
	// raises the revision to this value. RevisionFloor is 0 unless Restored is set.
	RevisionFloor uint64
	// Halted is true if the member has found that a leader's log contradicts its own log.
	Halted bool
	Commit raft.EntryID
	Stamps raft.Stamps // random values that identify each term's leader, up to Commit
	// Bound lists the members whose disk ID (incarnation) is recorded in the newest configuration, with those IDs.
	Bound []Disk
}

// Disk identifies a member's data directory. A copy of the directory has the same Disk value.
type Disk struct {
	Member      raft.NodeID
	Incarnation raft.Incarnation
}

// stampsMax and boundMax limit the lengths of History.Stamps and History.Bound, so that an encoded History fits into
// the connection handshake (transport.Hello).
const (
	stampsMax = 64
	boundMax  = 48
)

// HistoryOf returns the History of the member whose Raft status is st.
func HistoryOf(st *raft.Status) *History {
	config := &st.Config.Config
	h := &History{
		Disk: Disk{st.ID, st.Incarnation}, Lineage: config.Lineage.ID, Established: st.Lineage() != 0,
		Forced: config.Lineage.Origin == raft.Forced, Halted: st.Conflict != 0,
		Commit: raft.EntryID{Term: st.CommitTerm, Index: st.Commit}, Stamps: st.Stamps.UpTo(st.Commit).Newest(stampsMax),
	}
	// A disk that has lost its superblock and its snapshots has no configuration at all.
	h.Restored = st.Config.At.Index == 0 && len(config.Members) > 0 && st.First > 1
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
	// Same means that the logs aren't known to differ, so the members may connect. It doesn't prove a common past:
	// one member may be new to the cluster.
	Same Relation = iota
	// Foreign means that the members must not connect, for one of these reasons:
	//   - The logs differ, and nothing proves a common past.
	//   - Both members already belong to a cluster, and nothing proves a common past.
	//   - One member was restored from a backup, and the other lists it with a different disk (see restoredOver).
	Foreign
	// Conflict means that the logs have a common past, but have since committed different entries.
	Conflict
)

// Relate compares the histories of two members with the same cluster ID. It is symmetric for non-nil arguments. A nil
// peer has sent no history in its roster, as etcd does.
func Relate(own, peer *History) Relation {
	if peer == nil {
		return Foreign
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

// commonPast reports whether both logs contain the same random ID, which proves a common past. That ID is the
// cluster's history ID (lineage) or, because older clusters have none, the ID of a member's disk (incarnation). Disk
// IDs are ignored after --force-new-cluster, which deliberately separates a cluster from its predecessor.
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

// newcomer reports whether the disk has not yet become part of a cluster. Either the disk is empty, or its log
// doesn't yet reach the configuration entry that records the disk's ID (incarnation).
func (h *History) newcomer() bool { return !h.Established && !slices.Contains(h.Bound, h.Disk) }

// restoredOver reports whether h's disk was restored from a backup, while the other history still lists h's member
// with a different disk. The member must not rejoin the other history's cluster automatically, because rejoining
// would silently undo the restore.
func (h *History) restoredOver(other *History) bool {
	return h.Restored && slices.ContainsFunc(other.Bound, func(d Disk) bool { return d.Member == h.Disk.Member && d != h.Disk })
}
