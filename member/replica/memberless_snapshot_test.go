package replica

import (
	"testing"

	"github.com/holdfast-db/holdfast/raft"
)

func TestSnapshotWithoutMembersIsNotFatal(t *testing.T) {
	r := newCluster(t, 1, func(*Config) {}).leader().r
	meta := raft.SnapshotMeta{Last: raft.EntryID{Index: 1, Term: r.Core.node.Term()}}
	if err := r.Log.compact(compactEvent{Meta: meta, Oldest: meta, First: 2}, new(Output)); err != nil {
		t.Error(err)
	}
	r.Log.reclaiming = new(reclamation)
	if err := r.Log.release(meta, new(Output)); err != nil {
		t.Errorf("on a full disk: %v", err)
	}
}
