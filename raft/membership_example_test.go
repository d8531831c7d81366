package raft_test

import (
	"fmt"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/wal"
)

func newNode(id raft.NodeID, incarnation raft.Incarnation, boot uint64, disk raft.DiskState) *raft.Node {
	config := raft.DefaultConfig(id, incarnation, boot)
	config.EntryBytesMax = transport.EntryBytesMax
	config.ConfigurationBytesMax = wal.ConfigurationBytesMax
	node, err := raft.New(config, disk)
	check(err)
	return node
}

// Member 4 replaces member 3.
func ExampleNode_ProposeConfig() {
	drivers := startDrivers()
	drivers = append(drivers, &driver{node: newNode(4, 1, 1, raft.DiskState{})}) // no initial configuration
	for _, d := range drivers {
		d.send = func(messages []raft.Message) {
			for _, m := range messages {
				drivers[m.To-1].node.Receive(m)
			}
		}
	}
	leader := drivers[0].node
	leader.Campaign()
	runDrivers(drivers, 20)

	for _, change := range []raft.ConfigChange{
		{Set: []raft.Member{{ID: 4, Address: "http://127.0.0.1:7104"}}}, // add a learner
		{Set: []raft.Member{{ID: 4, Voter: true}}},                      // promote it; the address is kept
		{Remove: []raft.NodeID{3}},
	} {
		_, err := leader.ProposeConfig(change)
		check(err)
		runDrivers(drivers, 20) // until the change is complete, and the learner has caught up
	}

	for _, m := range drivers[3].node.Status().Committed.Config.Members {
		fmt.Printf("%v %v %q\n", m.ID, m.Voter, m.Address)
	}
	// Output:
	// 1 true ""
	// 2 true ""
	// 4 true "http://127.0.0.1:7104"
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
