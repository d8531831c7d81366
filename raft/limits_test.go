package raft_test

import (
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
)

// limitedLeader returns the only voter, with a learner whose address has the given length.
func limitedLeader(t *testing.T, limit, addressBytes int) *driver {
	config := raft.DefaultConfig(1, 1, 1)
	config.EntryBytesMax, config.ConfigurationBytesMax = limit, limit
	var disk raft.DiskState
	disk.Snapshot.Config.Config.Members = []raft.Member{{ID: 1, Incarnation: 1, Voter: true}, {ID: 2, Address: strings.Repeat("a", addressBytes)}, {ID: 3}}
	node, err := raft.New(config, disk)
	if err != nil {
		t.Fatal(err)
	}
	d := &driver{node: node, send: func([]raft.Message) {}, apply: func([]byte) {}}
	node.Campaign()
	d.step()
	return d
}

func TestProposalLimits(t *testing.T) {
	type proposal func(*raft.Node) (raft.EntryID, error)
	command := func(size int) proposal {
		return func(n *raft.Node) (raft.EntryID, error) { return n.Propose([][]byte{{1}, make([]byte, size)}) }
	}
	change := func(ch raft.ConfigChange) proposal {
		return func(n *raft.Node) (raft.EntryID, error) { return n.ProposeConfig(ch) }
	}
	long := []raft.Member{{ID: 4, Voter: true, Address: strings.Repeat("b", 500)}}
	for name, c := range map[string]struct {
		limit, addressBytes int
		propose             proposal
		want                error
	}{
		"command at the limit":    {1000, 0, command(1000), nil},
		"command above the limit": {1000, 0, command(1001), raft.ErrTooLarge},
		"command without a limit": {0, 0, command(5000), nil},
		"context without a limit": {0, 0, change(raft.ConfigChange{Context: make([]byte, 5000)}), nil},
		"context that fits":       {1000, 0, change(raft.ConfigChange{Context: make([]byte, 930)}), nil},
		"no room for a lineage":   {1000, 0, change(raft.ConfigChange{Context: make([]byte, 950)}), raft.ErrTooLarge},
		"only the joint is large": {1000, 500, change(raft.ConfigChange{Set: long, Remove: []raft.NodeID{2}}), raft.ErrTooLarge},
		"oversized, and shrinks":  {1000, 2000, change(raft.ConfigChange{Remove: []raft.NodeID{3}, Context: make([]byte, 64)}), nil},
		"oversized, and stays":    {1000, 2000, change(raft.ConfigChange{Context: make([]byte, 64)}), nil},
		"oversized, and grows":    {1000, 2000, change(raft.ConfigChange{Set: []raft.Member{{ID: 4}}}), raft.ErrTooLarge},
	} {
		node := limitedLeader(t, c.limit, c.addressBytes).node
		before := node.Status()
		_, err := c.propose(node)
		if unchanged := reflect.DeepEqual(node.Status(), before); !errors.Is(err, c.want) || unchanged != (err != nil) {
			t.Errorf("%s: %v, node unchanged: %v; want %v", name, err, unchanged, c.want)
		}
	}
}

// A joint configuration lists the old and the new members. Followers would refuse an entry with more than MembersMax.
func TestJointConfigurationRespectsMembersMax(t *testing.T) {
	for size, want := range map[int]error{raft.MembersMax - 1: nil, raft.MembersMax: raft.ErrBadConfiguration} {
		disk := diskWith(1, 1)
		disk.Snapshot.Config.Config = voters(1, size-1)
		s := newSingleNode(t, disk)
		s.lead(1)
		replacement := raft.ConfigChange{Remove: []raft.NodeID{2}, Set: []raft.Member{{ID: 1000, Voter: true}}}
		if _, err := s.node.ProposeConfig(replacement); !errors.Is(err, want) {
			t.Errorf("a replacement among %d members: %v, want %v", size, err, want)
		}
	}
}
