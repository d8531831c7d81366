package peering

import (
	"slices"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// EffectKind identifies a task for the driver.
type EffectKind uint8

const (
	// AddPeer: start dialing Peer, at the addresses of Table.Route and through the members of
	// Table.Relays, until RemovePeer.
	AddPeer EffectKind = iota
	// RemovePeer: discard the state for Peer. Its connections have already been closed.
	RemovePeer
	// Dial: dial Peer now, skipping any backoff.
	Dial
	// Close: close Conn.
	Close
	// Refuse: send Refusal on Conn, and read nothing more. The Table has dropped Conn.
	Refuse
	// Probe: ping Conn. Call Table.Alive if the peer responds promptly, and close Conn otherwise.
	Probe
	// SetGate: from now on, accept from Conn only the frames that Gate admits.
	SetGate
	// Tell: send Standing on Conn, before any later frame.
	Tell
	// Reroute: send requests for Peer on Conn, and responses on Reply. Either may be nil.
	Reroute
)

// Effect is an instruction for the driver. Effects must be performed in order.
type Effect struct {
	Kind        EffectKind
	Peer        raft.NodeID
	Conn, Reply *Conn
	Refusal     *transport.Refusal
	Gate        Gate
	Standing    Standing
	// Lost and Reached are set only for Reroute. Lost means that frames sent on the previous
	// connection may never arrive. Reached means that Conn leads to a process that this member
	// could not send to before.
	Lost, Reached bool
}

// Gate is the set of frames that a member reads from a connection. Other frames are dropped.
type Gate uint8

const (
	// GateClosed admits no frame.
	GateClosed Gate = iota
	// GateAnnounce admits only raft.Announce. The driver then calls Table.Announced.
	GateAnnounce
	// GateOpen admits all frames.
	GateOpen
)

// Admits reports whether a frame may be passed to the replica.
func (g Gate) Admits(f transport.Frame) bool {
	if g != GateAnnounce || f.Kind != transport.KindRaft {
		return g == GateOpen
	}
	m, err := transport.DecodeMessage(f.Payload)
	return err == nil && m.Type == raft.Announce
}

func (t *Table) emit(e Effect) { t.effects = append(t.effects, e) }

// Update reevaluates all peers after the events reported since the last call, and returns the
// effects that the driver must perform.
func (t *Table) Update() []Effect {
	if t.config.Keys != nil {
		t.closeStrangers()
	}
	for _, p := range slices.Clone(t.peers) {
		if !p.listed && !slices.ContainsFunc(p.conns, func(c *Conn) bool { return !c.Dialed }) {
			t.remove(p)
			continue
		}
		t.chooseProcess(p)
		t.tryOtherURL(p)
		t.probeForRivals(p)
	}
	t.advance()
	t.updateHome()
	for _, p := range t.peers {
		t.closeUnusedRelay(p)
		for _, c := range p.conns {
			t.setGate(p, c)
			t.tell(p, c)
		}
		t.reroute(p)
	}
	effects := t.effects
	t.effects = nil
	return effects
}
