package peering

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// Endorsement is a member's statement that it has met a key at the listed URL of the key's member.
type Endorsement struct {
	By        raft.NodeID         `json:"by"`
	URL       transport.URLDigest `json:"url"`
	Config    raft.Index          `json:"config"` // the index of the signer's newest configuration
	Signature []byte              `json:"signature"`
}

// statement returns the text that an Endorsement of p signs.
func (e Endorsement) statement(p Pin) []byte {
	return fmt.Appendf(nil, "holdfast endorsement %d %d %s %d %d", p.Cluster, p.Member, p.Key, e.URL, e.Config)
}

// Card is the part of a Proof that can change while a connection lasts. A Standing repeats it.
type Card struct {
	Closed       bool          `json:"closed,omitempty"`       // the sender's port is closed
	Endorsements []Endorsement `json:"endorsements,omitempty"` // of the sender's key
}

func (k *Keyring) card() Card { return Card{k.stored.Closed, slices.Clone(k.stored.Endorsements)} }

// Credential is the result of a handshake's proofs at one end. The zero value stands for a peer that has proved nothing.
type Credential struct {
	peer    Pin // the Key is empty until the peer has proved it
	card    Card
	grant   *Endorsement
	url     string // the listed URL that this member has dialed, or ""
	exposed bool   // a stranger may have forwarded the proofs, and may have taken over the connection
	known   bool   // the peer is a member, as of the last Keyring.judge
}

func (c *Credential) trusted() bool { return c.known && !c.exposed }

// Refusal returns the reason why the holder of c may not use the port, or nil. A nil Keyring admits every process.
func (k *Keyring) Refusal(c *Credential) *transport.Refusal {
	if k == nil {
		return nil
	}
	defer k.lock()()
	k.judge(c)
	if k.admits(c) {
		return nil
	}
	return k.explain(c)
}

// Screen passes a dialer's Hello to vet if the Hello may take effect, and otherwise to vetStranger, which may only give a
// more exact reason. It returns the reason to refuse the dialer, or nil.
//
// A forced start drops the other members without their consent. If those return with a quorum, the forced member must
// stop serving, so their Hello takes effect until that member has a new peer.
func (k *Keyring) Screen(c *Credential, theirs transport.Hello, vet, vetStranger func(transport.Hello) *transport.Refusal) *transport.Refusal {
	refusal := k.Refusal(c)
	if refusal != nil && !k.dropped(c.peer) {
		vet = vetStranger
	}
	return cmp.Or(vet(theirs), refusal)
}

func (k *Keyring) dropped(peer Pin) bool {
	defer k.lock()()
	p := k.find(peer.Cluster, peer.Member)
	return p != nil && p.Dropped && p.Key == peer.Key
}

// inspect judges all open connections again. It returns those that the port no longer admits, and the member's encoded Card.
func (k *Keyring) inspect(conns []*Conn) (strangers []*Conn, card string) {
	defer k.lock()()
	k.openPeers = nil
	for _, conn := range conns {
		c := &conn.Credential
		k.judge(c)
		if conn.Duplex && c.trusted() && !c.card.Closed { // only a duplex connection will report the peer's closing
			k.openPeers = append(k.openPeers, c.peer.Member)
		}
	}
	return slices.DeleteFunc(conns, func(c *Conn) bool { return k.admits(&c.Credential) }), encode(k.card())
}

// adopt pins the key of a process that an open port accepts as a listed peer, unless that peer has a pin. The process
// already takes part in Raft, and the closing must not shut it out merely because this member can't dial it.
func (k *Keyring) adopt(c *Credential) {
	defer k.lock()()
	if !k.stored.Closed && !c.exposed && k.lacksKeyOf(c.peer) {
		k.pin(c.peer)
	}
}

// lacksKeyOf reports whether a peer is listed, and has no pin.
func (k *Keyring) lacksKeyOf(peer Pin) bool {
	return k.listedURLs(peer.Member) != nil && k.find(peer.Cluster, peer.Member) == nil
}

// admits reports whether the holder of c may use the port. An exposed connection gives a stranger nothing new while
// the peer's own port is open, and such a peer may have no other way to send a snapshot.
func (k *Keyring) admits(c *Credential) bool {
	return !k.stored.Closed || c.trusted() || c.known && slices.Contains(k.openPeers, c.peer.Member)
}

