// Package gossip is wrong: each member applies commands in the order of their arrival.
package gossip

import "github.com/holdfast-db/holdfast/sim/consensus"

var Protocol = consensus.Protocol{Name: "gossip", New: func() consensus.Node { return &node{} }}

type Rumor struct{ Command consensus.Command }

type node struct {
	host    consensus.Host
	members []consensus.ID
	applied uint64
}

func (n *node) Start(host consensus.Host, c consensus.Config, _ []any) {
	n.host, n.members = host, c.Members
}

func (n *node) Tick()         {}
func (n *node) Synced(uint64) {}

func (n *node) Propose(command consensus.Command) bool {
	for _, id := range n.members {
		n.host.Send(id, Rumor{command})
	}
	return true
}

func (n *node) Receive(_ consensus.ID, message any) {
	n.applied++
	n.host.Logf("<b>applies</b> index %d", n.applied)
	n.host.Apply(n.applied, message.(Rumor).Command)
}
