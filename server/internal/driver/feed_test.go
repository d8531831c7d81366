package driver

import (
	"context"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/member/feed"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// loggedMember has applied entry 6 of term 2.
type loggedMember struct {
	feedMember
	logs [][]raft.Entry // the WAL at each read; the last stays
}

func (*loggedMember) appliedState(context.Context, bool) (appliedState, error) {
	return appliedState{Position: feed.Position{Cluster: 1, Lineage: 1, Index: 6, Term: 2, Stamp: 50, HashFormat: 4, Hash: 60}, stamps: raft.Stamps{{Index: 1, Value: 50}}}, nil
}

func (*loggedMember) snapshotCovers(uint64) bool { return false }

func (m *loggedMember) Copies(_ context.Context, w wal.Wanted) ([]raft.Entry, error) {
	log := slices.Clone(m.logs[0])
	m.logs = m.logs[min(1, len(m.logs)-1):]
	if w.End.Index != 0 && !slices.ContainsFunc(log, func(e raft.Entry) bool { return e.ID() == w.End }) {
		return nil, nil
	}
	return slices.DeleteFunc(log, func(e raft.Entry) bool { return e.Index < w.First || e.Index > w.Last }), nil
}

func TestFeedSendsOnlyCommittedEntriesOfTheSameHistory(t *testing.T) {
	log := func(term raft.Term, indexes ...raft.Index) [][]raft.Entry {
		var entries []raft.Entry
		for _, i := range indexes {
			entries = append(entries, raft.Entry{Index: i, Term: term, CRC: uint32(i)})
		}
		return [][]raft.Entry{entries}
	}
	type position = feed.Position
	whole, compacted, same := log(2, 3, 4, 5, 6, 7), log(2, 4, 5, 6), func(*position) {}
	for _, c := range []struct {
		name     string
		logs     [][]raft.Entry
		change   func(*position)
		relation feed.Relation
		entries  int
	}{
		{"entry 7 is uncommitted", whole, same, feed.Continues, 3},
		{"a deposed leader's entries are still in the WAL", append(slices.Repeat(log(1, 4, 5, 6), 4), whole...), same, feed.Continues, 3},
		{"compacted up to the position", compacted, same, feed.Continues, 3},
		{"compacted further", log(2, 5, 6), same, feed.Gap, 0},
		{"entry 5 is corrupt", log(2, 3, 4, 6), same, feed.Continues, 1},
		{"other cluster", whole, func(p *position) { p.Cluster++ }, feed.Foreign, 0},
		{"other lineage", whole, func(p *position) { p.Lineage++ }, feed.Foreign, 0},
		{"other leader in the same term", compacted, func(p *position) { p.Stamp++ }, feed.Foreign, 0},
		{"other entry of the same leader", whole, func(p *position) { p.CRC++ }, feed.Foreign, 0},
		{"other state", whole, func(p *position) { p.Index, p.CRC, p.HashFormat = 6, 0, 4 }, feed.Foreign, 0},
		{"the archive is ahead", whole, func(p *position) { p.Index, p.CRC = 7, 7 }, feed.Foreign, 0},
		{"no stamp", whole, func(p *position) { p.Stamp = 0 }, feed.Continues, 3},
		{"no proof", compacted, func(p *position) { p.Stamp = 0 }, feed.Foreign, 0},
	} {
		after := position{Cluster: 1, Lineage: 1, Index: 3, Term: 2, Stamp: 50, CRC: 3}
		c.change(&after)
		source := feedSource{member: &loggedMember{logs: c.logs}, timeout: time.Minute}
		r, err := source.Next(t.Context(), feed.Request{After: after})
		if err != nil || r.Relation != c.relation || len(r.Entries) != c.entries || r.Current != (r.End.Index == 6) ||
			slices.ContainsFunc(r.Entries, func(e raft.Entry) bool { return e.Term != 2 }) {
			t.Errorf("%s: %+v, %v", c.name, r, err)
		}
	}
}

func TestFeedSendsABacklogBeforeTheBase(t *testing.T) {
	member := &loggedMember{logs: [][]raft.Entry{{{Index: 4, Term: 2, Data: make([]byte, feedBytes)}, {Index: 6, Term: 2}}}}
	source := feedSource{member: member, timeout: time.Minute, base: io.NopCloser(strings.NewReader("base"))}
	r, err := source.Next(t.Context(), feed.Request{After: feed.Position{Cluster: 1, Lineage: 1, Index: 3, Term: 2, Stamp: 50}})
	if err != nil || r.Current || len(r.Entries) != 1 || len(r.Base) != 0 {
		t.Fatalf("with a backlog: %+v, base %q, %v", r.Status, r.Base, err)
	}
	if r, err = source.Next(t.Context(), feed.Request{After: r.End}); err != nil || r.Relation != feed.Gap || string(r.Base) != "base" {
		t.Errorf("at a gap: %+v, base %q, %v", r.Status, r.Base, err)
	}
}
