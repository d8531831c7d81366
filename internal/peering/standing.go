package peering

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// State says how far a process has come in proving that it is its member.
type State uint8

const (
	// Unconfirmed is the state of a process at its start.
	Unconfirmed State = iota
	// Claiming means that every other voter reports no rival, and may read raft.Announce.
	Claiming
	// Confirmed means that the process counts. This state is final.
	Confirmed
)

// Verdict is what a member has found out about a process that is not confirmed.
type Verdict uint8

const (
	// Undecided means that the member's address has yet to be dialed.
	Undecided Verdict = iota
	// Rival means that another process with the same member ID is connected.
	Rival
	// Outdated means that another process has run since this process's disk was copied.
	Outdated
	// NoRival means that nothing speaks against the process.
	NoRival
)

// Standing is what the two ends of a duplex connection tell each other, first after the handshake
// and then at each change.
type Standing struct {
	State State // of the sender
	// Reads: the sender reads frames from the receiver.
	Reads bool

	// The other fields are zero if the receiver is confirmed.
	Verdict Verdict
	// Vacant: the receiver's member is not running at its listed address.
	Vacant bool
	// Announced: the sender has read the receiver's raft.Announce.
	Announced bool
	// Voters is a digest of the voters other than the receiver. A process with an outdated
	// configuration would otherwise skip a voter that knows a rival.
	Voters uint64
}

// Received takes the peer's Standing.
func (t *Table) Received(c *Conn, s Standing) { c.theirs = s }

// Announced reports that a frame has passed GateAnnounce, and was handed to the replica.
func (t *Table) Announced(c *Conn) {
	if p := t.find(c.Peer.From); p != nil && p.isCurrent(c) {
		p.announced = true
	}
}

// Counts reports whether a process is the peer, so that its snapshots may be accepted.
func (t *Table) Counts(h *transport.Hello) bool {
	p := t.find(h.From)
	return p == nil || !p.listed || p.current == h.Process() && (p.confirmed || !h.Duplex)
}

func (p *peer) adopt(process transport.Process) {
	if p.current != process {
		p.current, p.confirmed, p.announced = process, false, false
	}
}

// chooseProcess lets a process count on its own word, unless a confirmed process is connected.
func (t *Table) chooseProcess(p *peer) {
	for _, c := range p.conns {
		switch absent := len(p.connsOf(p.current)) == 0; {
		case c.theirs.State == Confirmed && (!p.confirmed || absent):
			p.adopt(c.Peer.Process())
			if p.confirmed = true; !c.Dialed {
				p.learnAddresses(c, c.Peer.Config, p.current)
				t.emit(Effect{Kind: Dial, Peer: p.id})
			}
		case c.theirs.State == Claiming && absent && t.verdict(p, c) == NoRival:
			p.adopt(c.Peer.Process())
		}
	}
}

// probeForRivals checks that the process at the peer's address is still alive, before any other
// process is refused. After a power failure, a connection to the previous process can linger.
func (t *Table) probeForRivals(p *peer) {
	i := slices.IndexFunc(p.conns, (*Conn).atAddress)
	if i < 0 || slices.ContainsFunc(p.conns, func(c *Conn) bool { return c.challenger }) {
		return
	}
	probe := false
	for _, c := range p.conns {
		c.challenger = !p.isCurrent(c)
		probe = probe || c.challenger
	}
	if probe {
		t.emit(Effect{Kind: Probe, Peer: p.id, Conn: p.conns[i]})
	}
}

// Alive reports that a Probe has succeeded. The processes that were waiting for it are copies.
func (t *Table) Alive(probed *Conn) {
	if probed.closed {
		return
	}
	p := t.find(probed.Peer.From)
	for _, c := range slices.Clone(p.conns) {
		switch {
		case !c.challenger:
		case c.Dialed:
			t.close(p, c)
		default:
			t.refuse(p, c, transport.RefusedCopy, fmt.Sprintf(
				"member %v is already running as another process (boot %d) at %s; this process (boot %d) uses a copy of its data directory or an address that is not in the cluster configuration",
				p.id, probed.Peer.Boot, probed.URL, c.Peer.Boot))
		}
	}
}

// Expire refuses a connection that is not duplex, if its process has not been reached by dialing.
func (t *Table) Expire(c *Conn) {
	if p := t.find(c.Peer.From); !c.closed && c.gate == GateClosed {
		t.refuse(p, c, transport.RefusedBusy, fmt.Sprintf(
			"member %v does not respond at its configured address %s, and advertises %s; if it has moved, update its peer URLs first (member update)",
			p.id, strings.Join(p.route.Listed, ","), c.Peer.URLs))
	}
}

func (t *Table) refuse(p *peer, c *Conn, code transport.RefusalCode, reason string) {
	p.drop(c)
	t.emit(Effect{Kind: Refuse, Peer: p.id, Conn: c, Refusal: &transport.Refusal{Code: code, Reason: reason}})
}

func (t *Table) setGate(p *peer, c *Conn) {
	gate := GateOpen
	switch {
	case !p.isCurrent(c):
		gate = GateClosed
	case c.Duplex && !p.confirmed:
		gate = GateAnnounce
	}
	if gate != c.gate {
		c.gate = gate
		t.emit(Effect{Kind: SetGate, Peer: p.id, Conn: c, Gate: gate})
	}
}

