package sim

import (
	"slices"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
)

func persist(term raft.Term, from raft.Index, terms ...raft.Term) *raft.Persist {
	p := &raft.Persist{HardState: raft.HardState{Term: term}}
	for i, t := range terms {
		p.Entries = append(p.Entries, raft.Entry{Index: from + raft.Index(i), Term: t})
	}
	return p
}

// TestShadowOutcomes: a crash leaves unfinished writes in order, each whole or
// not at all; entry by entry where each is synced by itself.
func TestShadowOutcomes(t *testing.T) {
	var s shadow
	s.begin([]*raft.Persist{persist(1, 1, 1, 1)})
	s.finish(0)
	second := persist(2, 2, 2, 2)
	second.Truncate = 2
	s.begin([]*raft.Persist{second, persist(2, 4, 2)})
	for _, c := range []struct {
		perEntry bool
		want     []raft.EntryID
	}{
		{false, []raft.EntryID{{Term: 1, Index: 2}, {Term: 2, Index: 3}, {Term: 2, Index: 4}}},
		{true, []raft.EntryID{{Term: 1, Index: 2}, {Term: 2, Index: 2}, {Term: 2, Index: 3}, {Term: 2, Index: 4}}},
	} {
		got := s.outcomes(c.perEntry)
		if len(got) != len(c.want) {
			t.Fatalf("per entry %v: %d outcomes, want %d", c.perEntry, len(got), len(c.want))
		}
		for i := range got {
			if got[i].end() != c.want[i] {
				t.Errorf("per entry %v: outcome %d ends at %v, want %v", c.perEntry, i, got[i].end(), c.want[i])
			}
		}
	}
	if s.end() != (raft.EntryID{Term: 1, Index: 2}) {
		t.Errorf("the shadow itself changed: %v", s.end())
	}
}

// TestShadowHolds: entries that a snapshot covers are held; truncated ones are
// not.
func TestShadowHolds(t *testing.T) {
	var s shadow
	reset := &raft.Persist{Reset: &raft.SnapshotMeta{Last: raft.EntryID{Term: 3, Index: 10}}}
	s.begin([]*raft.Persist{persist(1, 1, 1), reset, persist(4, 11, 3, 4)})
	s.finish(0)
	for id, want := range map[raft.EntryID]bool{
		{Term: 1, Index: 1}: true, {Term: 3, Index: 10}: true, {Term: 3, Index: 11}: true,
		{Term: 4, Index: 12}: true, {Term: 3, Index: 12}: false, {Term: 4, Index: 13}: false,
	} {
		if s.holds(id) != want {
			t.Errorf("holds(%v) = %v", id, !want)
		}
	}
}

// TestShadowFinish: a write that a full disk holds back stays unfinished, and
// all writes behind it.
func TestShadowFinish(t *testing.T) {
	var s shadow
	first, second := persist(1, 1, 1), persist(1, 2, 1)
	first.Write, second.Write = 7, 8
	s.begin([]*raft.Persist{first, second})
	if done := s.finish(7); len(done) != 1 || done[0] != first || s.last() != 1 || len(s.inflight) != 1 {
		t.Errorf("finished %d, log to %d, %d unfinished", len(done), s.last(), len(s.inflight))
	}
}

// A crash can leave any pending promise, but never less than a promise that was reported as durable.
func TestShadowPromises(t *testing.T) {
	states := []raft.HardState{{Term: 7, Vote: 1}, {Term: 8}, {Term: 8, Vote: 3}}
	s := shadow{hard: states[0], promises: states[1:]}
	for i, durable := range states {
		s.promised(durable)
		var got []raft.HardState
		for _, o := range s.outcomes(false) {
			got = append(got, o.hard)
		}
		if !slices.Equal(got, states[i:]) {
			t.Errorf("outcomes after %v is durable: got %v, want %v", durable, got, states[i:])
		}
	}
}
