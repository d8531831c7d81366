package harness_test

import (
	"testing"

	"github.com/holdfast-db/holdfast/sim/consensus"
	"github.com/holdfast-db/holdfast/sim/consensus/harness"
)

var Protocol = consensus.Protocol{
	Name:   "fixed-leader",
	New:    func() consensus.Node { return new(node) },
	Quorum: func(c consensus.Config) int { return len(c.Members) }, // no member can replace the leader
}

const leader = 1

type fetch struct{ After int }

type commands struct {
	After int
	List  []consensus.Command
}

type node struct {
	host     consensus.Host
	id       consensus.ID
	log      []consensus.Command          // the applied commands
	unsynced map[uint64]consensus.Command // by the number of the write
	synced   uint64
}

func (n *node) Start(host consensus.Host, config consensus.Config, records []any) {
	n.host, n.id, n.unsynced = host, config.ID, map[uint64]consensus.Command{}
	for _, record := range records {
		n.apply(record.(consensus.Command))
	}
}

func (n *node) Propose(command consensus.Command) bool {
	if n.id == leader {
		n.unsynced[n.host.Write(command)] = command
	}
	return n.id == leader
}

func (n *node) Synced(write uint64) {
	for n.synced < write {
		n.synced++
		n.apply(n.unsynced[n.synced])
		delete(n.unsynced, n.synced)
	}
}

func (n *node) Tick() {
	if n.id != leader {
		n.host.Send(leader, fetch{After: len(n.log)})
	}
}

func (n *node) Receive(from consensus.ID, message any) {
	switch m := message.(type) {
	case fetch:
		if m.After < len(n.log) {
			n.host.Send(from, commands{m.After, n.log[m.After:]})
		}
	case commands:
		if m.After == len(n.log) { // otherwise the message is late or a duplicate
			n.apply(m.List...)
		}
	}
}

func (n *node) apply(list ...consensus.Command) {
	for _, command := range list {
		n.log = append(n.log, command)
		n.host.Apply(uint64(len(n.log)), command)
	}
}

func TestProtocol(t *testing.T) {
	harness.Test(t, Protocol, harness.Search{Seeds: 100})
}
