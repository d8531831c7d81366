package snapshotpolicy

import (
	"testing"

	"github.com/holdfast-db/holdfast/raft"
)

// Two snapshots installed in a row: the files before the second one stay until
// the state machine, which may still read the first, stands at the second.
func TestInstalledSnapshotStaysUntilRead(t *testing.T) {
	var p Policy
	for _, i := range []raft.Index{10, 20} {
		p.Restored(raft.SnapshotMeta{Last: raft.EntryID{Term: 1, Index: i}})
	}
	for _, c := range []struct{ applied, retired raft.Index }{{5, 0}, {10, 0}, {20, 20}, {21, 0}} {
		got := p.Applied(c.applied, State{}).Retire.Index
		if got != c.retired {
			t.Errorf("applied %d: files before %d go, want %d", c.applied, got, c.retired)
		}
	}
}

// A peer's snapshot takes the place of a log whose damaged part reached further, with entries
// that were never committed. The member can send it at once.
func TestInstalledSnapshotEndsDamage(t *testing.T) {
	var p Policy
	p.Damaged(raft.EntryID{}, 900)
	out := p.Restored(raft.SnapshotMeta{Last: raft.EntryID{Index: 500, Term: 2}})
	if p.needsRepair() || p.damage.found() || out.Healed.Places != 1 {
		t.Errorf("still damaged: %+v, healed %+v", p.damage, out.Healed)
	}
}

// A full follower has freed space for its own snapshot, and then accepts the leader's snapshot. The reset of its WAL needs
// that space, so the reservation must end, although the WAL is long enough for another snapshot.
func TestNoSnapshotOfReplacedState(t *testing.T) {
	var s script
	s.start(mib)
	p, m := s.policy, &s.Member
	m.SinceSnapshot = 300 * mib
	m.Persisted = 300
	s.apply(299)
	p.Reclaimed(Reclaimed{Freed: true, Reserved: true, Newest: metaAt(1)}, m.Now)
	if why := p.Due(m); why == NotDue {
		t.Fatal("no snapshot is due before the leader's snapshot arrives")
	}

	m.Stuck = true
	m.First = 401
	m.Last = 400
	if why := p.Due(m); why != NotDue {
		t.Errorf("a snapshot of the replaced state is due: %s", why)
		p.Begin(m, why)
	}
	if !p.EndReservation(m).ResumeGrowing {
		t.Error("the WAL may not grow")
	}
}
