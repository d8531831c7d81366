// Package viewed adds a view to package gossip. All entries have term 0.
package viewed

import (
	"example.com/gossip"

	"github.com/holdfast-db/holdfast/sim/consensus"
)

var Protocol = consensus.Protocol{Name: "viewed", NotRaft: true, New: func() consensus.Node { return &node{} }}

type node struct{ gossip.Node }

func (n *node) View() consensus.View {
	last := uint64(len(n.Log))
	return consensus.View{Commit: last, LastIndex: last, Entry: func(i uint64) consensus.Entry { return consensus.Entry{Command: n.Log[i-1]} }}
}
