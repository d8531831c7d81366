package harness_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/sim/consensus"
	"github.com/holdfast-db/holdfast/sim/consensus/harness"
	"github.com/holdfast-db/holdfast/sim/consensus/shortraft"
)

// spy is the short Raft, and shows a test its configuration, commands and snapshots.
type spy struct {
	shortraft.ReadNode
	see func(any)
}

func (n *spy) Start(host consensus.Host, config consensus.Config, records []any) {
	n.see(&config)
	n.ReadNode.Start(host, config, records)
}

func (n *spy) Propose(command consensus.Command) bool {
	n.see(command)
	return n.ReadNode.Propose(command)
}

func (n *spy) Snapshot(index uint64, state []byte) {
	n.see(state)
	n.ReadNode.Snapshot(index, state)
}

func spied(see func(any)) consensus.Protocol {
	return consensus.Protocol{New: func() consensus.Node { return &spy{see: see} }}
}

func TestSizesAndMembersVary(t *testing.T) {
	o := harness.Options{Seed: 1, Nodes: 5, Set: map[string]string{"Host.SnapshotEntries": "2", "Host.VariedPercent": "100"}}
	events := harness.Run(spied(func(any) {}), o).Events
	o.Set["Host.SnapshotBytesMax"], o.Set["Load.CommandBytesMax"] = "4096", "4096"
	seen := map[string][]int{}
	r := harness.Run(spied(func(v any) {
		switch v := v.(type) {
		case *consensus.Config:
			seen["timeouts"] = append(seen["timeouts"], v.ElectionTicks)
		case consensus.Command:
			seen["commands"] = append(seen["commands"], len(v))
		case []byte:
			seen["snapshots"] = append(seen["snapshots"], len(v))
		}
	}), o)
	if r.Failure != nil || r.Events != events {
		t.Errorf("got %v after %d events, want a pass after %d, as without sizes", r.Failure, r.Events, events)
	}
	for name, spread := range map[string]int{"timeouts": 1, "commands": 2000, "snapshots": 4000} {
		if least, most := slices.Min(seen[name]), slices.Max(seen[name]); most-least < spread || most > 4096 {
			t.Errorf("the %s range from %d to %d", name, least, most)
		}
	}
	r = harness.Run(spied(func(v any) {
		if state, _ := v.([]byte); len(state) >= 768 {
			copy(state[256:512], state[512:])
		}
	}), o)
	if r.Failure == nil || !strings.Contains(r.Failure.Text, "differs from the state") {
		t.Errorf("got %v, want the misplaced chunk", r.Failure)
	}
}

func TestSharedState(t *testing.T) {
	o := harness.Options{Seed: 1}
	if text := harness.SharedState(shortraft.Protocol, o); text != "" {
		t.Errorf("the short Raft shares no state, but: %s", text)
	}
	if text := harness.SharedState(consensus.Protocol{New: func() consensus.Node { return new(brokenEntries) }}, o); text != "" {
		t.Errorf("a panic in View.Entry is no shared state, but: %s", text)
	}
	var latest *consensus.Config
	p := consensus.Protocol{New: func() consensus.Node {
		return &hindered{spy{see: func(v any) {
			if c, ok := v.(*consensus.Config); ok {
				latest = c
			}
		}}, func() bool { return latest.ID != 1 }}
	}}
	if text := harness.SharedState(p, o); !strings.HasPrefix(text, "Member 1 responded") {
		t.Errorf("got %q, want member 1, which only ticks alone", text)
	}
}

type hindered struct {
	spy
	blocked func() bool
}

func (n *hindered) Tick() {
	if !n.blocked() {
		n.spy.Tick()
	}
}

type brokenEntries struct{ shortraft.ReadNode }

func (n *brokenEntries) View() consensus.View {
	v := n.ReadNode.View()
	v.Entry = func(uint64) consensus.Entry { panic("off by one") }
	return v
}
