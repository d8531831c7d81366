package peering

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// State is a process's progress in proving that it is the only process running as its member.
type State uint8

const (
	// Unconfirmed is the initial state of a process.
	Unconfirmed State = iota
	// Claiming means that every other voter has reported that it knows of no rival, that is, no
	// other process with this member ID. The process may now send raft.Announce.
	Claiming
	// Confirmed means that peers accept the process as its member. This state is final.
	Confirmed
)

// Verdict is a member's assessment of a peer's unconfirmed process.
type Verdict uint8

const (
	// Undecided means that the attempt to dial the peer's address has no result yet.
	Undecided Verdict = iota
	// Rival means that another process with the same member ID is connected.
	Rival
	// Outdated means that the process runs on a stale copy of the member's disk: another process
	// has run as the member since the copy was made.
	Outdated
	// NoRival means that there is no evidence of another process with the same member ID.
	NoRival
)

// Standing is the confirmation status that the two ends of a duplex connection exchange. Each end
// sends it after the handshake, and again whenever it changes.
type Standing struct {
	State State // of the sender
	// Reads is true if the sender accepts frames from the receiver, or at least raft.Announce.
	Reads bool

	// Verdict is the sender's assessment of the receiver. This field and the following fields are
	// zero once the receiver is confirmed.
	Verdict Verdict
	// Vacant is true if the sender has found that no process of the receiver's member is running at
	// that member's configured address.
	Vacant bool
	// Announced is true if the sender has received the receiver's raft.Announce, or does not need
	// it.
	Announced bool
	// Voters is a digest of the voters in the sender's configuration, other than the receiver. The
	// receiver compares it with its own list. Otherwise a process with an outdated configuration
	// could overlook a voter that knows of a rival.
	Voters uint64

	// Card is the sender's encoded Card, or "" if the receiver has proved no key.
	Card string
}

// Received records a Standing that arrived on c.
func (t *Table) Received(c *Conn, s Standing) {
	var card Card
	if s.Card != c.theirs.Card && json.Unmarshal([]byte(s.Card), &card) == nil {
		c.Credential.card = card
	}
	c.theirs, c.heard = s, true
}

// Announced records that a raft.Announce from c has passed GateAnnounce and was delivered to the
// replica.
func (t *Table) Announced(c *Conn) {
	if p := t.find(c.Peer.From); p != nil && p.isCurrent(c) {
		p.announced = true
	}
}

// AwaitsAnnounce reports whether this process stays unconfirmed until the peer of c receives its raft.Announce.
func (t *Table) AwaitsAnnounce(c *Conn) bool { return t.state == Claiming && !c.theirs.Announced }

// Counts reports whether the process that sent h is accepted as its member, so that its snapshots
// may be accepted. The result is true for a member that is not in the address book.
func (t *Table) Counts(h *transport.Hello) bool {
	p := t.find(h.From)
	return p == nil || !p.listed || p.current == h.Process() && (p.confirmed || !h.Duplex)
}

func (p *peer) adopt(process transport.Process) {
	if p.current != process {
		p.current, p.confirmed, p.announced, p.currentURL = process, false, false, ""
	}
}

// chooseProcess selects the peer's current process from the states that its connected processes
// report. A process that reports Confirmed is adopted if the current process yields. A process that
// reports Claiming is adopted if there is no rival.
func (t *Table) chooseProcess(p *peer) {
	for _, c := range p.conns {
		switch {
		case p.counts(c):
		case c.theirs.State == Confirmed && p.yieldsTo(c):
			p.adopt(c.Peer.Process())
			p.confirmed = true
			if !c.Dialed {
				p.learnAddresses(c, c.Peer.Config, p.current)
				t.emit(Effect{Kind: Dial, Peer: p.id})
			}
		case c.theirs.State == Claiming && t.verdict(p, c) == NoRival:
			p.adopt(c.Peer.Process())
		}
	}
	if c := p.best((*Conn).atAddress); c != nil && p.counts(c) {
		p.route.Answered, p.currentURL = c.URL, c.URL
	}
}

func (p *peer) counts(c *Conn) bool { return p.confirmed && p.isCurrent(c) }

