package peering

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

const (
	// unlistedMax bounds the peers that are not in the address book.
	unlistedMax = 16
	// connsMax bounds the connections with all processes of one peer.
	connsMax = 8
)

// Config is fixed for the life of a Table.
type Config struct {
	// NoRelay keeps this member from requesting, forwarding and accepting relayed connections.
	NoRelay bool
	// Vouched confirms this process on the operator's word.
	Vouched bool
	// Mark, if not nil, returns the position that Raft has last heard from a member.
	Mark func(raft.NodeID) raft.PeerMark
}

// Member is a row of the address book.
type Member struct {
	ID    raft.NodeID
	URLs  []string
	Voter bool
	// Last is the process that counted before this member started.
	Last transport.Process
}

// Table is the state of one process's connections. The driver reports each event by calling a
// method, and then performs the effects that Update returns. A Table is not safe for concurrent use.
type Table struct {
	config  Config
	self    raft.NodeID
	listed  []string // this member's URLs in the address book
	voters  []raft.NodeID
	state   State
	peers   []*peer
	effects []Effect
}

// peer is everything that is known about one other member.
type peer struct {
	id            raft.NodeID
	route         transport.Route
	listed, voter bool
	address       addressState
	conns         []*Conn

	// current is the only process whose frames may be read. Until the process is confirmed,
	// only raft.Announce is read from duplex connections; announced records its arrival.
	current              transport.Process
	confirmed, announced bool

	send, reply *Conn // as last reported to the driver
}

// addressState is the result of the last attempt to dial all of a peer's addresses.
type addressState uint8

const (
	addressUnknown addressState = iota // no attempt has failed since a process last appeared
	addressSilent                      // the member may be running there
	addressVacant                      // the member is not running there
)

// Conn is a connection whose handshake has succeeded. The driver sets the exported fields.
type Conn struct {
	Peer transport.Hello
	// Dialed: this member opened the connection, to URL or through the relay Via.
	Dialed bool
	URL    string
	Via    raft.NodeID
	// Duplex: both Hellos have transport.Hello.Duplex.
	Duplex bool
	// Socket belongs to the driver.
	Socket any

	ours, theirs Standing
	told         bool // ours was sent
	gate         Gate
	// challenger is set on a rival's connection while the current process is being probed.
	challenger bool
	closed     bool
}

func (c *Conn) direct() bool { return c.Via == 0 }

// atAddress reports whether the connection proves which process is at the peer's address.
func (c *Conn) atAddress() bool { return c.Dialed && c.direct() }

// New returns a Table with an empty address book.
func New(config Config) *Table {
	t := &Table{config: config}
	if config.Vouched {
		t.state = Confirmed
	}
	return t
}

func (t *Table) find(id raft.NodeID) *peer {
	if i := slices.IndexFunc(t.peers, func(p *peer) bool { return p.id == id }); i >= 0 {
		return t.peers[i]
	}
	return nil
}

func (t *Table) add(id raft.NodeID) *peer {
	p := &peer{id: id}
	t.peers = append(t.peers, p)
	t.emit(Effect{Kind: AddPeer, Peer: id})
	return p
}

func (t *Table) remove(p *peer) {
	for _, c := range slices.Clone(p.conns) {
		t.close(p, c)
	}
	t.peers = slices.DeleteFunc(t.peers, func(other *peer) bool { return other == p })
	t.emit(Effect{Kind: RemovePeer, Peer: p.id})
}

// SetMembers replaces the address book. The connections of members that are no longer listed close.
func (t *Table) SetMembers(self raft.NodeID, members []Member) {
	for _, p := range slices.Clone(t.peers) {
		if p.listed && !slices.ContainsFunc(members, func(m Member) bool { return m.ID == p.id }) {
			t.remove(p)
		}
	}
	t.self, t.listed, t.voters = self, nil, nil
	for _, m := range members {
		if m.Voter {
			t.voters = append(t.voters, m.ID)
		}
		if m.ID == self {
			t.listed = slices.Clone(m.URLs)
			continue
		}
		p := t.find(m.ID)
		if p == nil {
			p = t.add(m.ID)
			p.current = m.Last
		}
		if !slices.Equal(p.route.Listed, m.URLs) {
			p.route.Listed, p.address = slices.Clone(m.URLs), addressUnknown
			t.emit(Effect{Kind: Dial, Peer: p.id})
		}
		p.listed, p.voter = true, m.Voter
	}
}

// Greet completes this member's Hello.
func (t *Table) Greet(h *transport.Hello) {
	h.Duplex = true
	h.Unlisted = len(t.listed) > 0 && !slices.ContainsFunc(URLsOf(h), func(u string) bool { return slices.Contains(t.listed, u) })
}

// Welcome completes the response to a peer's Hello, or refuses the peer. secure reports whether the
// connection has TLS.
func (t *Table) Welcome(ours, theirs *transport.Hello, secure bool) *transport.Refusal {
	t.Greet(ours)
	p := t.find(theirs.From)
	switch {
	case p == nil && t.unlisted() >= unlistedMax:
		return &transport.Refusal{Code: transport.RefusedBusy, Reason: "too many peers outside the configuration are connected"}
	case p == nil:
	case p.listed:
		// A member that advertises only https sees plain connections if a proxy terminates TLS.
		ours.Duplex = secure || !OnlyTLS(p.route.Listed) || OnlyTLS(URLsOf(ours))
	case p.current.Incarnation == theirs.Incarnation && p.current.Boot > theirs.Boot:
		return &transport.Refusal{Code: transport.RefusedIncarnation, Reason: fmt.Sprintf(
			"boot %d of member %v is already connected; this connection is from the older boot %d", p.current.Boot, p.id, theirs.Boot)}
	}
	return nil
}

