package sim

import (
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// checkFounders is property H3. Only all founders together elect the first leader. The first entry names the lineage and
// each founder's disk, and no leader appends a command before that entry is committed.
const checkFounders = "H3 a cluster begins with its lineage"

// countFoundingFaults counts the random faults that strike before the first entry is committed.
const countFoundingFaults = "faults before the lineage"

// founded reports whether a member has applied the cluster's lineage.
func (o *oracle) founded() bool { return o.config.Lineage.ID != 0 }

// founds reports whether the leader of the given term was elected with an empty log.
func founds(leader *Node, term raft.Term) bool {
	first, ok := termAt(raftOf(leader.rep), 1)
	return ok && first == term
}

// checkFoundingVotes checks that a leader with an empty log has the durable vote of every founder.
func (e *elections) checkFoundingVotes(n *Node, term raft.Term) {
	if !founds(n, term) {
		return
	}
	for _, m := range n.initial.Members {
		if _, voted := e.ballotFor(n, term, e.w.node(m.ID), &n.initial); !voted {
			e.w.unsafe(checkFounders, uint8(n.id), "n%d founds the cluster in term %d without the vote of n%d", n.id, term, m.ID)
		}
	}
}

// checkFounding checks that the first committed entry names the lineage and every disk. Thus no command is committed
// before the lineage.
func (o *oracle) checkFounding(n *Node, e *raft.Entry) {
	if e.Index > 1 {
		return
	}
	config, err := raft.DecodeConfiguration(e.Data)
	unnamed := func(m raft.Member) bool { return m.Incarnation == 0 }
	if e.Type != raft.EntryConfig || err != nil || config.Lineage.ID == 0 || slices.ContainsFunc(config.Members, unnamed) {
		o.w.unsafe(checkFounders, uint8(n.id), "the first committed entry, %v of type %v, lacks the lineage or a member's disk", e.ID(), e.Type)
	}
}

// checkAwaitsLineage checks that a member writes a command only after a quorum has stored the first entry.
func (ck *nodeChecker) checkAwaitsLineage(e *raft.Entry) {
	n, w := ck.n, ck.n.w
	if e.Type != raft.EntryCommand || w.oracle.founded() {
		return
	}
	term, _ := termAt(raftOf(n.rep), 1)
	stored := func(o *Node) bool { return o.checker.heldDurably(&n.initial, raft.EntryID{Index: 1, Term: term}) }
	if !w.quorum(&n.initial, stored) {
		w.unsafe(checkFounders, uint8(n.id), "writes the command %v before a quorum has stored the lineage:%s", e.ID(), w.durableText(&n.initial))
	}
}
