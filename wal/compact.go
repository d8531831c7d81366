package wal

import (
	"cmp"
	"fmt"

	"github.com/holdfast-db/holdfast/raft"
)

// Compact discards a prefix of the log, keeping the entries with index >= first. meta describes the oldest
// snapshot that the caller keeps, which must already be durable. Once the superblock records meta, [Open]
// returns it as Recovered.Snapshot.
//
// Read returns [ErrCompacted] for the discarded entries at once. Their disk space is reclaimed later, in
// whole segments, by background jobs (see [Log.RunJobs]) that first record the log's new start durably.
// A later Open may therefore return some of the discarded entries again.
//
// With Raft, meta.Config must be [raft.Node.ConfigurationAt] of meta.Last.Index. Compact returns [ErrInvalid] and changes
// nothing if an empty or outdated configuration would drop a member that the log records, or if [Create] would refuse meta.
//
// Compact panics if:
//   - meta is older than the snapshot that the log already depends on;
//   - meta.Last is not the index and term of an entry in the log, or of the entry just before the first;
//   - first is greater than meta.Last.Index+1.
func (l *Log) Compact(meta raft.SnapshotMeta, first raft.Index) error {
	if err := l.usable(); err != nil {
		return err
	}
	l.checkCompact(meta.Last, first)
	if err := cmp.Or(verifySnapshot(meta), l.verifyMembersKept(meta)); err != nil {
		return err
	}
	l.state.snapshot = meta
	l.state.compact(first)
	for _, s := range l.segments {
		if s.base < first && s.seq > l.super.start {
			l.super.start = s.seq
		}
	}
	l.stats.BytesSinceSnapshot = 0
	l.due.super = true
	return nil
}

// checkCompact panics if the arguments of Compact break one of its rules.
func (l *Log) checkCompact(last raft.EntryID, first raft.Index) {
	switch term, inLog := l.state.term(last.Index); {
	case last.Index < l.state.snapshot.Last.Index:
		panic(fmt.Sprintf("wal: Compact: the snapshot must not be older than the previous one: got index %d after index %d", last.Index, l.state.snapshot.Last.Index))
	case !inLog:
		panic(fmt.Sprintf("wal: Compact: the snapshot's last entry must be in the log: got index %d, want %d to %d", last.Index, l.state.prev.Index, l.state.last.Index))
	case term != last.Term:
		panic(fmt.Sprintf("wal: Compact: the snapshot's term must match the log: got term %d, but entry %d has term %d", last.Term, last.Index, term))
	case first > last.Index+1:
		panic(fmt.Sprintf("wal: Compact: only entries that the snapshot covers can be discarded: got first %d, want at most %d", first, last.Index+1))
	}
}
