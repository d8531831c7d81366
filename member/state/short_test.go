package state

import (
	"slices"
	"testing"

	"github.com/holdfast-db/holdfast/mvcc"
)

// TestShort: commands that name each of their keys are short, as long as they aren't many.
func TestShort(t *testing.T) {
	a, all := []byte("a"), []byte("z")
	put := &mvcc.PutRequest{Key: a}
	ops := func(op ...mvcc.Op) Body { return &mvcc.TxnRequest{Failure: op} }
	for name, test := range map[string]struct {
		body Body
		want bool
	}{
		"put":                 {put, true},
		"lease":               {&LeaseGrantRequest{ID: 7, TTL: 5}, true},
		"revocation":          {&LeaseRevokeRequest{ID: 7}, false},
		"compaction":          {&CompactRequest{Revision: 5}, false},
		"deletion":            {&mvcc.DeleteRangeRequest{Key: a}, false},
		"txn":                 {ops(mvcc.Op{Put: put}, mvcc.Op{Range: &mvcc.RangeRequest{Key: a}}, mvcc.Op{Delete: &mvcc.DeleteRangeRequest{Key: a}}), true},
		"txn, range":          {ops(mvcc.Op{Range: &mvcc.RangeRequest{Key: a, End: all}}), false},
		"txn, range deleted":  {ops(mvcc.Op{Delete: &mvcc.DeleteRangeRequest{Key: a, End: all}}), false},
		"txn, range compared": {&mvcc.TxnRequest{Compare: []mvcc.Compare{{Key: a, End: all}}}, false},
		"txn in a txn":        {ops(mvcc.Op{Txn: &mvcc.TxnRequest{}}), false},
		"txn, many puts":      {ops(slices.Repeat([]mvcc.Op{{Range: &mvcc.RangeRequest{Key: a}}}, shortOpsMax+1)...), false},
	} {
		command := Encoded{Body: AppendBody(nil, test.body)}
		if got := Short(AppendBatch(nil, []Encoded{command})); got != test.want {
			t.Errorf("%s: %t", name, got)
		}
		if Short(AppendBatch(nil, slices.Repeat([]Encoded{command}, shortOpsMax+1))) {
			t.Errorf("%s: many of them", name)
		}
	}
	if Short([]byte("no batch")) {
		t.Error("damaged bytes")
	}
}
