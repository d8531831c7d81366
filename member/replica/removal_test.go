package replica

import (
	"testing"

	"github.com/holdfast-db/holdfast/raft"
)

// TestRemovalNeedsMoreThanOneVoice: which answers of the others end a member that
// hears no leader.
func TestRemovalNeedsMoreThanOneVoice(t *testing.T) {
	for _, test := range []struct {
		name    string
		members int
		refuse  []raft.NodeID
		reached []raft.NodeID
		ticks   int
		removed bool
	}{
		{"all others refuse it", 3, []raft.NodeID{2, 3}, nil, 1, true},
		{"the only other member refuses it", 2, []raft.NodeID{2}, nil, 1, true},
		{"a majority refuses it, a removed one doesn't know", 5, []raft.NodeID{2, 3, 4}, []raft.NodeID{5}, 1, true},
		{"one refuses it, one counts it", 3, []raft.NodeID{2}, []raft.NodeID{3}, 1000, false},
		{"one refuses it, one is being restarted", 3, []raft.NodeID{2}, nil, 50, false},
		{"one refuses it, one is gone", 3, []raft.NodeID{2}, nil, 1000, true},
		{"one refuses it, an unlisted peer has connected once", 3, []raft.NodeID{2}, []raft.NodeID{9}, 1000, true},
		{"nobody answers", 3, nil, nil, 1000, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := newCluster(t, test.members, func(cfg *Config) { cfg.RemovalTicks = 100 })
			core := c.node(1).r.Core
			var out Output
			for _, id := range test.reached {
				core.Step(PeerConnectedEvent{Peer: id}, &out)
			}
			for _, id := range test.refuse {
				core.Step(PeerRefusedEvent{Peer: id}, &out)
			}
			for range test.ticks {
				core.Step(TickEvent{To: ToCore}, &out)
			}
			if out.Removed != test.removed {
				t.Errorf("removed: %v", out.Removed)
			}
		})
	}
}

// A member whose process has ended counts nobody: a removed one that had reached it ends.
func TestRemovalAfterPeerClosed(t *testing.T) {
	core := newCluster(t, 3, func(cfg *Config) { cfg.RemovalTicks = 100 }).node(1).r.Core
	var out Output
	core.Step(PeerRefusedEvent{Peer: 2}, &out)
	core.Step(PeerConnectedEvent{Peer: 3}, &out)
	for i := range 300 {
		if i == 150 {
			core.Step(PeerClosedEvent{Peer: 3}, &out)
		}
		core.Step(TickEvent{To: ToCore}, &out)
		if out.Removed != (i >= 249) {
			t.Fatalf("tick %d: removed: %v", i, out.Removed)
		}
	}
}

// A member that stood still for longer than RemovalTicks has not looked for the others
// meanwhile.
func TestNotRemovedAfterGap(t *testing.T) {
	core := newCluster(t, 3, func(cfg *Config) { cfg.RemovalTicks = 100 }).node(1).r.Core
	var out Output
	core.Step(PeerRefusedEvent{Peer: 2}, &out)
	for _, ticks := range []int{1, 5000, 1, 1} {
		core.Step(TickEvent{To: ToCore, Ticks: ticks}, &out)
		if out.Removed {
			t.Fatal("removed by one voice, right after it stood still")
		}
	}
}
