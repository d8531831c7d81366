package peering

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// The enumerations in sim/operator test the rules on whole clusters. These tests cover what that world
// lacks: TLS, connections that aren't duplex, and single steps of the confirmation.

// tableOf returns member 1's table in a cluster of three.
func tableOf(scheme string, config Config) *Table {
	t := New(config)
	var members []Member
	for id := raft.NodeID(1); id <= 3; id++ {
		members = append(members, Member{ID: id, URLs: []string{scheme + "://n" + id.String() + ":1"}, Voter: true})
	}
	t.SetMembers(1, members)
	t.Update()
	return t
}

func hello(id raft.NodeID, urls string) transport.Hello {
	return transport.Hello{From: id, Incarnation: 7, Boot: 2, Nonce: 9, Duplex: true, URLs: urls}
}

func open(t *Table, c *Conn) *Conn {
	t.Open(c, 0)
	t.Update()
	return c
}

func TestHelloDoesNotEndTLS(t *testing.T) {
	for advertised, want := range map[string]int{"http://c:1": 1, "https://c:1": 2} {
		table, peer := tableOf("https", Config{}), hello(2, advertised)
		peer.Config = 5
		open(table, &Conn{Peer: peer})
		if route := table.Route(2); len(route.Addresses()) != want {
			t.Errorf("after a Hello with %s, dials %q", advertised, route.Addresses())
		}
	}
}

func TestPlainConnectionCarriesNoRequestsForTLSPeer(t *testing.T) {
	for _, c := range []struct {
		own            string
		secure, duplex bool
	}{{"http://n1:1", false, false}, {"http://n1:1", true, true}, {"https://n1:1", false, true}} {
		ours, theirs := hello(1, c.own), hello(2, "https://n2:1")
		tableOf("https", Config{}).Welcome(&ours, &theirs, c.secure)
		if ours.Duplex != c.duplex {
			t.Errorf("%+v: duplex is %v", c, ours.Duplex)
		}
	}
}

func TestPeerWithoutDuplexCountsOnlyAtItsAddress(t *testing.T) {
	table, peer := tableOf("http", Config{}), hello(2, "http://n2:1")
	inbound := open(table, &Conn{Peer: peer})
	if inbound.gate != GateClosed {
		t.Fatalf("gate %v", inbound.gate)
	}
	dialed := open(table, &Conn{Peer: peer, Dialed: true, URL: "http://n2:1"})
	if path, _ := table.Path(2); inbound.gate != GateOpen || path != transport.PathDirect {
		t.Fatalf("gate %v, path %v", inbound.gate, path)
	}
	table.Closed(dialed)
	table.Update()
	if path, _ := table.Path(2); path != transport.PathDown {
		t.Errorf("path %v on a connection from which the peer reads only responses", path)
	}
}

// Member 1 has dialed both peers, and nobody has dialed member 1.
func TestConfirmation(t *testing.T) {
	digest := tableOf("http", Config{}).digest(1)
	clear := Standing{State: Confirmed, Verdict: NoRival, Voters: digest}
	with := func(s Standing, change func(*Standing)) Standing { change(&s); return s }
	announced := with(clear, func(s *Standing) { s.Announced = true })
	for name, c := range map[string]struct {
		second, third Standing
		want          State
		obstacle      string
	}{
		"no rival":                  {clear, clear, Claiming, ""},
		"announced to one voter":    {announced, clear, Claiming, ""},
		"announced to all":          {announced, announced, Confirmed, ""},
		"a rival":                   {announced, with(clear, func(s *Standing) { s.Verdict = Rival }), Unconfirmed, "another process"},
		"an outdated disk":          {announced, with(clear, func(s *Standing) { s.Verdict = Outdated }), Unconfirmed, "later state"},
		"other voters":              {announced, with(clear, func(s *Standing) { s.Voters++ }), Unconfirmed, "different voters"},
		"an unconfirmed witness":    {announced, with(announced, func(s *Standing) { s.State = Unconfirmed }), Unconfirmed, "not confirmed either"},
		"the dial is still running": {announced, with(clear, func(s *Standing) { s.Verdict = Undecided }), Unconfirmed, "still dialing"},
	} {
		table := tableOf("http", Config{})
		table.Received(open(table, &Conn{Peer: hello(2, ""), Dialed: true, Duplex: true}), c.second)
		table.Received(open(table, &Conn{Peer: hello(3, ""), Dialed: true, Duplex: true}), c.third)
		table.Update()
		if table.state != c.want || !strings.Contains(table.Unconfirmed(), c.obstacle) {
			t.Errorf("%s: state %v, obstacle %q", name, table.state, table.Unconfirmed())
		}
	}
}

