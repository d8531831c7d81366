package wal

import (
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// checkComplete runs after replay, and returns a *[CorruptError] unless the log continues from its snapshot,
// reaches its commit index, and has no corrupt entries. If the snapshot covers all corrupt entries, they are
// harmless, and checkComplete compacts them away.
func (r *replay) checkComplete() error {
	s := &r.state
	if newer := r.super.snapshot; newer.Last.Index > s.snapshot.Last.Index && s.contains(newer.Last) {
		s.snapshot = newer // the log was compacted after its last snapshot installation
	}
	snap := s.snapshot.Last
	if n := len(s.faults); n > 0 && s.faults[n-1].Last <= snap.Index && s.snapshotMatchesLog() {
		for _, f := range s.faults {
			r.damage = append(r.damage, Damage{File: f.File, Offset: f.Offset,
				What: fmt.Sprintf("entries %d to %d are damaged; the snapshot at %v covers them", f.First, f.Last, snap)})
		}
		s.compactToSnapshot(s.snapshot)
	}
	if len(s.faults) > 0 || r.truncatedReason != "" || len(r.foreign) > 0 {
		return r.corruptError(r.truncatedReason)
	}
	// The log must continue from its snapshot without a hole. Skip this check if the superblock is lost
	// (version 0, see replayWithoutSuper), because the snapshot is then unknown.
	if s.prev.Index > snap.Index && r.super.version > 0 {
		return r.corruptError(fmt.Sprintf("the log starts after %v, but the snapshot it depends on ends at %v", s.prev, snap))
	}
	if s.last.Index < snap.Index {
		return r.corruptError(fmt.Sprintf("the log ends at %v, before the snapshot it depends on at %v", s.last, snap))
	}
	if s.hard.Commit > s.last.Index {
		return r.corruptError(fmt.Sprintf("entries up to %d were committed, but the log ends at %v", s.hard.Commit, s.last))
	}
	s.hard.Commit = max(s.hard.Commit, s.prev.Index, snap.Index)
	return nil
}

// snapshotMatchesLog reports whether the snapshot's last entry is in the log. If corruption has
// destroyed the term at that index, the entry is assumed to match, because the log was already based on
// this snapshot before the corruption.
func (s *state) snapshotMatchesLog() bool {
	last := s.snapshot.Last
	return s.prev.Index < last.Index && last.Index <= s.last.Index && (s.contains(last) || !s.termKnown(last.Index))
}

// compactToSnapshot discards all entries up to the snapshot's last entry, which must be in the log. Any
// corrupt entries in that range are no longer recorded as lost.
func (s *state) compactToSnapshot(meta raft.SnapshotMeta) {
	last := meta.Last
	var left []Fault
	for _, f := range s.faults {
		if f.First > last.Index {
			left = append(left, f)
		} else {
			left = append(left, f.without(f.First, last.Index)...)
		}
	}
	s.setTerms([]row{{id: last}}) // if the entry was corrupt, its recorded term may be a guess
	s.snapshot, s.faults = meta, left
	s.compact(last.Index + 1)
}

func (r *replay) corruptError(reason string) error {
	if len(r.foreign) > 0 {
		reason = r.foreignReason() // the cause of any other problem, and nothing that peers can repair
	}
	// Add the advice to check the disk only to a non-empty reason. An empty reason must stay empty,
	// because it signals that peers can repair the log (see CorruptError.Repairable).
	if reason != "" && (r.ioErrors || len(r.maybeNewest) > 0) {
		reason += "; " + checkDisk
	}
	return &CorruptError{Dir: r.dir, Reason: reason, Faults: slices.Clone(r.state.faults), Damage: slices.Clone(r.damage)}
}
