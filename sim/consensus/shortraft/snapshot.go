package shortraft

import (
	"slices"

	"github.com/holdfast-db/holdfast/sim/consensus"
)

// SnapshotNode is a Node that replaces the start of its log with a snapshot of the state machine (§7).
type SnapshotNode struct {
	Node
	state []byte // the state machine after the entry at base
}

// installSnapshot is Figure 13, with the whole snapshot in one message. The reply is an appendEntriesReply.
type installSnapshot struct {
	Term                                uint64
	LastIncludedIndex, LastIncludedTerm uint64
	Data                                []byte
}

// snapshotRecord replaces all earlier records, so it holds the whole persistent state.
type snapshotRecord struct {
	Vote  voteRecord
	Base  uint64
	Log   []consensus.Entry
	State []byte
}

// Start recovers the snapshot, if the disk has one, and then the later records.
func (n *SnapshotNode) Start(host consensus.Host, config consensus.Config, records []any) {
	n.Node.Start(host, config, nil)
	if len(records) > 0 {
		if r, ok := records[0].(snapshotRecord); ok {
			n.currentTerm, n.votedFor = r.Vote.Term, r.Vote.VotedFor
			n.base, n.log, n.state = r.Base, r.Log, r.State
			n.restoreStateMachine()
		}
	}
	n.replay(records)
}

// Snapshot discards the log up to index. The entry at index becomes the placeholder, because elections and the
// consistency check still need its term.
func (n *SnapshotNode) Snapshot(index uint64, state []byte) {
	n.storeSnapshot(index, slices.Clone(n.log[index-n.base:]), state)
}

// Receive sends and installs snapshots, and passes all other messages to the Node.
func (n *SnapshotNode) Receive(from consensus.ID, message any) {
	switch m := message.(type) {
	case installSnapshot:
		n.observeTerm(m.Term)
		n.onInstallSnapshot(from, m)
		return
	case appendEntriesReply:
		if n.needsSnapshot(from, m) {
			n.sendSnapshot(from)
			return
		}
	}
	n.Node.Receive(from, message)
}

// needsSnapshot reports whether a follower asks this leader for discarded entries.
func (n *SnapshotNode) needsSnapshot(follower consensus.ID, m appendEntriesReply) bool {
	rejected := n.role == consensus.Leader && m.Term == n.currentTerm && !m.Success
	return rejected && m.RetryIndex <= n.base && n.matchIndex[follower] < n.base
}

func (n *SnapshotNode) sendSnapshot(follower consensus.ID) {
	n.host.Send(follower, installSnapshot{
		Term: n.currentTerm, LastIncludedIndex: n.base, LastIncludedTerm: n.entry(n.base).Term, Data: n.state,
	})
	n.nextIndex[follower] = n.base + 1
}

func (n *SnapshotNode) onInstallSnapshot(leader consensus.ID, m installSnapshot) {
	if !n.follow(leader, m.Term) {
		return
	}
	// A member that has the snapshot's last entry keeps its log, because it may have acknowledged later entries.
	if !n.hasEntry(m.LastIncludedIndex, m.LastIncludedTerm) {
		n.storeSnapshot(m.LastIncludedIndex, []consensus.Entry{{Term: m.LastIncludedTerm}}, m.Data)
		n.restoreStateMachine()
	}
	n.acknowledge(leader, m.LastIncludedIndex)
}

// storeSnapshot uses one atomic write, so no crash leaves the shortened log without its snapshot.
func (n *SnapshotNode) storeSnapshot(base uint64, log []consensus.Entry, state []byte) {
	n.base, n.log, n.state = base, log, state
	n.written = n.host.Replace(snapshotRecord{voteRecord{n.currentTerm, n.votedFor}, base, log, state})
}

func (n *SnapshotNode) restoreStateMachine() {
	n.host.Restore(n.base, n.state)
	n.commitIndex, n.lastApplied = n.base, n.base
}
