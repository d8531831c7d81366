package peering

import (
	"slices"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// rank orders connections by preference, lowest first.
func rank(c *Conn) (r int) {
	if !c.direct() {
		r = 2
	}
	if !c.Dialed {
		r++
	}
	return r
}

// best returns the preferred connection among those that satisfy a condition, or nil.
func (p *peer) best(suits func(*Conn) bool) (best *Conn) {
	for _, c := range p.conns {
		if suits(c) && (best == nil || rank(c) <= rank(best)) {
			best = c
		}
	}
	return best
}

// carries reports whether the peer reads every kind of frame from the connection.
func (p *peer) carries(c *Conn) bool {
	return p.isCurrent(c) && (c.Duplex && c.theirs.Reads || !c.Duplex && c.Dialed)
}

// reroute chooses the connections for a peer's frames. A response returns on the connection that the
// peer has dialed, which the request came from. TCP then piggybacks its acknowledgement on the response.
func (t *Table) reroute(p *peer) {
	send := p.best(p.carries)
	reply := p.best(func(c *Conn) bool {
		takes := p.carries(c) || p.isCurrent(c) && !c.Duplex && c.Peer.TakesAnswers
		return takes && !c.Dialed && (c.direct() || send != nil && !send.direct())
	})
	if send == p.send && reply == p.reply {
		return
	}
	t.emit(Effect{
		Kind: Reroute, Peer: p.id, Conn: send, Reply: reply,
		Lost:    p.send != nil && (p.send.closed || !p.carries(p.send)),
		Reached: send != nil && (p.send == nil || p.send.Peer.Process() != send.Peer.Process()),
	})
	p.send, p.reply = send, reply
}

// Path describes the connections with a peer. via is the relay of transport.PathRelayed.
func (t *Table) Path(id raft.NodeID) (path transport.Path, via raft.NodeID) {
	p := t.find(id)
	switch {
	case p == nil || p.send == nil || p.send.gate != GateOpen:
		return transport.PathDown, 0
	case !p.send.direct():
		return transport.PathRelayed, p.send.Via
	case !p.send.Dialed:
		return transport.PathInbound, 0
	case p.best(func(c *Conn) bool { return p.isCurrent(c) && c.direct() && !c.Dialed }) == nil:
		return transport.PathOutbound, 0
	}
	return transport.PathDirect, 0
}

// Waits reports whether a process of the peer is connected, but doesn't count.
func (t *Table) Waits(id raft.NodeID) bool {
	p := t.find(id)
	return p != nil && len(p.conns) > 0 && p.best(func(c *Conn) bool { return c.gate == GateOpen }) == nil
}

// needsRelay reports whether no direct connection leads to the process that counts for the peer.
func (p *peer) needsRelay() bool {
	return p.best(func(c *Conn) bool { return p.isCurrent(c) && c.direct() && (c.Dialed || c.Duplex) }) == nil
}

func (t *Table) closeUnusedRelay(p *peer) {
	if c := p.best(func(c *Conn) bool { return c.Dialed && !c.direct() }); c != nil && !p.needsRelay() {
		t.close(p, c)
	}
}

// Relays returns the members to ask, in turn, for a connection to a peer. The list is empty if no
// relayed connection is needed.
func (t *Table) Relays(id raft.NodeID) (relays []raft.NodeID) {
	if p := t.find(id); p == nil || !p.listed || !p.needsRelay() {
		return nil
	}
	for _, p := range t.peers {
		if p.id != id && t.Neighbor(p.id) != nil {
			relays = append(relays, p.id)
		}
	}
	return relays
}

// Neighbor returns the direct connection that can serve as one leg of a relay, or nil. The process need
// not be confirmed: the two ends of a relayed connection check each other.
func (t *Table) Neighbor(id raft.NodeID) *Conn {
	p := t.find(id)
	if t.config.NoRelay || p == nil || !p.listed {
		return nil
	}
	absent := len(p.connsOf(p.current)) == 0
	return p.best(func(c *Conn) bool { return c.Duplex && c.direct() && (absent || p.isCurrent(c)) })
}

// Trusts reports whether the sender of a relay request is a listed member with a direct connection.
func (t *Table) Trusts(tunnel Tunnel) bool {
	p := t.find(tunnel.From)
	return !t.config.NoRelay && p != nil && (p.listed || tunnel.Op == Relayed) &&
		slices.ContainsFunc(p.conns, func(c *Conn) bool { return c.Duplex && c.direct() && c.Peer.Nonce == tunnel.Nonce })
}
