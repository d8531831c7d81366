package raft_test

import (
	"slices"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
)

// The configuration that introduces a lineage carries a stamp. The configurations that inherit the lineage carry none.
func TestLineageIsTheFirstStamp(t *testing.T) {
	config := voters(3, 0)
	config.Lineage = raft.Lineage{ID: 77, Index: 2}
	var stamps raft.Stamps
	for i := raft.Index(2); i <= 4; i++ {
		stamps = stamps.With(&raft.Entry{Index: i, Term: 1, Type: raft.EntryConfig, Data: raft.AppendConfiguration(nil, config)})
	}
	if want := (raft.Stamps{{Index: 2, Value: 77}}); !slices.Equal(stamps, want) {
		t.Errorf("the stamps are %v, want %v", stamps, want)
	}
}

// A shortened list says which stamps it has lost, with a first value of 0. Otherwise a peer would take the loss for another history.
func TestShortenedStamps(t *testing.T) {
	all := raft.Stamps{{Index: 2, Value: 11}, {Index: 5, Value: 22}, {Index: 8, Value: 33}}
	cut := raft.Stamps{{Index: 5}, {Index: 8, Value: 33}}
	for name, c := range map[string]struct{ got, want raft.Stamps }{
		"the newest 4":                 {all.Newest(4), all},
		"the newest 3":                 {all.Newest(3), all},
		"the newest 2":                 {all.Newest(2), cut},
		"a prefix":                     {all.UpTo(7), all[:2]},
		"a prefix before the first":    {all.UpTo(1), nil},
		"a prefix with the lost part":  {cut.UpTo(7), cut[:1]},
		"a prefix up to the lost part": {cut.UpTo(5), cut[:1]},
		"a prefix in the lost part":    {cut.UpTo(3), raft.Stamps{{Index: 3}}},
		"the empty prefix":             {cut.UpTo(0), nil},
	} {
		if !slices.Equal(c.got, c.want) {
			t.Errorf("%s: got %v, want %v", name, c.got, c.want)
		}
	}
}
