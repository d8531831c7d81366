package holdfastraft

import (
	"testing"

	"github.com/holdfast-db/holdfast/sim/consensus"
	"github.com/holdfast-db/holdfast/sim/consensus/harness"
)

func TestRandomFaults(t *testing.T) {
	r, err := harness.Check(t.Context(), Protocol, harness.Search{Seeds: 60})
	if err != nil || r.Failure != nil {
		t.Fatal(r, err)
	}
	for _, counter := range []string{"writes acknowledged", "reads served", "restarts", "log compactions", "snapshots installed"} {
		if r.Count[counter] == 0 {
			t.Errorf("the runs had no %s", counter)
		}
	}
}

// amnesiac ignores its disk after a restart.
type amnesiac struct{ node }

func (n *amnesiac) Start(host consensus.Host, config consensus.Config, _ []any) {
	n.node.Start(host, config, nil)
}

func TestLostDiskIsDetected(t *testing.T) {
	p := Protocol
	p.New = func() consensus.Node { return &amnesiac{} }
	if r, err := harness.Check(t.Context(), p, harness.Search{Seeds: 60, ShrinkRuns: -1}); err != nil || r.Failure == nil {
		t.Fatal(r, err)
	}
}
