package raft_test

import (
	"fmt"
	"log"

	"github.com/holdfast-db/holdfast/raft"
)

// counter is a driver whose state machine counts commands. It stores no log, which suffices while the node has all
// entries in memory; see the first example for Output.Load.
type counter struct {
	node     *raft.Node
	cutOff   bool
	state    image // after the last applied entry
	snapshot image // the newest snapshot, which a real driver keeps on disk
}

type image struct {
	meta  raft.SnapshotMeta
	count int
}

// counters is a cluster. The member with the ID i has the index i-1.
type counters []*counter

func (all counters) send(messages []raft.Message) {
	for _, m := range messages {
		if !all[m.From-1].cutOff && !all[m.To-1].cutOff {
			all[m.To-1].node.Receive(m)
		}
	}
}

// transfer hands the leader's snapshot to a follower.
func (all counters) transfer(leader *counter, to raft.NodeID) {
	follower, sender := all[to-1], leader.node.Status()
	follower.snapshot = leader.snapshot // must be durable before Receive
	follower.node.Receive(raft.Message{
		Type: raft.InstallSnapshot, From: sender.ID, To: to, Term: sender.Term,
		Incarnation: sender.Incarnation, // the leader's, which travels with the data
		Snapshot:    &leader.snapshot.meta,
	})
	leader.node.SnapshotSent(to, leader.snapshot.meta.Last, true)
}

func (all counters) step(c *counter) {
	c.node.Tick()
	credit := raft.Credit{Persist: true, ApplyBytes: 1 << 20}
	for c.node.HasReady(credit) {
		out := c.node.Output(credit)
		all.send(out.Send)
		if p := out.Persist; p != nil { // on a disk, p.Reset discards the whole log
			all.send(p.After)
			c.node.Persisted(p.Write)
		}
		if out.Restore != nil {
			c.state = c.snapshot
			c.node.Applied(out.Restore.Last.Index)
			fmt.Println("restored the count", c.state.count)
		}
		for _, e := range out.Apply {
			c.apply(e)
		}
		for _, to := range out.SendSnapshot {
			all.transfer(c, to)
		}
	}
}

func (c *counter) apply(e raft.Entry) {
	switch e.Type {
	case raft.EntryCommand:
		c.state.count++
	case raft.EntryConfig: // a snapshot records the configuration at its last entry
		config, err := raft.DecodeConfiguration(e.Data)
		if err != nil {
			log.Fatal(err)
		}
		c.state.meta.Config = raft.ConfigAt{At: e.ID(), Config: config}
	}
	c.state.meta.Last = e.ID()
	c.node.Applied(e.Index)
}

func (all counters) run(ticks int) {
	for range ticks {
		for _, c := range all {
			all.step(c)
		}
	}
}

// A follower misses entries that the leader then compacts, and catches up from the leader's snapshot.
func Example_snapshot() {
	config := raft.Configuration{Members: []raft.Member{{ID: 1, Voter: true}, {ID: 2, Voter: true}, {ID: 3, Voter: true}}}
	empty := raft.SnapshotMeta{Config: raft.ConfigAt{Config: config}}
	var all counters
	for _, member := range config.Members {
		incarnation := 100 + raft.Incarnation(member.ID) // a real driver draws it at random for each new disk
		node, err := raft.New(raft.DefaultConfig(member.ID, incarnation, 1), raft.DiskState{Snapshot: empty})
		if err != nil {
			log.Fatal(err)
		}
		all = append(all, &counter{node: node, state: image{meta: empty}})
	}
	leader, follower := all[0], all[2]
	leader.node.Campaign()
	all.run(20)

	follower.cutOff = true
	if _, err := leader.node.Propose([][]byte{[]byte("add"), []byte("add")}); err != nil {
		log.Fatal(err)
	}
	all.run(20)
	leader.snapshot = leader.state
	leader.node.Compact(leader.snapshot.meta, leader.snapshot.meta.Last.Index+1)

	follower.cutOff = false
	if _, err := leader.node.Propose([][]byte{[]byte("add")}); err != nil {
		log.Fatal(err)
	}
	all.run(200)
	fmt.Println("the follower counts", follower.state.count)
	// Output:
	// restored the count 2
	// the follower counts 3
}
