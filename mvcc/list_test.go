package mvcc

import (
	"fmt"
	"slices"
	"testing"
)

// A range with a limit doesn't go through the thousands of deleted keys before the first one that exists.
func TestRangePassesOverDeletedKeys(t *testing.T) {
	s := NewStore(Options{})
	const keys = 10_000
	for i := range keys {
		s.Put(&PutRequest{Key: fmt.Appendf(nil, "%05d", i)}, nil)
	}
	s.DeleteRange(&DeleteRangeRequest{Key: []byte("0"), End: []byte("09999")}, nil)
	for rev, want := range map[int64]int{s.Revision(): 3 * nodeMax, s.Revision() - 1: 1} {
		visited := 0
		s.tree.ascendLive(span{open: true}, rev, func(it *item) bool {
			visited++
			return !it.liveAt(rev)
		})
		if visited > want {
			t.Errorf("%d keys were visited at %d, want at most %d", visited, rev, want)
		}
	}
}

// A descending range passes over deleted keys too.
func TestDescendingRangePassesOverDeletedKeys(t *testing.T) {
	const keys = 2000
	s := numberedStore(t, keys)
	if _, err := s.DeleteRange(&DeleteRangeRequest{Key: numberedKey(1), End: numberedKey(keys)}, nil); err != nil {
		t.Fatal(err)
	}
	visited := 0
	s.tree.descendLive(span{open: true}, s.Revision(), func(it *item) bool {
		visited++
		return it.tombstone()
	})
	if visited > nodeMax {
		t.Errorf("%d keys were visited, want at most the %d keys of one leaf", visited, nodeMax)
	}
}

func TestListStopsAtItsLimitOrOnRequest(t *testing.T) {
	const limit = 3
	list, err := numberedStore(t, 200).View().List(&RangeRequest{Key: []byte("k/"), End: []byte("k0"), Limit: limit})
	if err != nil {
		t.Fatal(err)
	}
	for _, wanted := range []int{1, 100} {
		var got []int64
		list.Each(func(kv *KeyValue) bool {
			got = append(got, kv.ModRevision)
			return len(got) < wanted
		})
		if want := []int64{2, 3, 4}[:min(wanted, limit)]; !slices.Equal(got, want) {
			t.Errorf("a caller that wants %d keys gets the revisions %v, want %v", wanted, got, want)
		}
	}
}
