package sim

import (
	"slices"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// connection is the result of a process's last dial of a peer. This file takes the place of
// transport/tcp: it carries Hellos, and the two monitors decide.
type connection struct {
	epoch   uint64 // of the peer's process that was dialled; 0: none
	refused bool
	// scheduled: a dial that notifies the core is about to follow.
	scheduled bool
	// dismissAt is when the connections with a removed peer close, µs; 0: not removed.
	dismissAt int64
}

func (n *network) openBothWays(a, b raft.NodeID) bool { return n.open(a, b) && n.open(b, a) }

// connected reports whether frames pass to a peer. The first frame for a process follows a
// handshake, which takes no time.
func (n *Node) connected(peer *Node) bool {
	if !n.up || !peer.up || n.monitor.sockets != nil {
		return true // the frame may still meet the next process
	}
	c := &n.monitor.connections[peer.id]
	if c.epoch != peer.epoch {
		n.dial(peer)
	}
	return !c.refused
}

// dial makes a new connection to a running peer.
func (n *Node) dial(peer *Node) {
	if n.monitor.sockets != nil {
		n.enqueue(replica.PeerConnectedEvent{Peer: peer.id}) // ends a false alarm
		return
	}
	accepted, refusal := n.handshake(peer)
	c := &n.monitor.connections[peer.id]
	c.epoch, c.refused = peer.epoch, !accepted
	n.post(n.monitor.Dialled(n.self(), peer.id, refusal))
	switch {
	case !accepted:
		n.enqueue(replica.PeerUnreachableEvent{Peer: peer.id})
	case !c.scheduled && n.w.net.openBothWays(n.id, peer.id):
		n.w.count.add("links made")
		n.enqueue(replica.PeerConnectedEvent{Peer: peer.id})
	}
}

// handshake exchanges Hellos with peer. Either side may refuse, but refusal is non-nil only if peer refused n.
func (n *Node) handshake(peer *Node) (accepted bool, refusal *transport.Refusal) {
	n.checker.met(peer)
	peer.checker.met(n)
	ours, theirs := n.hello(peer), peer.hello(n)
	if refusal := peer.vet(theirs, ours); refusal != nil {
		return false, refusal
	}
	own := n.vet(ours, theirs)
	if own != nil && own.Code == transport.RefusedIncarnation {
		// The peer is still listed, so the transport keeps dialling it. The peer accepts each Hello
		// and notes the address, although no frame follows.
		peer.heardFrom(n)
	}
	return own == nil, nil
}

// hello returns this process's Hello as the peer decodes it.
func (n *Node) hello(peer *Node) transport.Hello {
	h := n.monitor.Hello(n.self())
	h.Version, h.To, h.URLs = transport.ProtocolVersion, peer.id, n.at.own
	h, err := transport.DecodeHello(transport.AppendHello(nil, h))
	if err != nil {
		n.w.unsafe("S2 frames decode", uint8(n.id), "%v", err)
	}
	return h
}

func (n *Node) vet(own, peer transport.Hello) *transport.Refusal {
	if refusal := transport.CheckHello(own, peer); refusal != nil {
		n.w.unsafe("S2 members speak the protocol", uint8(peer.From), "%v", refusal)
	}
	refusal, ev := n.monitor.CheckPeer(n.self(), peer)
	if ev != nil {
		// A report has no output, so it needs no step. A step would draw random numbers, and
		// change the timing of every written scenario.
		n.rep.Core.Step(ev, new(replica.Output))
	}
	if refusal != nil {
		n.w.trace.line(n.w.now, eventFrame, uint8(n.id), "refuses n%d: %s", peer.From, refusal.Reason)
		n.checker.checkRefusal(n.w.node(peer.From), refusal)
	}
	return refusal
}

func (n *Node) post(ev replica.Event) {
	if ev != nil {
		n.enqueue(ev)
	}
}

// canDial reports whether a peer runs at an address that this process knows and reaches.
func (n *Node) canDial(peer *Node) bool {
	return peer.up && n.w.net.openBothWays(n.id, peer.id) && slices.Contains(n.addressesOf(peer), peer.at.own)
}

// connectAll completes the handshakes that are due.
func (w *World) connectAll() {
	for _, n := range w.live() {
		for _, peer := range w.nodes {
			if peer != n && n.canDial(peer) {
				n.connected(peer)
			}
		}
	}
}

// redial replaces the connections that were refused or have closed.
func (n *Node) redial() {
	for _, peer := range n.w.nodes {
		c := &n.monitor.connections[peer.id]
		_, listed := n.config0.Find(peer.id)
		switch {
		case peer == n:
		case n.hasConnection(peer):
			if !listed && peer.up {
				n.dismiss(peer)
			}
		case n.canDial(peer) && (listed || !stateOf(n.rep).Removed(uint64(peer.id))):
			n.dial(peer)
		case c.epoch != 0:
			c.epoch, c.refused = 0, false
			n.post(n.monitor.Dialled(n.self(), peer.id, nil))
			n.enqueue(replica.PeerUnreachableEvent{Peer: peer.id})
		case !listed && peer.up && peer.hasConnection(n): // only the peer has dialled (tcp.Transport.Review)
			n.dismiss(peer)
		}
	}
}

// hasConnection reports whether the peer's current process accepted this process's last dial.
func (n *Node) hasConnection(peer *Node) bool {
	c := &n.monitor.connections[peer.id]
	return c.epoch == peer.epoch && !c.refused
}

// dismiss closes the connections with a removed peer once the peer has had time to learn of
// the removal from the log.
func (n *Node) dismiss(peer *Node) {
	switch c, r := &n.monitor.connections[peer.id], &n.w.plan.Raft; {
	case !stateOf(n.rep).Removed(uint64(peer.id)):
	case c.dismissAt == 0:
		c.dismissAt = n.w.now + 2*int64(r.ElectionTicks)*r.TickMicros
	case c.dismissAt <= n.w.now:
		n.disconnect(peer)
	}
}

// disconnect closes the connections in both directions.
func (n *Node) disconnect(peer *Node) {
	if s := n.monitor.sockets; s != nil {
		s.endpoint.HangUp(peer.id)
	}
	n.monitor.connections[peer.id].epoch, peer.monitor.connections[n.id].epoch = 0, 0
}

// notifyConnected lets two machines that reach each other dial, each after its own delay.
func (f *faultPlanner) notifyConnected(a, b *Node) {
	if a == b || !a.up || !b.up || f.w.plan.relay || !f.w.net.openBothWays(a.id, b.id) {
		return
	}
	for _, end := range [2][2]*Node{{a, b}, {b, a}} {
		n, peer := end[0], end[1]
		c := &n.monitor.connections[peer.id]
		c.scheduled = true
		n.later(f.w.reactions.Between(500, 20*millisecond), eventFrame, func() {
			c.scheduled = false
			if n.canDial(peer) {
				n.dial(peer)
			}
		})
	}
}