// tell sends this member's Standing if it has changed.
func (t *Table) tell(p *peer, c *Conn) {
	s := Standing{State: t.state, Reads: c.gate != GateClosed}
	if c.theirs.State != Confirmed && p.listed {
		s.Verdict, s.Vacant, s.Voters = t.verdict(p, c), p.address == addressVacant, t.digest(p.id)
		// A learner completes no quorum, and a new learner has no configuration to announce itself to.
		s.Announced = s.Reads && (p.announced || !p.voter || c.Peer.Nonce == 0)
	}
	if c.Duplex && (!c.told || s != c.ours) {
		c.ours, c.told = s, true
		t.emit(Effect{Kind: Tell, Peer: p.id, Conn: c, Standing: s})
	}
}

func (t *Table) verdict(p *peer, c *Conn) Verdict {
	switch {
	case len(p.connsOf(c.Peer.Process())) < len(p.conns):
		return Rival
	case t.outdated(p, &c.Peer):
		return Outdated
	case p.address == addressUnknown:
		return Undecided
	}
	return NoRival
}

// outdated reports whether Raft would disown the process. That verdict would apply to every copy of
// the disk, so a stale copy that starts while the member is down would force the member to rejoin.
func (t *Table) outdated(p *peer, h *transport.Hello) bool {
	if t.config.Mark == nil {
		return false
	}
	mark := t.config.Mark(p.id)
	if mark.Incarnation != h.Incarnation || mark.Boot == h.Boot && mark.Nonce == h.Nonce {
		return false
	}
	return h.Boot <= mark.Boot || h.Term < mark.Term || h.Term == mark.Term && h.Durable.Index < mark.Match
}

// MarkOf returns a member's mark, or the zero value.
func MarkOf(marks []raft.PeerMark, id raft.NodeID) raft.PeerMark {
	if i := slices.IndexFunc(marks, func(m raft.PeerMark) bool { return m.ID == id }); i >= 0 {
		return marks[i]
	}
	return raft.PeerMark{}
}

// digest summarizes the voters other than one member, regardless of their order.
func (t *Table) digest(except raft.NodeID) (sum uint64) {
	for _, id := range t.voters {
		if id != except {
			mixed := uint64(id) * 0x9e3779b97f4a7c15
			sum += mixed ^ mixed>>32
		}
	}
	return sum
}

// advance derives this process's state from the reports of its peers.
func (t *Table) advance() {
	if t.state == Confirmed {
		return
	}
	t.state = Unconfirmed
	witnesses := t.witnesses()
	if len(witnesses) == 0 || t.obstacle(witnesses) != "" {
		return
	}
	t.state = Claiming
	if !slices.ContainsFunc(witnesses, func(p *peer) bool { return !p.reports(func(s Standing) bool { return s.Announced }) }) {
		t.state = Confirmed
	}
}

// witnesses returns the peers whose reports this process needs: the other voters or, if there are
// none, the connected learners.
func (t *Table) witnesses() []*peer {
	voters := slices.DeleteFunc(slices.Clone(t.peers), func(p *peer) bool { return !p.voter })
	if len(voters) > 0 {
		return voters
	}
	return slices.DeleteFunc(slices.Clone(t.peers), func(p *peer) bool { return !p.listed || len(p.conns) == 0 })
}

// reports returns true if the peer is connected, and all its connections report the condition.
func (p *peer) reports(condition func(Standing) bool) bool {
	duplex := slices.DeleteFunc(slices.Clone(p.conns), func(c *Conn) bool { return !c.Duplex })
	return len(duplex) > 0 && !slices.ContainsFunc(duplex, func(c *Conn) bool { return !condition(c.theirs) })
}

// SawLaterState ends the one obstacle that vouching would make worse: Raft would disown the process.
const SawLaterState = "has seen a later state of this data directory"

// obstacle returns why this process can't claim its identity, or "".
func (t *Table) obstacle(witnesses []*peer) string {
	vacant := true
	outdated := slices.IndexFunc(witnesses, func(p *peer) bool { return p.reports(func(s Standing) bool { return s.Verdict == Outdated }) })
	if outdated >= 0 {
		return fmt.Sprintf("member %v %s", witnesses[outdated].id, SawLaterState)
	}
	for _, p := range witnesses {
		verdict := func(v Verdict) bool { return p.reports(func(s Standing) bool { return s.Verdict == v }) }
		switch {
		case len(p.conns) == 0:
			return fmt.Sprintf("voter %v is unreachable, and may know another process with this member's ID", p.id)
		case !p.reports(func(Standing) bool { return true }):
			return fmt.Sprintf("voter %v accepts only a process that it can dial", p.id)
		case verdict(Rival):
			return fmt.Sprintf("member %v is connected to another process with this member's ID", p.id)
		case !verdict(NoRival):
			return fmt.Sprintf("member %v is still dialing this member's address", p.id)
		case !p.reports(func(s Standing) bool { return s.Voters == t.digest(t.self) }):
			return fmt.Sprintf("member %v lists different voters", p.id)
		}
		vacant = vacant && p.reports(func(s Standing) bool { return s.Vacant })
	}
	// Copies of several disks could clear each other, while the originals run behind a partition.
	for _, p := range witnesses {
		if !p.reports(func(s Standing) bool { return s.State == Confirmed }) && !(vacant && p.address == addressVacant) {
			return fmt.Sprintf("member %v is not confirmed either, and the originals may be running at addresses that don't respond", p.id)
		}
	}
	return ""
}

// Unconfirmed returns why the peers don't count this process, or "" if they do, or if no peer is
// connected that could.
func (t *Table) Unconfirmed() string {
	if t.state == Confirmed || !slices.ContainsFunc(t.Conns(), func(c *Conn) bool { return c.Duplex }) {
		return ""
	}
	return t.obstacle(t.witnesses())
}
