package peering

import (
	"bytes"
	"crypto/ed25519"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// ErrProof means that a Proof's signature doesn't match this connection.
var ErrProof = errors.New("the peer's proof of its key is invalid, or was made for another connection")

// Endorsement is a member's statement that it has met a key at the listed URL of the key's member.
type Endorsement struct {
	By        raft.NodeID         `json:"by"`
	URL       transport.URLDigest `json:"url"`
	Config    raft.Index          `json:"config"` // the index of the signer's newest configuration
	Signature []byte              `json:"signature"`
}

// Card is the part of a Proof that can change while a connection lasts. A Standing repeats it.
type Card struct {
	Closed       bool          `json:"closed,omitempty"`       // the sender's port is closed
	Endorsements []Endorsement `json:"endorsements,omitempty"` // of the sender's key
}

// Proof shows that its sender has a private key. Its JSON encoding is the payload of transport.KindProof.
type Proof struct {
	Key       string              `json:"key"`
	Challenge transport.Challenge `json:"challenge,omitzero"` // sent by the acceptor
	Signature []byte              `json:"signature"`          // of the meeting
	// Foreign is true if the acceptor was dialed at a URL that is not its own, so a stranger may have forwarded the connection.
	Foreign bool `json:"foreign,omitempty"`
	// Grant endorses the acceptor. Only a dialer at a listed URL sends it.
	Grant *Endorsement `json:"grant,omitempty"`
	Card
}

// Frame encodes the Proof.
func (p Proof) Frame() []byte {
	return transport.AppendFrame(nil, transport.KindProof, []byte(encode(p)))
}

// DecodeProof decodes the payload of a frame.
func DecodeProof(b []byte) (p Proof, err error) {
	if err := json.Unmarshal(b, &p); err != nil {
		return Proof{}, fmt.Errorf("proof: %w: %w", transport.ErrMalformed, err)
	}
	return p, nil
}

// Credential is the result of a handshake's proofs at one end. The zero value stands for a peer that has proved nothing.
type Credential struct {
	peer    Pin // the Key is empty until the peer has proved it
	card    Card
	grant   *Endorsement
	url     string // the listed URL that this member has dialed, or ""
	trusted bool
}

// meeting is the statement that a Proof signs, together with the signer's role.
type meeting struct {
	Cluster          uint64
	Dialer, Acceptor raft.NodeID
	URL              transport.URLDigest
	Challenges       [2]transport.Challenge // the dialer's and the acceptor's
}

// The roles of a signer.
const (
	asAcceptor  = "acceptor"
	asForeign   = "foreign" // an acceptor whose Proof is Foreign
	asDialer    = "dialer"
	asRequester = "requester"
)

func acceptorRole(foreign bool) string {
	if foreign {
		return asForeign
	}
	return asAcceptor
}

func meetingOf(h *transport.Hello, acceptors transport.Challenge) meeting {
	return meeting{h.Cluster, h.From, h.To, h.Dialed, [2]transport.Challenge{h.Challenge, acceptors}}
}

func (m meeting) statement(role string) []byte {
	return fmt.Appendf(nil, "holdfast %s %d %d %d %d %x", role, m.Cluster, m.Dialer, m.Acceptor, m.URL, m.Challenges)
}

// statement returns the text that an Endorsement of p signs.
func (e Endorsement) statement(p Pin) []byte {
	return fmt.Appendf(nil, "holdfast endorsement %d %d %s %d %d", p.Cluster, p.Member, p.Key, e.URL, e.Config)
}

func verify(key string, statement, signature []byte) bool {
	public, err := hex.DecodeString(key)
	return err == nil && len(public) == ed25519.PublicKeySize && ed25519.Verify(public, statement, signature)
}

// Challenge returns a new challenge.
func (k *Keyring) Challenge() (c transport.Challenge) {
	k.config.Random(c[:])
	return c
}

func (k *Keyring) card() Card { return Card{k.stored.Closed, slices.Clone(k.stored.Endorsements)} }

func (k *Keyring) prove(m meeting, role string) Proof {
	return Proof{Key: k.stored.Self.Key, Signature: ed25519.Sign(k.private, m.statement(role)), Card: k.card()}
}

// forwarded reports whether a caller has dialed another process's URL. A member that
// has never seen itself listed can't tell, because its advertised URLs may be spelled differently.
func (k *Keyring) forwarded(dialed transport.URLDigest) bool {
	own := slices.Concat(k.stored.URLs, transport.DigestURLs(k.config.Advertised...))
	return len(k.stored.URLs) > 0 && !slices.Contains(own, dialed)
}

// Offer returns the acceptor's Proof for a Hello that has a challenge, or the reason to refuse that Hello.
func (k *Keyring) Offer(theirs *transport.Hello) (Proof, *transport.Refusal) {
	foreign := theirs.Dialed != 0 && k.forwarded(theirs.Dialed)
	if foreign && k.stored.Closed {
		return Proof{}, &transport.Refusal{Code: transport.RefusedUnknownPeer, Reason: fmt.Sprintf(
			"member %v was dialed at a URL that it neither lists nor advertises; if that URL is correct, add it to the member's --initial-advertise-peer-urls", theirs.To)}
	}
	challenge := k.Challenge()
	offer := k.prove(meetingOf(theirs, challenge), acceptorRole(foreign))
	offer.Challenge, offer.Foreign = challenge, foreign
	return offer, nil
}

// Dialed returns the Credential of the process that responds to the Hello ours, before any Proof. url is "" unless this
// member has dialed directly. A process at a listed URL is trusted even without a key.
func (k *Keyring) Dialed(ours *transport.Hello, url string) Credential {
	c := Credential{peer: Pin{Cluster: ours.Cluster, Member: ours.To}, url: url}
	if !k.atListedURL(&c) {
		c.url = ""
	}
	return c
}

// atListedURL reports whether this member has dialed the holder of c at a URL that is still listed.
func (k *Keyring) atListedURL(c *Credential) bool {
	return c.url != "" && slices.Contains(k.listedURLs(c.peer.Member), c.url) && !k.void(c.peer.Cluster, c.peer.Member)
}

// Reply verifies the acceptor's Proof, completes c, which is the result of Dialed, and returns the dialer's Proof.
func (k *Keyring) Reply(c *Credential, ours *transport.Hello, offer Proof) (Proof, error) {
	m := meetingOf(ours, offer.Challenge)
	if !verify(offer.Key, m.statement(acceptorRole(offer.Foreign)), offer.Signature) {
		return Proof{}, ErrProof
	}
	listed := k.atListedURL(c)
	if listed || !offer.Foreign {
		c.peer.Key, c.card = offer.Key, offer.Card
	}
	if !k.Admits(c) {
		return Proof{}, k.Refusal(c)
	}
	reply := k.prove(m, asDialer)
	if listed {
		reply.Grant = &Endorsement{By: ours.From, URL: ours.Dialed, Config: ours.Config}
		reply.Grant.Signature = ed25519.Sign(k.private, reply.Grant.statement(c.peer))
	}
	return reply, nil
}

// Accept verifies the dialer's Proof, and returns the dialer's Credential. A connection that may have been forwarded proves nothing.
func Accept(theirs *transport.Hello, offer, reply Proof) (Credential, error) {
	if offer.Foreign {
		return Credential{}, nil
	}
	return credentialOf(meetingOf(theirs, offer.Challenge), asDialer, reply)
}

func credentialOf(m meeting, role string, p Proof) (Credential, error) {
	if !verify(p.Key, m.statement(role), p.Signature) {
		return Credential{}, ErrProof
	}
	return Credential{peer: Pin{Cluster: m.Cluster, Member: m.Dialer, Key: p.Key}, card: p.Card, grant: p.Grant}, nil
}

// Admits reports whether the holder of c may use the port. If the holder is trusted, Admits also pins the holder's key,
// keeps the holder's endorsement of this member, and follows the holder in closing the port.
func (k *Keyring) Admits(c *Credential) bool {
	if k == nil {
		return true
	}
	k.judge(c)
	if c.trusted && c.grant != nil {
		k.keep(c)
	}
	if c.trusted && c.card.Closed && (k.protected || !k.serving) {
		k.follow(c.peer.Cluster)
	}
	return c.trusted || !k.stored.Closed
}

// judge decides whether the holder of c is trusted. A connection loses that trust when the reason for it ends.
func (k *Keyring) judge(c *Credential) {
	switch {
	case k.void(c.peer.Cluster, c.peer.Member):
		// A removed member keeps its connection until the driver dismisses it, and so hears of the removal.
	case k.atListedURL(c):
		c.trusted = true
		k.pin(c.peer)
	case !k.recognizes(c):
		c.trusted = false
	case !c.trusted || k.find(c.peer.Cluster, c.peer.Member) == nil:
		c.trusted = true
		k.pin(c.peer)
	}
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

// Witnesses reports whether the Hello of a peer that Admits has rejected may still take effect. A forced start drops
// the other members without their consent. If those return with a quorum, the forced member must stop serving, so it
// reads their Hello until it has a new peer.
func (k *Keyring) Witnesses(c *Credential) bool {
	p := k.find(c.peer.Cluster, c.peer.Member)
	return p != nil && p.Dropped && p.Key == c.peer.Key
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
	k.version++
}

// Refusal returns the reason why Admits has rejected c, with the step that admits a real member. The reason omits
// the key of c, which may be a stranger's.
func (k *Keyring) Refusal(c *Credential) *transport.Refusal {
	text := "the peer port admits only members that prove their key; to run release 0.10 beside later releases, start those with --peer-admit=anyone"
	if c.peer.Key != "" {
		text = fmt.Sprintf("member %v doesn't know the key of member %v, which is expected until a peer has dialed that member at its listed URL; "+
			"if no peer can, take the key from the line 'peer key' in that member's own log, and add it to the other members' comma-separated --peer-admit",
			k.stored.Self.Member, c.peer.Member)
	}
	return &transport.Refusal{Code: transport.RefusedUnknownPeer, Reason: text}
}

// request is the proof of an HTTP request. The server sends the meeting, and the client completes it.
type request struct {
	Meeting meeting
	Proof   Proof
}

// Demand returns the text with which a closed port challenges an HTTP request.
func (k *Keyring) Demand(challenge transport.Challenge) string {
	return encode(meeting{Acceptor: k.stored.Self.Member, Challenges: [2]transport.Challenge{1: challenge}})
}

// Authorize returns the answer to a demand from the server at url.
func (k *Keyring) Authorize(demand, url string) (string, error) {
	var m meeting
	if err := json.Unmarshal([]byte(demand), &m); err != nil {
		return "", fmt.Errorf("challenge: %w: %w", transport.ErrMalformed, err)
	}
	m.Cluster, m.Dialer, m.URL = k.stored.Self.Cluster, k.stored.Self.Member, transport.DigestURLs(url)[0]
	return encode(request{m, k.prove(m, asRequester)}), nil
}

// Check returns nil if a trusted member has given the answer to Demand(challenge).
func (k *Keyring) Check(challenge transport.Challenge, answer string) error {
	var r request
	if json.Unmarshal([]byte(answer), &r) != nil || k.forwarded(r.Meeting.URL) {
		return ErrProof
	}
	r.Meeting.Acceptor, r.Meeting.Challenges[1] = k.stored.Self.Member, challenge
	c, err := credentialOf(r.Meeting, asRequester, r.Proof)
	if i := slices.IndexFunc(k.stored.Pins, func(p Pin) bool { return p.Key == c.peer.Key }); i >= 0 && c.peer.Member == 0 {
		c.peer = k.stored.Pins[i] // a waiting member that has lost its keys doesn't know its ID
	}
	if err == nil && !k.Admits(&c) {
		return k.Refusal(&c)
	}
	return err
}
