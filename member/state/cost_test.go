package state

import (
	"fmt"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/mvcc"
)

// The store counts a range without visiting its keys, so admission control must not charge a client for those keys.
func TestCostOfRangeGrowsOnlyWithReadKeys(t *testing.T) {
	cost := func(keys int, q mvcc.RangeRequest) time.Duration {
		f := newFixture(t)
		for i := range keys {
			f.must(put(fmt.Sprint("k", i), "v", 0))
		}
		q.Key = []byte("k")
		q.End = []byte("l")
		f.must(&mvcc.TxnRequest{Success: []mvcc.Op{{Range: &q}}})
		last, _ := f.Cost()
		return last
	}
	for name, c := range map[string]struct {
		request mvcc.RangeRequest
		grows   bool
	}{
		"all keys": {mvcc.RangeRequest{}, true},
		"a limit":  {mvcc.RangeRequest{Limit: 5}, false},
		"a count":  {mvcc.RangeRequest{CountOnly: true}, false},
	} {
		if few, many := cost(10, c.request), cost(100, c.request); (many > few) != c.grows {
			t.Errorf("%s: %v with 10 keys, and %v with 100", name, few, many)
		}
	}
}
