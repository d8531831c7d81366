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

// An operation pays for its keys at any position in a transaction, both in the estimate and after it has run.
func TestCostOfOperationCountsInEveryBranch(t *testing.T) {
	success := func(op mvcc.Op) *mvcc.TxnRequest { return &mvcc.TxnRequest{Success: []mvcc.Op{op}} }
	failure := func(op mvcc.Op) *mvcc.TxnRequest {
		exists := mvcc.Compare{Key: []byte("absent"), Op: mvcc.CompareGreater}
		return &mvcc.TxnRequest{Compare: []mvcc.Compare{exists}, Failure: []mvcc.Op{op}}
	}
	costs := func(keys int, txn *mvcc.TxnRequest) (estimated, actual time.Duration) {
		f := newFixture(t)
		for i := range keys {
			f.must(put(fmt.Sprint("k", i), "v", 0))
		}
		estimated, _ = new(Estimator).Estimate(AppendBody(nil, txn), f.State)
		f.must(txn)
		actual, _ = f.Cost()
		return estimated, actual
	}
	for name, c := range map[string]struct {
		op     mvcc.Op
		perKey time.Duration // at least
	}{
		"a range":  {mvcc.Op{Range: &mvcc.RangeRequest{Key: []byte("k"), End: []byte("l")}}, keyCost},
		"a delete": {mvcc.Op{Delete: &mvcc.DeleteRangeRequest{Key: []byte("k"), End: []byte("l")}}, changeCost},
	} {
		for place, txn := range map[string]*mvcc.TxnRequest{
			"the success branch":      success(c.op),
			"the failure branch":      failure(c.op),
			"a nested success branch": failure(mvcc.Op{Txn: success(c.op)}),
			"a nested failure branch": success(mvcc.Op{Txn: failure(c.op)}),
		} {
			fewEstimated, few := costs(10, txn)
			manyEstimated, many := costs(30, txn)
			if want := 20 * c.perKey; manyEstimated-fewEstimated < want || many-few < want {
				t.Errorf("%s in %s: 20 more keys add %v to the estimate and %v to the cost, want at least %v",
					name, place, manyEstimated-fewEstimated, many-few, want)
			}
		}
	}
}
