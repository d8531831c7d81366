package shortraft

import "github.com/holdfast-db/holdfast/sim/consensus"

// Figure8 is Figure2 for the study of §5.4.2. A message has at most one entry, so an entry of an earlier term can reach
// a follower without the leader's no-op. With the parameter CommitRule 0, a leader commits that entry by counting replicas.
var Figure8 = consensus.Protocol{
	Name: "figure-8-raft", New: func() consensus.Node { return new(figure8Node) }, Params: map[string]int{"CommitRule": 1},
}

type figure8Node struct{ Node }

func (n *figure8Node) Start(host consensus.Host, config consensus.Config, records []any) {
	n.Node.Start(singleEntries{host}, config, records)
}

func (n *figure8Node) Receive(from consensus.ID, message any) {
	n.Node.Receive(from, message)
	if n.role == consensus.Leader && n.config.Params["CommitRule"] == 0 {
		n.commit(n.reachedByQuorum(n.matchIndex))
	}
}

// singleEntries is a Host that splits an appendEntries into one message for each entry.
type singleEntries struct{ consensus.Host }

func (h singleEntries) Send(to consensus.ID, message any) {
	m, ok := message.(appendEntries)
	if !ok || len(m.Entries) == 0 {
		h.Host.Send(to, message)
		return
	}
	for _, entry := range m.Entries {
		m.Entries = []consensus.Entry{entry}
		h.Host.Send(to, m)
		m.PrevLogIndex, m.PrevLogTerm = m.PrevLogIndex+1, entry.Term
	}
}
