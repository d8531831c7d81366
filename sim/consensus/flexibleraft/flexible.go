// Package flexibleraft is the short Raft with separate sizes for the election quorum and the replication quorum.
// It accepts unsafe sizes, so that the simulator can find them (docs/lab/experiments.md).
package flexibleraft

import (
	"cmp"
	"fmt"

	"github.com/holdfast-db/holdfast/sim/consensus"
	"github.com/holdfast-db/holdfast/sim/consensus/shortraft"
)

// Protocol has two parameters. ReplicationQuorum is the number of copies that commit an entry; 0 means a majority.
// ElectionQuorum is the number of votes that elect a leader; 0 means the smallest safe number.
var Protocol = consensus.Protocol{
	Name:     "flexible-raft",
	New:      func() consensus.Node { return new(node) },
	Params:   map[string]int{"ElectionQuorum": 0, "ReplicationQuorum": 0},
	Validate: validate,
	Quorum: func(c consensus.Config) int {
		election, replication := quorums(c)
		return max(election, replication)
	},
}

type node struct{ shortraft.ReadNode }

func (n *node) Start(host consensus.Host, config consensus.Config, records []any) {
	n.ReadNode.Start(host, config, records)
	n.ElectionQuorum, n.ReplicationQuorum = quorums(config)
}

// quorums applies the defaults. A safe election quorum intersects every replication quorum and every election quorum.
func quorums(c consensus.Config) (election, replication int) {
	members := len(c.Members)
	majority := members/2 + 1
	replication = cmp.Or(c.Params["ReplicationQuorum"], majority)
	return cmp.Or(c.Params["ElectionQuorum"], max(members-replication+1, majority)), replication
}

func validate(c consensus.Config) error {
	for _, name := range []string{"ElectionQuorum", "ReplicationQuorum"} {
		if size := c.Params[name]; size < 0 || size > len(c.Members) {
			return fmt.Errorf("%s is %d in a cluster of %d; choose 1 to %[3]d, or set the number of nodes", name, size, len(c.Members))
		}
	}
	return nil
}
