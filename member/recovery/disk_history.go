package recovery

import (
	"slices"

	"github.com/holdfast-db/holdfast/member/internal/fork"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/wal"
)

// diskStatus reconstructs as much of the Raft status as possible from the WAL and the snapshot directory dir of a
// stopped member. The disk may be damaged. If dir is nil, no snapshot is read.
func diskStatus(log *wal.Salvage, dir *snapshot.Dir) raft.Status {
	rec := log.Recovered()
	base := newestMeta(fork.Of(log), dir)
	st := raft.Status{
		ID: raft.NodeID(rec.Member), Incarnation: rec.Incarnation, First: rec.First, Last: rec.Last,
		Config: base.Config, Committed: base.Config, Stamps: base.Stamps,
	}
	commit := base.Last
	if i := min(rec.HardState.Commit, knownEnd(log, rec, base)); i > commit.Index {
		commit = raft.EntryID{Term: fork.TermAt(rec, i), Index: i}
	}
	st.Commit, st.CommitTerm = commit.Index, commit.Term
	for _, i := range replica.StampIndexes(rec, base) {
		if e := fork.EntryAt(log, i); e != nil {
			st.Stamps = st.Stamps.With(e)
		} else if i <= commit.Index {
			st.Stamps = raft.Stamps{{Index: i}}
		}
	}
	for _, c := range knownConfigs(log, rec) {
		if c.At.Index > st.Config.At.Index {
			st.Config = c
		}
		if c.At.Index > st.Committed.At.Index && c.At.Index <= rec.HardState.Commit {
			st.Committed = c
		}
	}
	// If the superblock, which stores the disk's ID (incarnation), is lost, take the ID from the configuration.
	if own, listed := st.Config.Config.Find(st.ID); listed && st.Incarnation == 0 {
		st.Incarnation = own.Incarnation
	}
	return st
}

// knownEnd returns the last index up to which the WAL's terms and stamps are known. A stamp is a random value that
// identifies a term's leader. The search starts at base.Last, the end of the snapshot.
//
// The search normally stops at a corrupt range, which may hide a new term or stamp. But once the cluster has a
// history ID (lineage), only the first entry of a term carries a stamp. From then on, a corrupt range in which no
// term begins hides neither, and is skipped.
func knownEnd(log *wal.Salvage, rec *wal.Recovered, base raft.SnapshotMeta) raft.Index {
	end := log.End(base.Last)
	for _, f := range log.Faults {
		hasLineage := func(c raft.ConfigAt) bool { return c.Config.Lineage.ID != 0 && c.At.Index < f.First }
		if f.First != end.Index+1 || !hasLineage(base.Config) && !slices.ContainsFunc(rec.Configs, hasLineage) {
			continue
		}
		if next := fork.EntryAt(log, f.Last+1); next != nil && next.Term == end.Term || f.Known() && f.Terms[len(f.Terms)-1] == end.Term {
			end = log.End(raft.EntryID{Term: end.Term, Index: f.Last})
		}
	}
	return end.Index
}

// knownConfigs returns the configurations in the WAL. If the WAL is corrupt, the newest configuration entry may
// be unreadable, so the result also includes the superblock's copy of that configuration.
func knownConfigs(log *wal.Salvage, rec *wal.Recovered) []raft.ConfigAt {
	if log.Corrupt != nil && len(rec.Active.Config.Members) > 0 {
		return append(rec.Configs, rec.Active)
	}
	return rec.Configs
}

// newestMeta returns the metadata of the newest readable snapshot that ends within the log's range and history.
// If there is no such snapshot, it returns the copy of the snapshot metadata that the WAL stores. That copy lacks the
// stamps ([raft.Stamp]), so they are marked as unknown.
func newestMeta(log *fork.Log, dir *snapshot.Dir) raft.SnapshotMeta {
	rec := log.Recovered
	var infos []snapshot.Info
	if dir != nil {
		infos, _ = dir.List() // on an error, use the WAL's metadata
	}
	for _, info := range slices.Backward(infos) {
		if info.Last.Index+1 < rec.First || info.Last.Index > rec.Last {
			continue
		}
		if meta, ok := fork.ReadMeta(dir, info.Last); ok && log.Check(dir, meta) == nil {
			return meta
		}
	}
	meta := rec.Snapshot
	if unknown := max(meta.Last.Index, rec.Prev.Index); unknown > 0 {
		meta.Stamps = raft.Stamps{{Index: unknown}}
	}
	return meta
}