// yieldsTo reports whether the process of c may become the current process. A confirmed process keeps its place
// while it is connected, because a rival's copy of the disk lacks its latest votes and entries. It yields to a
// process that has taken over its URL, as after a power failure, and to a new disk. Without reports or nonces,
// the address alone decides.
func (p *peer) yieldsTo(c *Conn) bool {
	return !slices.ContainsFunc(p.conns, p.counts) ||
		c.atAddress() && (c.URL == p.currentURL || c.Peer.Incarnation != p.current.Incarnation || !c.Duplex || c.Peer.Nonce == 0)
}

// Prefers reports whether c, which was dialed at a listed URL and is not open yet, should replace the connection
// to the peer's earlier URL.
func (t *Table) Prefers(c *Conn) bool {
	p := t.find(c.Peer.From)
	return p == nil || p.isCurrent(c) || p.yieldsTo(c)
}

// restartConfirmation is called when a peer enters the address book. Until then its frames were
// accepted without confirmation, and Raft ignored its Announce. An unconfirmed process would wait
// forever for this member to acknowledge that message, so the process must connect again.
func (t *Table) restartConfirmation(p *peer) {
	if !p.reports(func(s Standing) bool { return s.State != Confirmed }) {
		return
	}
	p.confirmed = false
	for _, c := range slices.Clone(p.conns) {
		t.close(p, c)
	}
}

