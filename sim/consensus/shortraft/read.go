package shortraft

import "github.com/holdfast-db/holdfast/sim/consensus"

// Protocol is Raft with snapshots, and with reads that bypass the log.
var Protocol = consensus.Protocol{Name: "short-raft", New: func() consensus.Node { return new(ReadNode) }}

// ReadNode is a SnapshotNode whose leader serves linearizable reads without writing to the log (§8, thesis §6.4).
//
// A leader may have been deposed without knowing it. Each read therefore starts a numbered round of messages. If a
// quorum is still in the leader's term during that round or a later round, no newer leader existed when the read arrived.
type ReadNode struct {
	SnapshotNode
	round     uint64                  // the last round that this member has started
	confirmed map[consensus.ID]uint64 // the last round that each member has confirmed
	reads     []pendingRead           // oldest first
}

type pendingRead struct{ id, round uint64 }

type confirmLeader struct{ Term, Round uint64 }

type confirmLeaderReply struct{ Term, Round uint64 }

// Start recovers the persistent state. No read survives a crash.
func (n *ReadNode) Start(host consensus.Host, config consensus.Config, records []any) {
	n.SnapshotNode.Start(host, config, records)
	n.confirmed = map[consensus.ID]uint64{}
}

// Read starts a round. If the round's messages are lost, the round of the next read serves both reads.
func (n *ReadNode) Read(id uint64) bool {
	if n.role != consensus.Leader {
		return false
	}
	n.round++
	n.reads = append(n.reads, pendingRead{id, n.round})
	for _, member := range n.config.Members {
		n.host.Send(member, confirmLeader{Term: n.currentTerm, Round: n.round})
	}
	return true
}

// Receive handles the messages of a round, and passes all other messages to the SnapshotNode.
func (n *ReadNode) Receive(from consensus.ID, message any) {
	switch m := message.(type) {
	case confirmLeader:
		n.observeTerm(m.Term)
		if m.Term == n.currentTerm {
			n.host.Send(from, confirmLeaderReply(m))
		}
	case confirmLeaderReply:
		// The numbers of rounds repeat after a restart, but a restarted member leads only in a later term.
		if n.role == consensus.Leader && m.Term == n.currentTerm {
			n.confirmed[from] = max(n.confirmed[from], m.Round)
		}
	default:
		n.SnapshotNode.Receive(from, message)
	}
	n.serveReads()
}

func (n *ReadNode) serveReads() {
	if n.role != consensus.Leader {
		n.reads = nil
		return
	}
	// A new leader stores all committed entries, but has applied them only once its own no-op is committed.
	if n.entry(n.lastApplied).Term != n.currentTerm {
		return
	}
	for len(n.reads) > 0 && n.reads[0].round <= n.reachedByQuorum(n.confirmed) {
		n.host.ServeRead(n.reads[0].id)
		n.reads = n.reads[1:]
	}
}
