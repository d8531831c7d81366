package sim

import (
	"slices"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/replica"
)

// checkNotOutvoted is the part of M1 for a comparison of states that lets a member continue:
// no quorum of members with intact memory has reported another hash for the member's newest
// hashed entry.
func (n *Node) checkNotOutvoted(config *raft.Configuration, others []replica.MemberHashes) {
	own := n.rep.Apply.StateHashes()
	if n.memory != memorySpoilt || len(own) == 0 {
		return
	}
	newest := own[len(own)-1]
	differs := func(h replica.StateHash) bool { return h.At == newest.At && h.Hash != newest.Hash }
	contradicts := func(o *Node) bool {
		return o.memory == memorySound && slices.ContainsFunc(others, func(m replica.MemberHashes) bool {
			return m.Member == o.id && m.Copied == 0 && slices.ContainsFunc(m.Hashes, differs)
		})
	}
	if n.w.quorum(config, contradicts) {
		n.w.unsafe("M1 a wrong state is outvoted", uint8(n.id), "a quorum reports another hash at %v, and the member continues", newest.At)
	}
}