func (t *Table) unlisted() (n int) {
	for _, p := range t.peers {
		if !p.listed {
			n++
		}
	}
	return n
}

// Open adds a connection. newest is the index of this member's newest configuration.
func (t *Table) Open(c *Conn, newest raft.Index) {
	p := t.find(c.Peer.From)
	switch {
	case p == nil && c.Dialed: // the peer was removed during the handshake
		c.closed = true
		t.emit(Effect{Kind: Close, Peer: c.Peer.From, Conn: c})
		return
	case p == nil:
		p = t.add(c.Peer.From)
	}
	if !c.Dialed {
		t.accepted(p, c, newest)
	}
	if c.atAddress() {
		p.route.Answered, p.address = c.URL, addressUnknown
	}
	if c.atAddress() || !p.listed { // Raft decides whether an unlisted peer's messages count
		p.adopt(c.Peer.Process())
		p.confirmed = true
	}
	t.makeRoom(p, c)
	p.conns = append(p.conns, c)
}

// accepted learns what it can from a connection that the peer has dialed.
func (t *Table) accepted(p *peer, c *Conn, newest raft.Index) {
	if c.direct() && c.Peer.Duplex {
		t.state = Confirmed
	}
	if len(p.connsOf(c.Peer.Process())) == 0 {
		p.address = addressUnknown
	}
	switch {
	case !p.listed && c.Duplex:
		// The connection carries the responses. A dial would confirm an address that nobody has listed.
	case !p.listed:
		p.route.Listed = URLsOf(&c.Peer)
	case c.Peer.Duplex && !p.confirmed:
		p.learnAddresses(c, newest, transport.Process{})
	default:
		p.learnAddresses(c, newest, p.current)
	}
	t.emit(Effect{Kind: Dial, Peer: p.id})
}

// learnAddresses is transport.Route.Tell, except that a Hello can't talk this member out of TLS.
func (p *peer) learnAddresses(c *Conn, newest raft.Index, counted transport.Process) {
	if urls := URLsOf(&c.Peer); !OnlyTLS(p.route.Listed) || OnlyTLS(urls) {
		p.route.Tell(urls, &c.Peer, newest, counted)
	}
}

// makeRoom closes the connections that c replaces: a dialer redials only if it has lost its connection.
func (t *Table) makeRoom(p *peer, c *Conn) {
	for _, old := range slices.Clone(p.conns) {
		same := old.Peer.Process() == c.Peer.Process()
		sameKind := old.Dialed == c.Dialed && old.direct() == c.direct()
		if sameKind && (same || c.Dialed) || !same && (!p.listed || len(p.conns) >= connsMax && !p.isCurrent(old)) {
			t.close(p, old)
		}
	}
}

// Closed removes a connection. It may be called for a connection that the Table has closed.
func (t *Table) Closed(c *Conn) {
	if !c.closed {
		t.find(c.Peer.From).drop(c)
	}
}

func (t *Table) close(p *peer, c *Conn) {
	p.drop(c)
	t.emit(Effect{Kind: Close, Peer: p.id, Conn: c})
}

func (p *peer) drop(c *Conn) {
	c.closed = true
	p.conns = slices.DeleteFunc(p.conns, func(other *Conn) bool { return other == c })
	if c.atAddress() { // a probe of this connection has no result
		for _, rival := range p.conns {
			rival.challenger = false
		}
	}
}

// DialFailed reports that none of a peer's addresses has accepted this member. vacant means that the
// peer is not running at any of them: each address refused the connection, or belongs to another member.
func (t *Table) DialFailed(id raft.NodeID, vacant bool) {
	switch p := t.find(id); {
	case p == nil:
	case vacant:
		p.address = addressVacant
	default:
		p.address = addressSilent
	}
}

// Vacant reports whether a refusal shows that the dialed member is not at the dialed address.
func Vacant(r *transport.Refusal) bool {
	return r != nil && (r.Code == transport.RefusedCluster || r.Code == transport.RefusedMember)
}

// Route returns the addresses of a peer. The caller must not modify the lists.
func (t *Table) Route(id raft.NodeID) transport.Route {
	if p := t.find(id); p != nil {
		return p.route
	}
	return transport.Route{}
}

// Listed reports whether a peer is in the address book.
func (t *Table) Listed(id raft.NodeID) bool {
	p := t.find(id)
	return p != nil && p.listed
}

// Conns returns all connections.
func (t *Table) Conns() (all []*Conn) {
	for _, p := range t.peers {
		all = append(all, p.conns...)
	}
	return all
}

func (p *peer) connsOf(process transport.Process) []*Conn {
	return slices.DeleteFunc(slices.Clone(p.conns), func(c *Conn) bool { return c.Peer.Process() != process })
}

func (p *peer) isCurrent(c *Conn) bool { return c.Peer.Process() == p.current }

// URLsOf returns the URLs that a Hello advertises.
func URLsOf(h *transport.Hello) []string {
	return strings.FieldsFunc(h.URLs, func(r rune) bool { return r == ',' })
}

// IsTLS reports whether a peer URL is dialed with TLS.
func IsTLS(url string) bool {
	scheme, _, _ := strings.Cut(url, ":")
	return strings.EqualFold(scheme, "https") || strings.EqualFold(scheme, "unixs")
}

// OnlyTLS reports whether there are URLs, and all of them are dialed with TLS.
func OnlyTLS(urls []string) bool {
	return len(urls) > 0 && !slices.ContainsFunc(urls, func(u string) bool { return !IsTLS(u) })
}
