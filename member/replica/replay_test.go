package replica

import (
	"fmt"
	"slices"
	"testing"

	"github.com/holdfast-db/holdfast/mvcc"
)

func TestOnlyReplayProgressAreCounted(t *testing.T) {
	c := newCluster(t, 1, nil)
	m := c.leader()
	for range 5 {
		m.mustPut("k", "v")
	}
	if n := m.r.ReplayProgress(); n != 0 {
		t.Errorf("a new member has replayed %d commands, want 0", n)
	}
	m.crash()
	m.start()
	c.leader().mustPut("k", "later")
	if n := m.r.ReplayProgress(); n != 5 {
		t.Errorf("a restarted member has replayed %d commands, want 5", n)
	}
}

// One transaction can take longer than a liveness probe waits.
func TestReplayAdvancesWithinCommand(t *testing.T) {
	c := newCluster(t, 1, nil)
	m := c.leader()
	fill := &mvcc.TxnRequest{}
	for i := range 10_000 {
		fill.Success = append(fill.Success, mvcc.Op{Put: &mvcc.PutRequest{Key: fmt.Append(nil, "k", i)}})
	}
	all := mvcc.Compare{Key: []byte("k"), End: []byte("l"), Op: mvcc.CompareGreater}
	m.ask(write(fill))
	m.ask(write(&mvcc.TxnRequest{Compare: slices.Repeat([]mvcc.Compare{all}, 10)}))
	m.crash()
	m.start()
	c.leader()
	if n := m.r.ReplayProgress(); n < 25 {
		t.Errorf("the replay advanced %d times for 110,000 keys, want at least 25", n)
	}
}
