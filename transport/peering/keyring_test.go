package peering

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"math"
	"reflect"
	"slices"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// seedURL is a peer's URL in every member's settings.
const seedURL = "http://seed"

func urlOf(id raft.NodeID) string { return "http://n" + id.String() }

// ringOf returns the keyring of a running member of the cluster of members 1 to 3.
func ringOf(id raft.NodeID, stored StoredKeys, removed ...raft.NodeID) *Keyring {
	k := NewKeyring(KeyConfig{Random: func(b []byte) { rand.Read(b) }, Others: []string{seedURL}}, stored)
	k.Open(7, id, true, false, func(id raft.NodeID) bool { return slices.Contains(removed, id) })
	k.setMembers([]Member{{ID: 1, URLs: []string{urlOf(1)}}, {ID: 2, URLs: []string{urlOf(2)}}, {ID: 3, URLs: []string{urlOf(3)}}})
	return k
}

func closedRing(id raft.NodeID) *Keyring {
	return ringOf(id, StoredKeys{Introduction: Introduction{Closed: true}})
}

func helloOf(from, to *Keyring, url string) *transport.Hello {
	h := &transport.Hello{Cluster: 7, From: from.stored.Self.Member, To: to.stored.Self.Member, Config: from.newest}
	if url != "" {
		h.Dialed = transport.DigestURLs(url)[0]
	}
	return h
}

// admitted reports whether the holder of c may use the port.
func (k *Keyring) admitted(c *Credential) bool { return k.Refusal(c) == nil }

// meet performs the proofs of a dial of url, and returns nil if both ends admit each other.
func meet(from, to *Keyring, url string) error {
	_, _, err := connect(from, to, url)
	return err
}

// connect is like meet, and returns each end's Credential as the other end sees it. Without a URL, a neighbor relays the connection.
func connect(from, to *Keyring, url string) (dialer, acceptor Credential, err error) {
	h := helloOf(from, to, url)
	acceptor = from.Greet(h, url, url == "" && New(Config{Keys: from}).Exposed(&Conn{Via: 9}))
	dialer, err = to.Accept(h, func(offer Proof) (Proof, error) { return from.Reply(&acceptor, h, offer) })
	if err == nil && !to.admitted(&dialer) {
		err = to.Refusal(&dialer)
	}
	return dialer, acceptor, err
}

// acquainted returns three members with closed ports, which have dialed each other.
func acquainted() (n1, n2, n3 *Keyring) {
	n1, n2, n3 = closedRing(1), closedRing(2), closedRing(3)
	for _, pair := range [][2]*Keyring{{n1, n2}, {n2, n1}, {n1, n3}, {n3, n1}, {n2, n3}, {n3, n2}} {
		_ = dial(pair[0], pair[1])
	}
	n1.Review(true, true, 0)
	return n1, n2, n3
}

// endorsedBy returns a process with a new key, which signer has endorsed as the member id.
func endorsedBy(signer *Keyring, id raft.NodeID) *Keyring {
	k := ringOf(id, StoredKeys{})
	e := Endorsement{By: signer.stored.Self.Member, URL: transport.DigestURLs(urlOf(id))[0]}
	e.Signature = ed25519.Sign(signer.private, e.statement(k.stored.Self))
	k.stored.Endorsements = []Endorsement{e}
	return k
}

func (k *Keyring) applyRemoval(id raft.NodeID) {
	k.removed = func(other raft.NodeID) bool { return other == id }
	k.Review(true, true, 0)
}

func dial(from, to *Keyring) error { return meet(from, to, urlOf(to.stored.Self.Member)) }

func expectAdmitted(t *testing.T, who string, err error, want bool) {
	t.Helper()
	if (err == nil) != want {
		t.Fatalf("%s: error %v, want admitted = %t", who, err, want)
	}
}

func TestTrustBeginsAtAListedURL(t *testing.T) {
	n1, n2, n3 := closedRing(1), closedRing(2), closedRing(3)
	expectAdmitted(t, "an unknown dialer", dial(n1, n2), false)
	expectAdmitted(t, "a member that was dialed", dial(n2, n1), true)
	expectAdmitted(t, "a stranger with that member's ID", dial(ringOf(2, StoredKeys{}), n1), false)
	expectAdmitted(t, "an unknown member at an unlisted URL", meet(n1, ringOf(3, StoredKeys{}), "http://old"), false)

	_, _ = dial(n3, n2), dial(n2, n3)
	expectAdmitted(t, "a member that a pinned peer has endorsed", meet(n3, n1, urlOf(1)), true)
	caller := ringOf(9, StoredKeys{})
	n1.Learn(seedURL, caller.Introduce())
	expectAdmitted(t, "a key that is introduced after the start", dial(caller, n1), false)
	thief := ringOf(3, StoredKeys{})
	thief.stored.Endorsements = n3.stored.Endorsements
	expectAdmitted(t, "a stranger with a member's endorsements", dial(thief, n1), false)
}

