package replica

import (
	"errors"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// A process that runs on a copy of member 1's disk is refused by the others. It ends, and
// its disk counts the starts as if it hadn't run: so a later start has the number of one
// that the original has used, and is found to have forgotten what came since.
func TestCopyEndsWithoutTrace(t *testing.T) {
	c := newCluster(t, 3, nil)
	original := c.node(1)
	starts := original.r.Recovered().Boot
	c.deliver = func(_, to raft.NodeID, _ transport.Frame) int {
		if to == original.id {
			return 0
		}
		return 1
	}
	original.crash()
	original.start()
	for _, id := range []raft.NodeID{2, 3} {
		original.queue = append(original.queue, PeerRefusedEvent{Peer: id, Other: "start 9 answers at http://n1"})
	}
	c.tick(2)
	if !errors.Is(original.ended, ErrCopied) {
		t.Fatalf("it runs, or ended with %v", original.ended)
	}
	original.start()
	if got := original.r.Recovered().Boot; got != starts+1 {
		t.Errorf("start %d after start %d and a copy's", got, starts)
	}
}

// A duplicate process also exits if peers have contacted it. They may remember its boot number, so its start still counts.
func TestContactedDuplicateExitsAndKeepsItsStart(t *testing.T) {
	c := newCluster(t, 3, nil)
	m := c.follower()
	boot := m.r.Recovered().Boot
	c.cutOff(m)
	for _, peer := range c.nodes {
		if peer != m {
			m.queue = append(m.queue, PeerRefusedEvent{Peer: peer.id, Other: "start 9 answers at http://other"})
		}
	}
	c.tick(4 * m.config().ElectionTicks)
	if !errors.Is(m.ended, ErrCopied) {
		t.Fatalf("the process runs, or has ended with %v", m.ended)
	}
	m.start()
	if got := m.r.Recovered().Boot; got != boot+1 {
		t.Errorf("boot %d follows boot %d", got, boot)
	}
}
