package mvcc_test

import (
	"math"
	"testing"

	"github.com/holdfast-db/holdfast/mvcc"
)

// etcd marks a revision bump with an empty row, which is in revision order with the other rows.
func TestRowsAroundARaise(t *testing.T) {
	x := newScript(t)
	x.put("a", "1")
	if err := x.s.Raise(100); err != nil {
		t.Fatal(err)
	}
	checkRows(t, x.s.View())
	x.put("b", "1")
	x.del("a", "")
	checkRows(t, x.s.View())
}

// A raise may use the lower half of all revisions, and leaves the upper half for later writes.
func TestRaiseLeavesRoomForWrites(t *testing.T) {
	const half = math.MaxInt64 / 2
	s := mvcc.NewStore(mvcc.Options{})
	if err := s.Raise(half); err == nil || s.Revision() != 1 {
		t.Errorf("a raise beyond the half: %v, at revision %d", err, s.Revision())
	}
	if err := s.Raise(half - 1); err != nil || s.Revision() != half {
		t.Errorf("a raise to the half: %v, at revision %d", err, s.Revision())
	}
}