func TestRemovalVoidsKeyAndEndorsements(t *testing.T) {
	n1, n2, n3 := closedRing(1), closedRing(2), closedRing(3)
	for range 2 { // an endorsement is kept only once its signer is pinned
		_, _, _, _ = dial(n1, n2), dial(n2, n1), dial(n3, n2), dial(n2, n3)
	}
	stored, _ := n1.Stored()
	n1 = ringOf(1, stored, 2)
	n1.Review(true, true, 0)
	stored, _ = n1.Stored()
	replaying := ringOf(1, stored)
	replaying.Review(true, false, 0)
	starting := NewKeyring(n1.config, StoredKeys{})
	starting.Learn("http://caller", n1.Introduce())
	if starting.Closed() {
		t.Error("a URL outside the settings has introduced keys")
	}
	starting.Learn(seedURL, n1.Introduce())
	joining := ringOf(1, starting.stored)
	for _, k := range []*Keyring{n1, replaying, joining} {
		expectAdmitted(t, "the removed member", dial(n2, k), false)
		expectAdmitted(t, "a key that only the removed member has endorsed", dial(n3, k), false)
	}
}

func TestProofIsValidForOneConnection(t *testing.T) {
	n1, n2 := closedRing(1), closedRing(2)
	_, _ = dial(n1, n2), dial(n2, n1)
	expectAdmitted(t, "a dial that a former address forwards", meet(n1, n2, "http://old"), false)
	for name, edit := range map[string]func(*transport.Hello){
		"cluster":   func(h *transport.Hello) { h.Cluster++ },
		"dialer":    func(h *transport.Hello) { h.From++ },
		"acceptor":  func(h *transport.Hello) { h.To++ },
		"URL":       func(h *transport.Hello) { h.Dialed = 0 },
		"challenge": func(h *transport.Hello) { h.Challenge[0]++ },
	} {
		sent := helloOf(n1, n2, urlOf(2))
		acceptor := n1.Greet(sent, urlOf(2), false)
		received := *sent
		edit(&received)
		if _, err := n2.Accept(&received, func(offer Proof) (Proof, error) { return n1.Reply(&acceptor, sent, offer) }); !errors.Is(err, errProof) {
			t.Errorf("an offer for another %s: %v", name, err)
		}
	}
	h := helloOf(n1, n2, urlOf(2))
	acceptor := n1.Greet(h, urlOf(2), false)
	var first Proof
	_, err := n2.Accept(h, func(offer Proof) (_ Proof, err error) {
		first, err = n1.Reply(&acceptor, h, offer)
		return first, err
	})
	expectAdmitted(t, "a proof", err, true)
	_, err = n2.Accept(h, func(Proof) (Proof, error) { return first, nil })
	expectAdmitted(t, "a replayed proof", err, false)
	_, err = n2.Accept(h, func(offer Proof) (Proof, error) { return offer, nil })
	expectAdmitted(t, "a reflected proof", err, false)

	demand := n2.Demand()
	answer := n1.Answer(demand, urlOf(2))
	expectAdmitted(t, "a request", n2.CheckAnswer(demand, answer), true)
	expectAdmitted(t, "a replayed request", n2.CheckAnswer(n2.Demand(), answer), false)
	expectAdmitted(t, "a forwarded request", n2.CheckAnswer(demand, n1.Answer(demand, "http://old")), false)
}

func TestPortIsClosedWheneverClientsAreProtected(t *testing.T) {
	n1 := ringOf(1, StoredKeys{})
	expect := func(when string, protected, serving, want bool) {
		t.Helper()
		n1.Review(protected, serving, 0)
		if n1.Closed() != want {
			t.Fatalf("%s: closed = %t", when, n1.Closed())
		}
	}
	expect("at the start, without a peer's key", true, false, true)
	expect("during a replay", false, false, true)
	stored, _ := n1.Stored()
	expect("after auth disable", false, true, false)
	expect("after auth enable", true, true, true)
	n1 = NewKeyring(KeyConfig{Off: true}, stored)
	expect("when turned off", true, true, false)
}

