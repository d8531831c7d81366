package flexibleraft

import (
	"fmt"
	"testing"

	"github.com/holdfast-db/holdfast/sim"
	"github.com/holdfast-db/holdfast/sim/consensus/harness"
)

// The checks know no rule about quorums. These sizes lie on both sides of the boundary in a cluster of five.
func TestChecksFindUnsafeSizes(t *testing.T) {
	for _, c := range []struct {
		election, replication int
		safe                  bool
	}{
		{5, 1, true}, {4, 2, true}, {3, 4, true}, {0, 2, true}, {0, 5, true},
		{4, 1, false}, {3, 2, false}, {2, 4, false}, {2, 5, false},
	} {
		set := map[string]string{"Protocol.ElectionQuorum": fmt.Sprint(c.election), "Protocol.ReplicationQuorum": fmt.Sprint(c.replication)}
		search := harness.Search{Options: harness.Options{Nodes: 5, Set: set}, Seeds: 500, ShrinkRuns: -1}
		p := Protocol
		p.NotRaft = !c.safe // an unsafe size must cause harm that is visible without Raft's invariants
		if c.safe {
			search.Seeds = 10
		}
		r, err := harness.Check(t.Context(), p, search)
		if err != nil || c.safe != (r.Failure == nil) || !c.safe && r.Failure.Class != sim.Unsafe {
			t.Errorf("%+v: %v, %v", c, r, err)
		}
	}
}

func TestImpossibleSizes(t *testing.T) {
	for _, size := range []string{"-1", "4"} {
		o := harness.Options{Nodes: 3, Set: map[string]string{"Protocol.ReplicationQuorum": size}}
		if o.Validate(Protocol) == nil {
			t.Errorf("a quorum of %s among 3 members was accepted", size)
		}
	}
}
