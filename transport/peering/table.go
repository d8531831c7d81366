package peering

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

const (
	// unlistedMax bounds the number of connected peers that are not in the address book. A new member's
	// book may lack the whole cluster, and a lower bound would let the followers lock the leader out.
	unlistedMax = raft.MembersMax
	// connsMax bounds the number of connections to one peer, summed over all processes with its ID.
	connsMax = 8
)

// Config holds the settings of a Table, which cannot change after New.
type Config struct {
	// NoRelay keeps this member from requesting, forwarding and accepting relayed connections.
	NoRelay bool
	// Vouched starts this process as Confirmed, because the operator has asserted that it is the
	// only process running as its member.
	Vouched bool
	// Home is the last result of Table.Home on this data directory.
	Home transport.Home
	// Mark, if not nil, returns Raft's high-water mark of a member's durable state.
	Mark func(raft.NodeID) raft.HighWaterMark
	// Keys, if not nil, can close the port to strangers. SetMembers and Update use and change the Keyring.
	Keys *Keyring
}

// Member is an entry of the address book, which lists the cluster's members and their peer URLs.
type Member struct {
	ID    raft.NodeID
	URLs  []string
	Voter bool
	// Last is the process that was last accepted as this peer, before the local process started.
	Last transport.Process
}

// Table is the state of one process's connections. The driver reports each event by calling a
// method, and then performs the effects that Update returns. A Table is not safe for concurrent use.
type Table struct {
	config  Config
	self    raft.NodeID
	listed  []transport.URLDigest // this member's URLs in the address book
	own     []transport.URLDigest // the URLs at which this process was dialed
	home    transport.Home
	voters  []raft.NodeID
	state   State
	card    string // this member's encoded Card, as of the last Update
	peers   []*peer
	effects []Effect
}

// peer is the connection state for one other member.
type peer struct {
	id            raft.NodeID
	route         transport.Route
	listed, voter bool
	address       addressState
	conns         []*Conn

	// current is the only process whose frames are accepted from this peer. Until that process is
	// confirmed, duplex connections admit only its raft.Announce. announced is true once that
	// message has arrived.
	current              transport.Process
	confirmed, announced bool
	currentURL           string // where a dial has reached the current process, or ""

	send, reply *Conn // the connections for requests and responses, as of the last Reroute
	// tried lists the URLs at which tryOtherURL has sought the process triedFor. nextURL, if set, is dialed first.
	tried    []string
	triedFor transport.Process
	nextURL  string
}

// addressState is the result of the last attempt to dial all of a peer's addresses.
type addressState uint8

const (
	addressUnknown addressState = iota // no dial has failed since a process of the peer last connected
	addressSilent                      // the dial failed, but the peer may be running there
	addressVacant                      // the dial showed that the peer is not running there
)

// Conn is a connection whose handshake has succeeded. The driver sets the exported fields.
type Conn struct {
	Peer transport.Hello
	// Dialed is true if this member opened the connection, either directly to URL or through the
	// relaying member Via.
	Dialed bool
	URL    string
	Via    raft.NodeID
	// Duplex is true if both Hellos have the transport.Hello.Duplex flag.
	Duplex bool
	// Credential is the result of the handshake's proofs.
	Credential Credential
	// Socket is the driver's handle for the connection. The Table does not use it.
	Socket any

	ours, theirs Standing
	told         bool // whether ours has been sent
	gate         Gate
	// challenger is set on the connection of a rival, another process with the peer's ID, while the
	// current process is being probed.
	challenger bool
	closed     bool
	heard      bool // a Standing has arrived
}

func (c *Conn) direct() bool { return c.Via == 0 }

// atAddress reports whether this member dialed the connection directly. Only such a connection
// proves which process is running at the peer's address.
func (c *Conn) atAddress() bool { return c.Dialed && c.direct() }