// The member can dial no peer. Its disk is empty, or comes from release 0.11, which stored no pins under TLS.
func TestPortThatHasBeenOpenClosesWithItsFirstCaller(t *testing.T) {
	upgraded, _ := ringOf(1, StoredKeys{}).Stored()
	for hadData, stored := range map[bool]StoredKeys{false: {}, true: upgraded} {
		n1, n2 := NewKeyring(KeyConfig{Random: func(b []byte) { rand.Read(b) }}, stored), closedRing(2)
		n1.Open(7, 1, hadData, false, n2.removed)
		table := New(Config{Keys: n1})
		table.SetMembers(1, n2.book)
		call := func(caller *Keyring) error {
			n1.Review(true, false, 0)
			c := &Conn{Peer: *helloOf(caller, n1, urlOf(1)), Duplex: true}
			c.Peer.Incarnation = 1
			var err error
			if c.Credential, _, err = connect(caller, n1, urlOf(1)); err == nil {
				table.Open(c, 0)
				table.Received(c, Standing{State: Confirmed, Card: "{}"})
				table.Update()
			}
			return err
		}
		unlisted := ringOf(9, StoredKeys{})
		expectAdmitted(t, "an unlisted caller, at the open port", call(unlisted), true)
		expectAdmitted(t, "the first peer", call(n2), true)
		expectAdmitted(t, "the unlisted caller", call(unlisted), false)
		expectAdmitted(t, "a stranger with another peer's ID", call(ringOf(3, StoredKeys{})), false)
		expectAdmitted(t, "the first peer, at the closed port", call(n2), true)
	}
}

func TestRingOfOneWayLinksNeedsNoStoredKey(t *testing.T) {
	n1, n2, n3 := closedRing(1), closedRing(2), closedRing(3)
	round := func() error { return errors.Join(dial(n1, n2), dial(n2, n3), dial(n3, n1)) }
	expectAdmitted(t, "the first dials", round(), false)
	expectAdmitted(t, "the second dials", round(), true)
}

func TestClosingEndsAStrangersConnection(t *testing.T) {
	n1 := ringOf(1, StoredKeys{})
	table := New(Config{Keys: n1})
	table.SetMembers(1, []Member{{ID: 1}})
	table.Open(&Conn{Peer: transport.Hello{From: 9}, Duplex: true}, 0)
	table.Update()
	before := len(table.Conns())
	n1.Review(true, true, 0)
	table.Update()
	if after := len(table.Conns()); before != 1 || after != 0 {
		t.Errorf("%d connections while the port is open, and %d afterwards", before, after)
	}
}

func TestRemovalRevokesTheUnlistedKeysThatAMemberHasEndorsed(t *testing.T) {
	n1, n2, n3 := acquainted()
	alias, added := endorsedBy(n2, 777), endorsedBy(n3, 4)
	aliasOfAlias, leader := endorsedBy(alias, 778), endorsedBy(added, 5)
	var conns []Credential
	for _, k := range []*Keyring{alias, aliasOfAlias, added, leader} {
		c, _, err := connect(k, n1, urlOf(1))
		expectAdmitted(t, "an unlisted member, at a lagging member", err, true)
		conns = append(conns, c)
		n1.Review(true, true, 0)
	}
	n1.applyRemoval(2)
	for i, want := range []bool{false, false, true, true} {
		if n1.admitted(&conns[i]) != want {
			t.Errorf("connection of member %v: want admitted = %t", conns[i].peer.Member, want)
		}
	}
	expectAdmitted(t, "the removed member's alias", dial(alias, n1), false)
	expectAdmitted(t, "the alias's alias", dial(aliasOfAlias, n1), false)
}

func TestKeyAtTheListedURLOutlastsAnEndorsedKey(t *testing.T) {
	n1, n2, n3 := acquainted()
	_, dialed, _ := connect(n1, n3, urlOf(3))
	impostor := endorsedBy(n2, 3)
	c, _, err := connect(impostor, n1, urlOf(1))
	expectAdmitted(t, "an endorsed key", err, true)
	n1.applyRemoval(2)
	if !n1.admitted(&dialed) || n1.admitted(&c) {
		t.Error("the impostor keeps its connection, or the member loses its connection")
	}
	expectAdmitted(t, "the impostor", dial(impostor, n1), false)
}