// probeForRivals pings the current process, if it was dialed, when a rival connects. The rival is
// refused only if the ping succeeds, because after a power failure the connection to the previous
// process can appear open although that process is gone.
func (t *Table) probeForRivals(p *peer) {
	i := slices.IndexFunc(p.conns, (*Conn).atAddress)
	if i < 0 || !p.counts(p.conns[i]) || slices.ContainsFunc(p.conns, func(c *Conn) bool { return c.challenger }) {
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

// Alive records that a Probe has succeeded: the process at the peer's address is running. The
// rivals that triggered the probe are therefore copies, and their connections are refused or
// closed.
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

// Expire refuses c if its frames are still not accepted. The driver calls it for a non-duplex
// connection whose process this member has failed to reach by dialing.
func (t *Table) Expire(c *Conn) {
	p := t.find(c.Peer.From)
	if !c.closed && c.gate == GateClosed {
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
	if gate == GateOpen && t.config.Keys != nil {
		t.config.Keys.adopt(&c.Credential)
	}
}

// tell sends this member's Standing on a duplex connection, unless the same Standing was already
// sent.
func (t *Table) tell(p *peer, c *Conn) {
	s := Standing{State: t.state, Reads: c.gate != GateClosed}
	if c.theirs.State != Confirmed && p.listed {
		s.Verdict, s.Vacant, s.Voters = t.verdict(p, c), p.address == addressVacant, t.digest(p.id)
		// No Announce is required from a learner: it cannot complete a quorum, and a new learner
		// has no configuration that lists whom to send one to. A process without a nonce sends
		// none.
		s.Announced = s.Reads && (p.announced || !p.voter || c.Peer.Nonce == 0)
	}
	if c.Credential.peer.Key != "" {
		s.Card = t.card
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
	case slices.ContainsFunc(p.conns, (*Conn).atAddress):
		return NoRival // even on an outdated disk: Raft rejects that disk, and the member can rejoin at this address
	case t.outdated(p, &c.Peer):
		return Outdated
	case p.address == addressUnknown:
		return Undecided
	}
	return NoRival
}

// outdated reports whether Raft would reject the process that sent h as running on a rolled-back
// disk. Such a process must be kept away from Raft, whose rejection applies to every copy of the
// disk. Otherwise a stale copy that starts while the real member is down would force the real
// member to rejoin.
func (t *Table) outdated(p *peer, h *transport.Hello) bool {
	if t.config.Mark == nil {
		return false
	}
	mark := t.config.Mark(p.id)
	return mark.Incarnation == h.Incarnation && mark.Contradicts(raft.Epoch{Boot: h.Boot, Nonce: h.Nonce, Term: h.Term, Last: h.Durable.Index})
}

// MarkOf returns the element of marks for the member id, or the zero value.
func MarkOf(marks []raft.HighWaterMark, id raft.NodeID) raft.HighWaterMark {
	if i := slices.IndexFunc(marks, func(m raft.HighWaterMark) bool { return m.ID == id }); i >= 0 {
		return marks[i]
	}
	return raft.HighWaterMark{}
}

// digest returns an order-independent hash of the IDs of all voters but except.
func (t *Table) digest(except raft.NodeID) (sum uint64) {
	for _, id := range t.voters {
		if id != except {
			mixed := uint64(id) * 0x9e3779b97f4a7c15
			sum += mixed ^ mixed>>32
		}
	}
	return sum
}

// advance updates this process's State from the Standings that its peers have sent.
func (t *Table) advance() {
	if t.state == Confirmed || t.dialedAtHome() {
		t.state = Confirmed
		return
	}
	t.state = Unconfirmed
	required := t.requiredPeers()
	if len(required) == 0 || t.obstacle(required) != "" {
		return
	}
	t.state = Claiming
	if !slices.ContainsFunc(required, func(p *peer) bool { return !p.reports(func(s Standing) bool { return s.Announced }) }) {
		t.state = Confirmed
	}
}

// requiredPeers returns the peers whose reports this process needs in order to be confirmed: the
// other voters or, if there are none, the connected learners.
func (t *Table) requiredPeers() []*peer {
	voters := slices.DeleteFunc(slices.Clone(t.peers), func(p *peer) bool { return !p.voter })
	if len(voters) > 0 {
		return voters
	}
	return slices.DeleteFunc(slices.Clone(t.peers), func(p *peer) bool { return !p.listed || len(p.conns) == 0 })
}

// reports returns true if the peer has a duplex connection, and the Standing received on each
// duplex connection satisfies condition.
func (p *peer) reports(condition func(Standing) bool) bool {
	duplex := slices.DeleteFunc(slices.Clone(p.conns), func(c *Conn) bool { return !c.Duplex })
	return len(duplex) > 0 && !slices.ContainsFunc(duplex, func(c *Conn) bool { return !condition(c.theirs) })
}

// SawLaterState is the suffix of the Table.Unconfirmed message for a process on an outdated disk.
// The operator must not confirm such a process, because Raft would then reject every copy of its
// disk.
const SawLaterState = "has seen a later state of this data directory"

// AlsoUnconfirmed is the suffix of the Table.Unconfirmed message for a process whose peer is unconfirmed too.
// Connecting the two doesn't help: they are connected already.
const AlsoUnconfirmed = "is not confirmed either, so both processes may be copies whose originals run elsewhere"

// obstacle returns the reason why this process can't claim its member's identity yet, or "" if it
// can.
func (t *Table) obstacle(required []*peer) string {
	vacant := true
	outdated := slices.IndexFunc(required, func(p *peer) bool { return p.reports(func(s Standing) bool { return s.Verdict == Outdated }) })
	if outdated >= 0 {
		return fmt.Sprintf("member %v %s", required[outdated].id, SawLaterState)
	}
	for _, p := range required {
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
	// Several processes on copied disks could confirm each other while the originals run on the
	// other side of a partition. So a peer's report suffices only if that peer is confirmed, or if
	// no process is running at the configured address of either member.
	for _, p := range required {
		if !p.reports(func(s Standing) bool { return s.State == Confirmed }) && !(vacant && p.address == addressVacant) {
			return fmt.Sprintf("member %v %s", p.id, AlsoUnconfirmed)
		}
	}
	return ""
}

// Unconfirmed returns the reason why the peers do not accept this process yet. It returns "" if the
// process is confirmed, or if it has no duplex connection on which it could be confirmed.
func (t *Table) Unconfirmed() string {
	if t.state == Confirmed || !slices.ContainsFunc(t.Conns(), func(c *Conn) bool { return c.Duplex }) {
		return ""
	}
	obstacle := t.obstacle(t.requiredPeers())
	if obstacle != "" && slices.ContainsFunc(t.Conns(), (*Conn).inbound) {
		return NewURL + ", and " + obstacle
	}
	return obstacle
}

// NewURL is the prefix of the Table.Unconfirmed message for a process that a peer has dialed outside its home.
const NewURL = "this data directory last ran at, or was moved to, another peer URL"
