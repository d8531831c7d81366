package raft_test

import (
	"testing"

	"github.com/holdfast-db/holdfast/raft"
)

// A snapshot may replace the durable log only if the snapshot is beyond that log, reaches the commit index in the hung write,
// and covers only applied entries. The next write then holds the snapshot and all later entries.
func TestSkipTo(t *testing.T) {
	const durable, applied, last = 3, 7, 9
	for hungCommit, lowest := range map[raft.Index]raft.Index{1: durable + 1, 5: 5} {
		for i := range raft.Index(last + 2) {
			s := newSingleNode(t, diskWith(3, 1, 1, 1, 1))
			s.hold = true
			s.receive(2, raft.Message{Type: raft.AppendEntries, Term: 1, Prev: raft.EntryID{Term: 1, Index: durable}, Entries: entries(1, 4, 6), Commit: hungCommit})
			s.receive(2, raft.Message{Type: raft.AppendEntries, Term: 1, Prev: raft.EntryID{Term: 1, Index: 6}, Entries: entries(1, 7, last), Commit: applied})
			meta := raft.SnapshotMeta{Last: raft.EntryID{Term: 2, Index: i}, Config: s.node.ConfigurationAt(i)}
			if s.node.SkipTo(meta) {
				t.Fatalf("the log skips to %s, which it doesn't contain", meta.Last)
			}
			meta.Last.Term = 1
			want := lowest <= i && i <= applied
			if got := s.node.SkipTo(meta); got != want || s.node.ResetDue() != want {
				t.Fatalf("commit index %d in the hung write: SkipTo(%d) is %t, ResetDue is %t", hungCommit, i, got, s.node.ResetDue())
			}
			s.complete()
			next := s.complete()
			if want && (next.Reset == nil || next.Reset.Last != meta.Last || len(next.Entries) != int(last-i)) {
				t.Errorf("after SkipTo(%d), the next write is %s", i, describeWrite(&next))
			}
			if st := s.node.Status(); st.Persisted != last || st.Applied != applied {
				t.Errorf("after SkipTo(%d), %d entries are durable and %d are applied", i, st.Persisted, st.Applied)
			}
		}
	}
}