func TestMemberOutlastsItsEndorser(t *testing.T) {
	n1, n2, _ := acquainted()
	undialable := endorsedBy(n2, 3)
	expectAdmitted(t, "before the removal", dial(undialable, n1), true)
	n1.applyRemoval(2)
	expectAdmitted(t, "after the removal", dial(undialable, n1), true)
}

func TestEndorsementsAfterAMove(t *testing.T) {
	n1, n2, lagging := acquainted()
	stranger, moved := ringOf(2, StoredKeys{}), ringOf(2, StoredKeys{})
	for _, k := range []*Keyring{n1, n2, moved} {
		k.setMembers([]Member{k.book[0], {ID: 2, URLs: []string{"http://new"}}, k.book[2]})
		k.Review(true, false, 10)
	}
	_, _ = dial(stranger, lagging), dial(lagging, stranger)
	if len(stranger.stored.Endorsements) == 0 {
		t.Fatal("the lagging member has granted nothing")
	}
	expectAdmitted(t, "a stranger at the old URL", dial(stranger, n1), false)
	expectAdmitted(t, "the moved member", dial(n2, n1), true)

	_, _ = dial(moved, n1), meet(n1, moved, "http://new")
	expectAdmitted(t, "a new disk at the new URL, at the lagging member", dial(moved, lagging), true)
}

func TestKeyAtAnotherMembersURL(t *testing.T) {
	_, swapped, n3 := acquainted()
	swapped.config.Advertised = []string{urlOf(3)}
	wiped := ringOf(1, StoredKeys{})
	endorsements := slices.Clone(swapped.stored.Endorsements)
	_ = dial(swapped, wiped)
	expectAdmitted(t, "a member at another member's URL", meet(wiped, swapped, urlOf(3)), true)
	if !wiped.Closed() {
		t.Error("the member hasn't followed its closed peer")
	}
	if !reflect.DeepEqual(swapped.stored.Endorsements, endorsements) {
		t.Error("an endorsement that the peers would reject has replaced a valid endorsement")
	}
	wiped.applyRemoval(3)
	removed := ringOf(2, StoredKeys{Seed: n3.stored.Seed})
	removed.config.Advertised = []string{urlOf(3)}
	expectAdmitted(t, "a removed member under another ID", meet(wiped, removed, urlOf(3)), false)
}

// A stranger at an open port can list itself in an entry that the leader later overwrites.
func TestNewKeysEndTheTrustInAnIntruder(t *testing.T) {
	n1, intruder := ringOf(1, StoredKeys{}), ringOf(9, StoredKeys{})
	n1.setMembers(append(n1.book, Member{ID: 9, URLs: []string{urlOf(9)}}))
	_, _ = dial(intruder, n1), dial(n1, intruder)
	stored, _ := n1.Stored()
	stored.Closed, stored.Pins = true, nil
	expectAdmitted(t, "with the old key", dial(intruder, ringOf(1, stored)), true)
	expectAdmitted(t, "with a new key", dial(intruder, closedRing(1)), false)
}

func TestMemberThatCatchesUpFollowsAClosedPeer(t *testing.T) {
	for _, serving := range []bool{false, true} {
		n3 := ringOf(3, StoredKeys{})
		n3.Review(false, serving, 0)
		_ = dial(n3, closedRing(1))
		if n3.Closed() == serving {
			t.Errorf("without authentication, serving = %t: closed = %t", serving, n3.Closed())
		}
	}
}

func TestClosingEndsAForwardedConnection(t *testing.T) {
	n1, n2 := ringOf(1, StoredKeys{}), ringOf(2, StoredKeys{})
	_, _ = dial(n1, n2), dial(n2, n1)
	dialer, acceptor, err := connect(n1, n2, "http://old")
	expectAdmitted(t, "while the ports are open", err, true)

	h := helloOf(n1, n2, "http://old")
	cleared := n1.Greet(h, "http://old", false)
	_, err = n2.Accept(h, func(offer Proof) (Proof, error) {
		offer.Exposed = false
		return n1.Reply(&cleared, h, offer)
	})
	expectAdmitted(t, "an offer whose flag was cleared", err, false)

	n1.stored.Closed, n2.stored.Closed = true, true
	if n1.admitted(&acceptor) || n2.admitted(&dialer) {
		t.Error("an end trusts the connection after the closing")
	}
}

