package peering

import (
	"crypto/rand"
	"errors"
	"slices"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

func urlOf(id raft.NodeID) string { return "http://n" + id.String() }

// ringOf returns the keyring of a running member of the cluster of members 1 to 3.
func ringOf(id raft.NodeID, stored StoredKeys, removed ...raft.NodeID) *Keyring {
	k := NewKeyring(KeyConfig{Random: func(b []byte) { rand.Read(b) }}, stored)
	k.Open(7, id, false, func(id raft.NodeID) bool { return slices.Contains(removed, id) })
	k.setMembers([]Member{{ID: 1, URLs: []string{urlOf(1)}}, {ID: 2, URLs: []string{urlOf(2)}}, {ID: 3, URLs: []string{urlOf(3)}}})
	return k
}

func closedRing(id raft.NodeID) *Keyring {
	return ringOf(id, StoredKeys{Introduction: Introduction{Closed: true}})
}

func helloOf(from, to *Keyring, url string) *transport.Hello {
	h := &transport.Hello{Cluster: 7, From: from.stored.Self.Member, To: to.stored.Self.Member, Challenge: from.Challenge()}
	if url != "" {
		h.Dialed = transport.DigestURLs(url)[0]
	}
	return h
}

// meet performs the proofs of a dial of url, and returns nil if both ends admit each other.
func meet(from, to *Keyring, url string) error {
	h := helloOf(from, to, url)
	acceptor := from.Dialed(h, url)
	offer, refusal := to.Offer(h)
	if refusal != nil {
		return refusal
	}
	reply, err := from.Reply(&acceptor, h, offer)
	if err != nil {
		return err
	}
	dialer, err := to.Accept(h, offer, reply)
	if err == nil && !to.Admits(&dialer) {
		return to.Refusal(&dialer)
	}
	return err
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
	n1.Learn(caller.Introduce(), false)
	expectAdmitted(t, "a caller that has introduced itself", dial(caller, n1), false)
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
	n1.Review(true, true)
	stored, _ = n1.Stored()
	replaying, joining := ringOf(1, stored), ringOf(1, StoredKeys{})
	replaying.Review(true, false)
	joining.Learn(n1.Introduce(), true)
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
		received := *sent
		edit(&received)
		offer, _ := n2.Offer(&received)
		if _, err := n1.Reply(&Credential{}, sent, offer); !errors.Is(err, ErrProof) {
			t.Errorf("an offer for another %s: %v", name, err)
		}
	}
	h := helloOf(n1, n2, urlOf(2))
	first, _ := n2.Offer(h)
	second, _ := n2.Offer(h)
	acceptor := n1.Dialed(h, urlOf(2))
	reply, _ := n1.Reply(&acceptor, h, first)
	_, err := n2.Accept(h, second, reply)
	expectAdmitted(t, "a replayed proof", err, false)
	_, err = n2.Accept(h, first, first)
	expectAdmitted(t, "a reflected proof", err, false)

	challenge := n2.Challenge()
	answer, _ := n1.Authorize(n2.Demand(challenge), urlOf(2))
	expectAdmitted(t, "a request", n2.Check(challenge, answer), true)
	expectAdmitted(t, "a replayed request", n2.Check(n2.Challenge(), answer), false)
	answer, _ = n1.Authorize(n2.Demand(challenge), "http://old")
	expectAdmitted(t, "a forwarded request", n2.Check(challenge, answer), false)
}

func TestPortClosesOnceEveryPeerHasAKey(t *testing.T) {
	n1 := ringOf(1, StoredKeys{})
	expect := func(when string, protected, serving, want bool) {
		t.Helper()
		n1.Review(protected, serving)
		if n1.Closed() != want {
			t.Fatalf("%s: closed = %t", when, n1.Closed())
		}
	}
	_, _ = dial(n1, ringOf(2, StoredKeys{})), dial(closedRing(3), n1)
	expect("with a key that is only claimed", true, true, false)
	_ = dial(n1, ringOf(3, StoredKeys{}))
	expect("without a login", false, true, false)
	expect("with all keys", true, true, true)
	n1.setMembers(append(n1.book, Member{ID: 4}))
	expect("with a new member", true, true, true)
	expect("during a replay", false, false, true)
	stored, _ := n1.Stored()
	expect("after auth disable", false, true, false)
	n1 = NewKeyring(KeyConfig{Off: true}, stored)
	expect("when turned off", true, true, false)
}

func TestClosingEndsAStrangersConnection(t *testing.T) {
	n1 := ringOf(1, StoredKeys{})
	table := New(Config{Keys: n1})
	table.SetMembers(1, []Member{{ID: 1}})
	table.Open(&Conn{Peer: transport.Hello{From: 9}, Duplex: true}, 0)
	table.Update()
	before := len(table.Conns())
	n1.Review(true, true)
	table.Update()
	if after := len(table.Conns()); before != 1 || after != 0 {
		t.Errorf("%d connections while the port is open, and %d afterwards", before, after)
	}
}

func FuzzProofs(f *testing.F) {
	n2 := closedRing(2)
	h := helloOf(closedRing(1), n2, urlOf(2))
	offer, _ := n2.Offer(h)
	answer, _ := closedRing(1).Authorize(n2.Demand(h.Challenge), urlOf(2))
	for _, seed := range []string{encode(offer), answer, n2.Introduce(), string(Standing{Card: "{}"}.Frame()[transport.FrameHeaderBytes:])} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		reply, _ := DecodeProof([]byte(text))
		if c, err := n2.Accept(h, offer, reply); err == nil && n2.Admits(&c) || n2.Check(h.Challenge, text) == nil {
			t.Error("admitted")
		}
		_, _ = n2.Authorize(text, urlOf(1))
		_, _ = DecodeStanding([]byte(text))
		closedRing(3).Learn(text, true)
	})
}
