package api

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
)

// The cached order agrees with a scan, whichever calls ask, and even if their views arrive out of order.
func TestQueueOrderAgreesWithScan(t *testing.T) {
	s, random := newTester(t), rand.New(rand.NewPCG(1, 0))
	order := &queueOrder{name: []byte("q")}
	var views []*state.View
	for range 3000 {
		key := fmt.Sprint("q/", random.IntN(6))
		if random.IntN(2) == 0 {
			s.put(key, "")
		} else {
			s.apply(&mvcc.DeleteRangeRequest{Key: []byte(key)})
		}
		views = append(views[max(len(views)-8, 0):], s.b.state.View())
		view := views[random.IntN(len(views))]
		queue, err := view.KV.Range(&mvcc.RangeRequest{Key: []byte("q"), End: []byte("r"), SortOrder: mvcc.SortAscend, SortTarget: mvcc.SortByCreate})
		if ok(s, queue, err).Count == 0 {
			continue
		}
		place := random.IntN(len(queue.KVs))
		ahead := order.ahead(view, &queue.KVs[place])
		older := slices.ContainsFunc(queue.KVs[:place], func(kv mvcc.KeyValue) bool { return string(kv.Key) == string(ahead) })
		if !older && (place != 0 || ahead != nil) {
			t.Fatalf("%q is reported ahead of place %d in %v", ahead, place, queue.KVs)
		}
	}
}