// New returns a Table with an empty address book.
func New(config Config) *Table {
	t := &Table{config: config, home: config.Home}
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

// SetMembers replaces the address book, and closes the connections to members that it no longer
// lists.
func (t *Table) SetMembers(self raft.NodeID, members []Member) {
	for _, p := range slices.Clone(t.peers) {
		if p.listed && !slices.ContainsFunc(members, func(m Member) bool { return m.ID == p.id }) {
			t.remove(p)
		}
	}
	if t.config.Keys != nil {
		t.config.Keys.setMembers(members)
	}
	t.self, t.listed, t.voters = self, nil, nil
	for _, m := range members {
		if m.Voter {
			t.voters = append(t.voters, m.ID)
		}
		if m.ID == self {
			t.listed = transport.DigestURLs(m.URLs...)
			continue
		}
		p := t.find(m.ID)
		if p == nil {
			p = t.add(m.ID)
			p.current = m.Last
		}
		if !p.listed {
			t.restartConfirmation(p)
		}
		if !slices.Equal(p.route.Listed, m.URLs) {
			p.route.Listed, p.address = slices.Clone(m.URLs), addressUnknown
			t.emit(Effect{Kind: Dial, Peer: p.id})
		}
		if c := p.best(p.counts); c != nil && !p.listed { // as if the peer had connected again
			p.learnAddresses(c, c.Peer.Config, p.current)
		}
		p.listed, p.voter = true, m.Voter
	}
}

// Greet completes this member's Hello. dialed is the URL that this member has dialed directly, or "".
func (t *Table) Greet(h *transport.Hello, dialed string) {
	if dialed != "" {
		h.Dialed = transport.DigestURLs(dialed)[0]
	}
	h.Duplex = true
	h.Unlisted = len(t.listed) > 0 && !slices.ContainsFunc(transport.DigestURLs(URLsOf(h)...), func(u transport.URLDigest) bool { return slices.Contains(t.listed, u) })
}

// Welcome decides whether to accept an incoming Hello, theirs. It returns a Refusal, or sets the
// flags of the response, ours, and returns nil. secure is true if the connection uses TLS.
func (t *Table) Welcome(ours, theirs *transport.Hello, secure bool) *transport.Refusal {
	t.Greet(ours, "")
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

// Open adds a connection whose handshake has succeeded. newest is the index of this member's newest
// configuration.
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
		p.address = addressUnknown
	}
	// Only a duplex connection reports its process's State. Raft itself decides whether to accept an unlisted peer.
	if c.atAddress() && !c.Duplex || !p.listed {
		p.adopt(c.Peer.Process())
		p.confirmed = true
	}
	t.makeRoom(p, c)
	p.conns = append(p.conns, c)
}

// accepted handles a connection that the peer dialed. The peer's Hello may supply a URL of this
// process, and addresses at which to dial the peer.
func (t *Table) accepted(p *peer, c *Conn, newest raft.Index) {
	if u := c.Peer.Dialed; u != 0 && len(t.own) < ownURLsMax && !slices.Contains(t.own, u) {
		t.own = append(t.own, u)
	}
	if len(p.connsOf(c.Peer.Process())) == 0 {
		p.address = addressUnknown
	}
	switch {
	case !p.listed && c.Duplex:
		// Responses can use this connection. The advertised address is not recorded, because
		// dialing it would confirm a process at an address that no configuration lists.
	case !p.listed:
		p.route.Listed = URLsOf(&c.Peer)
	case !p.confirmed:
		p.learnAddresses(c, newest, transport.Process{})
	default:
		p.learnAddresses(c, newest, p.current)
	}
	t.emit(Effect{Kind: Dial, Peer: p.id})
}

// learnAddresses passes the peer's advertised URLs to transport.Route.Tell. If the configuration
// requires TLS for the peer, it ignores a Hello with non-TLS URLs, so that a Hello cannot downgrade
// the connection.
func (p *peer) learnAddresses(c *Conn, newest raft.Index, counted transport.Process) {
	if urls := URLsOf(&c.Peer); !OnlyTLS(p.route.Listed) || OnlyTLS(urls) {
		p.route.Tell(urls, &c.Peer, newest, counted)
	}
}

// makeRoom closes the connections that c supersedes. A process dials again only after it has lost
// its previous connection, so an older connection of the same kind is dead. makeRoom also closes
// connections of other processes if the peer is unlisted or has too many.
func (t *Table) makeRoom(p *peer, c *Conn) {
	for _, old := range slices.Clone(p.conns) {
		same := old.Peer.Process() == c.Peer.Process()
		sameKind := old.Dialed == c.Dialed && old.direct() == c.direct()
		if sameKind && (same || c.Dialed) || !same && (!p.listed || len(p.conns) >= connsMax && !p.isCurrent(old)) {
			t.close(p, old)
		}
	}
}

// closeStrangers closes the connections that the port no longer admits.
func (t *Table) closeStrangers() {
	var strangers []*Conn
	strangers, t.card = t.config.Keys.inspect(t.Conns())
	for _, c := range strangers {
		t.close(t.find(c.Peer.From), c)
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
	if c.atAddress() { // any probe of this connection is now void
		for _, rival := range p.conns {
			rival.challenger = false
		}
	}
}

// DialFailed records that dialing failed at all of a peer's addresses, or at the listed ones while
// another address responds. vacant is true if the peer
// is certainly not running at any of them, because each address refused the connection or belongs
// to another member.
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
		route := p.route
		if route.Settled(p.nextURL) {
			route.Answered = p.nextURL
		}
		return route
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