// A stranger that poses as the open member's neighbor can forward the handshake, and then keep the closed member's end.
func TestOpenPeersRelayedConnectionEndsWhenThatPeerCloses(t *testing.T) {
	closed, open, _ := acquainted()
	open.Review(false, true, 0)
	expectAdmitted(t, "without a trusted connection", meet(open, closed, ""), false)

	table := New(Config{Keys: closed})
	table.SetMembers(1, closed.book)
	trusted := &Conn{Peer: transport.Hello{From: 2}, Dialed: true, Via: 3, Duplex: true}
	relayed := &Conn{Peer: transport.Hello{From: 2}, Via: 3, Duplex: true}
	_, trusted.Credential, _ = connect(closed, open, "")
	table.Open(trusted, 0)
	table.Update()
	var err error
	relayed.Credential, _, err = connect(open, closed, "")
	expectAdmitted(t, "while the peer reports an open port", err, true)
	table.Open(relayed, 0)
	table.Update()
	before := len(table.Conns())
	table.Received(trusted, Standing{Card: encode(Card{Closed: true})})
	table.Update()
	if after := table.Conns(); before != 2 || !slices.Equal(after, []*Conn{trusted}) {
		t.Errorf("%d connections while the peer is open, and %d afterwards", before, len(after))
	}
}

func TestRemovalOverridesAnAdmittedKey(t *testing.T) {
	n1, n2, _ := acquainted()
	n1.config.Admit = []string{n2.stored.Self.Key}
	alias := ringOf(777, StoredKeys{Seed: n2.stored.Seed})
	expectAdmitted(t, "before the removal", dial(alias, n1), true)
	n1.applyRemoval(2)
	expectAdmitted(t, "after the removal", dial(alias, n1), false)
}

func TestOneEndorsementPerSignerIsChecked(t *testing.T) {
	n1, n2, _ := acquainted()
	k := endorsedBy(n2, 4)
	k.stored.Endorsements = slices.Insert(k.stored.Endorsements, 0, Endorsement{By: 2})
	expectAdmitted(t, "a signer's second endorsement", dial(k, n1), false)
}

func TestLargestProofFitsAFrame(t *testing.T) {
	e := Endorsement{math.MaxUint64, math.MaxUint64, math.MaxUint64, make([]byte, ed25519.SignatureSize)}
	p := closedRing(1).prove(meeting{}, asDialer, true)
	p.Grant, p.Endorsements = &e, slices.Repeat([]Endorsement{e}, endorsementsMax)
	if _, err := transport.NewReader(bytes.NewReader(p.Frame())).NextOf(transport.KindProof); err != nil {
		t.Error(err)
	}
}

func TestOldClustersClosingEndsWithARestore(t *testing.T) {
	n1, n2, _ := acquainted()
	restart := func(stored StoredKeys, cluster uint64, peers ...*Keyring) *Keyring {
		stored.Pins = slices.Clone(stored.Pins)
		k := NewKeyring(n1.config, stored)
		for _, peer := range peers {
			k.Learn(seedURL, peer.Introduce())
		}
		k.Open(cluster, max(1, stored.Self.Member), true, false, n1.removed)
		return k
	}
	restored := restart(n1.stored, 8)
	if restored.Closed() || restart(n2.stored, 8, restored).Closed() || restart(StoredKeys{}, 8, n2).Closed() {
		t.Error("the closing of the old cluster holds in the restored cluster")
	}
	restored.Review(true, true, 0)
	if !restart(n1.stored, 7).Closed() || !restart(n2.stored, 8, restored).Closed() {
		t.Error("a member of a closed cluster starts open")
	}
}

func FuzzProofs(f *testing.F) {
	n2 := closedRing(2)
	h, demand := helloOf(closedRing(1), n2, urlOf(2)), n2.Demand()
	closedRing(1).Greet(h, urlOf(2), false)
	offer, _ := n2.offer(meetingOf(h, demand))
	for _, seed := range []string{encode(offer), closedRing(1).Answer(demand, urlOf(2)), n2.Introduce(), string(Standing{Card: "{}"}.Frame()[transport.FrameHeaderBytes:])} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		c, err := n2.Accept(h, func(Proof) (Proof, error) { return DecodeProof([]byte(text)) })
		if err == nil && n2.admitted(&c) || n2.CheckAnswer(demand, text) == nil {
			t.Error("admitted")
		}
		_, _ = DecodeStanding([]byte(text))
		NewKeyring(n2.config, StoredKeys{}).Learn(seedURL, text)
	})
}
