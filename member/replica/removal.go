package replica

import (
	"cmp"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// removal detects that this member was removed from the cluster while it was down or partitioned, so
// that it never applied its removal. Its former peers then refuse its connections and give the reason.
// A single peer may be wrong, for example after --force-new-cluster made it a separate cluster, so one
// refusal must not shut down a member of a working cluster.
//
// The same rules detect a duplicate process, which runs on a copy of the member's disk (see ErrCopied).
type removal struct {
	peers []peerStatus // sorted by id
	// counted is the last tick at which some peer may still have regarded this member as part of the cluster.
	// Config.RemovalTicks is measured from this tick.
	counted uint64
}

// peerStatus is the outcome of the latest attempt to connect to a peer.
type peerStatus struct {
	id      raft.NodeID
	reached bool // a connection is established
	refuses bool // the peer reports that this member was removed, or that this process is a duplicate
	// other is set if the peer refuses this process because it accepts another process under this member's ID. It
	// describes that other process.
	other string
}

func (r *removal) note(id raft.NodeID, change func(*peerStatus)) {
	k, ok := slices.BinarySearchFunc(r.peers, id, func(p peerStatus, id raft.NodeID) int { return cmp.Compare(p.id, id) })
	if !ok {
		r.peers = slices.Insert(r.peers, k, peerStatus{id: id})
	}
	change(&r.peers[k])
}

func (r *removal) connected(id raft.NodeID) {
	r.note(id, func(p *peerStatus) { p.reached, p.refuses = true, false })
}

func (r *removal) unreachable(id raft.NodeID) {
	r.note(id, func(p *peerStatus) { p.reached = false })
}

func (r *removal) refusedBy(ev PeerRefusedEvent) {
	r.note(ev.Peer, func(p *peerStatus) { p.reached, p.refuses, p.other = false, true, ev.Other })
}

func (r *removal) refuses(id raft.NodeID) bool {
	return slices.ContainsFunc(r.peers, func(p peerStatus) bool { return p.id == id && p.refuses })
}

// checkRemoval shuts this member down if it knows no leader and refused connections show that it has been removed
// from the cluster. At least one peer must refuse. In addition, either the members that don't refuse must be too few
// for a quorum, or no listed peer must have been reachable for Config.RemovalTicks.
func (c *Core) checkRemoval(out *Output) {
	r := &c.removal
	refused := slices.ContainsFunc(r.peers, func(p peerStatus) bool { return p.refuses })
	if !refused || c.leader != 0 {
		r.counted = c.now
		return
	}
	config := c.node.Status().Config.Config
	rest := func(id raft.NodeID) bool { return !r.refuses(id) }
	reached := slices.ContainsFunc(r.peers, func(p peerStatus) bool {
		_, listed := config.Find(p.id) // the driver doesn't report the end of an unlisted peer's connection
		return p.reached && (listed || len(config.Members) == 0)
	})
	if reached {
		r.counted = c.now
	}
	if len(config.Members) > 0 && !config.Quorum(rest) || c.now-r.counted >= uint64(c.cfg.RemovalTicks) {
		c.exitRefused(out)
	}
}

// exitRefused shuts this process down because peers refuse its connections. If a peer has named another process that
// runs as this member, this process exits with ErrCopied. Otherwise the driver is told that the member was removed.
func (c *Core) exitRefused(out *Output) {
	for _, p := range c.removal.peers {
		if p.refuses && p.other != "" {
			out.Events = append(out.Events, copiedEvent{Err: duplicateProcessError(&c.cfg, p), Unheard: !c.receivedFrame})
			return
		}
	}
	out.Removed = true
}
