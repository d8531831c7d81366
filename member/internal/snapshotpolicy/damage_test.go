package snapshotpolicy

import (
	"testing"

	"github.com/holdfast-db/holdfast/raft"
)

// A snapshot repairs the WAL only if the snapshot covers the corrupt entries, also if it is the member's first.
func TestFirstSnapshotWaitsForCorruptEntries(t *testing.T) {
	const corrupt = 5
	var s script
	s.start(0)
	p := New(s.policy.cfg, Start{})
	p.Damaged(raft.EntryID{}, corrupt)
	for applied := raft.Index(1); applied <= corrupt; applied++ {
		m := &Member{First: 1, Persisted: 10, Last: 10, Delivered: applied, Applied: applied}
		p.Applied(applied, State{})
		if why := p.Due(m); (why != NotDue) != (applied == corrupt) {
			t.Errorf("entry %d is corrupt; after entry %d, the reason for a snapshot is %q", corrupt, applied, why)
		}
	}
}