// A claim must reach every voter's high-water marks before the process can vote or acknowledge anywhere.
func TestClaimAdmitsOnlyAnnounce(t *testing.T) {
	table := tableOf("http", Config{})
	c := open(table, &Conn{Peer: hello(2, ""), Duplex: true})
	admitted := func() (types []raft.MessageType) {
		table.Update()
		for _, kind := range []raft.MessageType{raft.Announce, raft.RequestVoteReply} {
			f, _, _ := transport.DecodeFrame(transport.AppendMessageFrame(nil, &raft.Message{Type: kind, From: 2, To: 1, Term: 1}))
			if c.gate.Admits(f) {
				types = append(types, kind)
			}
		}
		return types
	}
	table.Received(c, Standing{State: Claiming})
	if got := admitted(); got != nil {
		t.Errorf("before the address was dialed: %v", got)
	}
	table.DialFailed(2, false)
	if got := admitted(); !slices.Equal(got, []raft.MessageType{raft.Announce}) || c.ours.Announced {
		t.Errorf("during the claim: %v, %+v", got, c.ours)
	}
	table.Received(c, Standing{State: Confirmed})
	if got := admitted(); len(got) != 2 {
		t.Errorf("after the confirmation: %v", got)
	}
}

func FuzzStanding(f *testing.F) {
	f.Add(Standing{State: Claiming, Verdict: NoRival, Vacant: true, Voters: 5}.Frame()[transport.FrameHeaderBytes:])
	f.Fuzz(func(t *testing.T, b []byte) {
		if s, err := DecodeStanding(b); err == nil {
			if again, err := DecodeStanding(s.Frame()[transport.FrameHeaderBytes:]); err != nil || again != s {
				t.Fatalf("%+v decodes to %+v, %v", s, again, err)
			}
		}
	})
}

func FuzzTunnel(f *testing.F) {
	f.Add(Tunnel{Op: Relay, Secure: true, Guarded: true, From: 1, To: 2, Nonce: 3}.Frame()[transport.FrameHeaderBytes:])
	f.Fuzz(func(t *testing.T, b []byte) {
		if tunnel, err := DecodeTunnel(b); err == nil && !bytes.Equal(tunnel.Frame()[transport.FrameHeaderBytes:], b) {
			t.Fatalf("%x decodes to %+v", b, tunnel)
		}
	})
}

func TestDialConfirmsOnlyAtHome(t *testing.T) {
	home, listed := transport.DigestURLs("http://old:1"), transport.DigestURLs("http://n1:1")
	for name, c := range map[string]struct {
		dialed transport.URLDigest
		oneWay bool
		want   State
	}{
		"at home":                               {home[0], false, Confirmed},
		"at a new URL":                          {listed[0], false, Unconfirmed},
		"at an unknown URL":                     {0, false, Unconfirmed},
		"beside a connection that isn't duplex": {listed[0], true, Confirmed},
	} {
		table, peer := tableOf("http", Config{Home: transport.Home{URLs: home}}), hello(2, "")
		peer.Dialed = c.dialed
		open(table, &Conn{Peer: peer, Duplex: true})
		if c.oneWay {
			open(table, &Conn{Peer: transport.Hello{From: 3}})
		}
		if moves := table.Home(true).Includes(listed[0]); table.state != c.want || moves != (c.want == Confirmed) {
			t.Errorf("%s: state %v; at home at the listed URL after a stop: %v", name, table.state, moves)
		}
	}
}

func TestWholeClusterMayBeUnlisted(t *testing.T) {
	table := tableOf("http", Config{})
	for i := range raft.MembersMax + 1 {
		ours, theirs := hello(1, ""), hello(raft.NodeID(100+i), "")
		if refusal := table.Welcome(&ours, &theirs, false); (refusal != nil) != (i == raft.MembersMax) {
			t.Fatalf("with %d unlisted peers: %v", i, refusal)
		}
		open(table, &Conn{Peer: theirs, Duplex: true})
	}
}

// A copy may later run at a URL that this process only advertises, so a dial there must not confirm the copy.
func TestOnlyDialedURLBecomesHome(t *testing.T) {
	home, listed := transport.Home{URLs: transport.DigestURLs("http://old:1")}, transport.DigestURLs("http://n1:1")[0]
	for _, dialed := range []transport.URLDigest{0, listed} {
		table, peer := tableOf("http", Config{Vouched: true, Home: home}), hello(2, "")
		peer.Dialed = dialed
		open(table, &Conn{Peer: peer, Dialed: dialed == 0, Duplex: true})
		if atHome := table.Home(false).Includes(listed); atHome != (dialed == listed) {
			t.Errorf("dialed at the listed URL: %t; at home there: %t", dialed == listed, atHome)
		}
	}
}