// judge decides whether the holder of c is a member, and then pins the holder's key. If the connection is also trusted,
// judge keeps the holder's endorsement of this member, and follows the holder in closing the port.
//
// judge also keeps the endorsement of a listed peer whose key is unknown, because other members may know that key. In a ring
// of one-way links, no member could otherwise admit its caller. A stranger's endorsement is worthless, and the peer's next dial replaces it.
func (k *Keyring) judge(c *Credential) {
	switch listed := k.atListedURL(c); {
	case k.void(c.peer.Cluster, c.peer.Member):
		// A removed member keeps its connection until the driver dismisses it, and so hears of the removal.
	case !listed && !k.recognizes(c):
		c.known = false
	case listed || !c.known || k.find(c.peer.Cluster, c.peer.Member) == nil:
		c.known = true
		k.pin(c.peer)
	}
	if c.grant != nil && (c.trusted() || k.lacksKeyOf(c.peer)) {
		k.keep(c)
	}
	if c.trusted() && c.card.Closed && (k.protected || !k.serving) {
		k.follow(c.peer.Cluster)
	}
}

// atListedURL reports whether this member has dialed the holder of c at a URL that is still listed. The URL may be
// another member's, as after a swap of disks.
func (k *Keyring) atListedURL(c *Credential) bool {
	hasURL := func(m Member) bool { return slices.Contains(m.URLs, c.url) && !k.void(c.peer.Cluster, m.ID) }
	return c.url != "" && slices.ContainsFunc(k.book, hasURL) && !k.void(c.peer.Cluster, c.peer.Member)
}

// recognizes reports whether the key of c is pinned, named by the operator, or endorsed by a trusted key.
func (k *Keyring) recognizes(c *Credential) bool {
	peer := c.peer
	if peer.Key == "" {
		return false
	}
	revoked := slices.ContainsFunc(k.stored.Pins, func(p Pin) bool { return p.Key == peer.Key && k.void(p.Cluster, p.Member) })
	if slices.Contains(k.stored.Pins, peer) || slices.Contains(k.config.Admit, peer.Key) && !revoked {
		return true
	}
	shown := c.card.Endorsements[:min(len(c.card.Endorsements), endorsementsMax)]
	for i, e := range shown {
		// A member keeps one endorsement per signer. A stranger's repetitions must not cost a signature check each.
		repeated := slices.ContainsFunc(shown[:i], func(earlier Endorsement) bool { return earlier.By == e.By })
		if !repeated && !k.outdated(e, peer.Member) && k.signed(e, peer) {
			return true
		}
	}
	return false
}

// outdated reports whether an endorsement of a member was granted at a URL that the member has left. If the signer had
// a newer configuration, this member is the one that has missed a move.
func (k *Keyring) outdated(e Endorsement, id raft.NodeID) bool {
	listed := transport.DigestURLs(k.listedURLs(id)...)
	return len(listed) > 0 && !slices.Contains(listed, e.URL) && e.Config <= k.newest
}

// signed reports whether a trusted key has signed an endorsement of p.
func (k *Keyring) signed(e Endorsement, p Pin) bool {
	signer := k.find(p.Cluster, e.By)
	if e.By == k.stored.Self.Member {
		signer = &k.stored.Self
	}
	return signer != nil && !k.void(p.Cluster, e.By) && verify(signer.Key, e.statement(p), e.Signature)
}

// keep stores the grant of c, in place of the signer's earlier endorsement. A waiting member responds under any ID, so
// the grant may be for another member.
func (k *Keyring) keep(c *Credential) {
	granted, list := *c.grant, k.stored.Endorsements
	granted.By, c.grant = c.peer.Member, nil
	known := slices.ContainsFunc(list, func(e Endorsement) bool { return bytes.Equal(e.Signature, granted.Signature) })
	if known || !verify(c.peer.Key, granted.statement(k.stored.Self), granted.Signature) {
		return
	}
	list = append(slices.DeleteFunc(list, func(e Endorsement) bool { return e.By == granted.By }), granted)
	k.stored.Endorsements = list[max(0, len(list)-endorsementsMax):]
}

// explain returns the reason why the port doesn't admit c, with the step that admits a real member. The reason omits
// the key of c, which may be a stranger's.
func (k *Keyring) explain(c *Credential) *transport.Refusal {
	text := "the peer port admits only members that prove their key"
	switch {
	case c.known:
		text = "the connection began at an open peer port, where a stranger may have forwarded it; the members will connect again"
	case c.peer.Key != "":
		text = fmt.Sprintf("member %[1]v doesn't know the key of member %[2]v, which is expected until member %[1]v, or a peer that it knows, has dialed member %[2]v at its listed URL; "+
			"if the network prevents that, take the key from the line 'peer key' in the log of member %[2]v, and add it to the comma-separated --peer-admit of member %[1]v",
			k.stored.Self.Member, c.peer.Member)
	}
	return &transport.Refusal{Code: transport.RefusedUnknownPeer, Reason: text}
}
