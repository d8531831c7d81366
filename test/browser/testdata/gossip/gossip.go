// Package gossip is wrong: each member applies commands in the order of their arrival.
package gossip

import "github.com/holdfast-db/holdfast/sim/consensus"

var Protocol = consensus.Protocol{Name: "gossip", New: func() consensus.Node { return &Node{} }}

type Rumor struct{ Command consensus.Command }

type Node struct {
	host    consensus.Host
	members []consensus.ID
	Log     []consensus.Command
}

func (n *Node) Start(host consensus.Host, c consensus.Config, _ []any) {
	n.host, n.members = host, c.Members
}

func (n *Node) Tick()         {}
func (n *Node) Synced(uint64) {}

func (n *Node) Propose(command consensus.Command) bool {
	for _, id := range n.members {
		n.host.Send(id, Rumor{command})
	}
	return true
}

func (n *Node) Receive(_ consensus.ID, message any) {
	n.Log = append(n.Log, message.(Rumor).Command)
	n.host.Logf("<b>applies</b> index %d", len(n.Log))
	n.host.Apply(uint64(len(n.Log)), message.(Rumor).Command)
}
