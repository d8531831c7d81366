package tcp

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/transport/peering"
)

// firewall decides who can dial whom.
type firewall struct {
	mu      sync.Mutex
	blocked map[raft.NodeID]map[string]bool // by dialer and address
}

func (f *firewall) set(from, to *member, blocked bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	u, _ := parseURL(to.url)
	f.blocked[from.id][u.Host] = blocked
}

// trio starts three members behind a firewall. They dial once the test has called connect.
func trio(t *testing.T, listen string, options ...option) (f *firewall, all []*member, connect func()) {
	f = &firewall{blocked: map[raft.NodeID]map[string]bool{1: {}, 2: {}, 3: {}}}
	for id := raft.NodeID(1); id <= 3; id++ {
		dialing := with(func(c *Config) {
			c.HTTP = func(conn net.Conn) {
				defer conn.Close()
				line, _ := bufio.NewReader(conn).ReadString('\n')
				io.WriteString(conn, id.String()+" got "+line)
			}
			c.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
				f.mu.Lock()
				blocked := f.blocked[id][address]
				f.mu.Unlock()
				if blocked {
					return nil, errors.New("blocked")
				}
				return new(net.Dialer).DialContext(ctx, network, address)
			}
		})
		m := newMember(t, id, append([]option{dialing}, options...)...)
		m.url = m.listen(listen)
		m.config.Advertise = []string{m.url}
		all = append(all, m)
	}
	return f, all, func() {
		for _, m := range all {
			m.peers(all...)
		}
	}
}

// everythingReaches checks frames, responses, a snapshot and an HTTP request in one direction.
func everythingReaches(t *testing.T, from, to *member) {
	t.Helper()
	from.say(to, "a request")
	from.Answer(to.id, transport.AppendFrame(nil, transport.KindForwardReply, []byte("a response")))
	to.await("the response", func() bool { return slices.Contains(to.frames[from.id], "a response") })
	offer, data := snapshot(5 * chunkBytesMax)
	sink := &memorySink{}
	to.note(func() { to.onSnapshot = func(raft.NodeID, SnapshotOffer) (SnapshotSink, error) { return sink, nil } })
	if err := from.SendSnapshot(t.Context(), to.id, offer, bytes.NewReader(data)); err != nil || !bytes.Equal(sink.data, data) {
		t.Errorf("snapshot from %v to %v: %v", from.id, to.id, err)
	}
	u, _ := url.Parse(to.url)
	conn, err := from.DialIndirect(t.Context(), u)
	if conn == nil {
		t.Fatalf("no connection from %v to %v: %v", from.id, to.id, err)
	}
	defer conn.Close()
	io.WriteString(conn, "GET /version\n")
	if got, _ := bufio.NewReader(conn).ReadString('\n'); got != to.id.String()+" got GET /version\n" {
		t.Errorf("HTTP from %v to %v: %q", from.id, to.id, got)
	}
}

func withAndWithoutTLS(t *testing.T, test func(t *testing.T, listen string, secure option)) {
	for _, listen := range []string{loopback, "https://127.0.0.1:0"} {
		t.Run(listen, func(t *testing.T) {
			t.Parallel()
			secure, _ := withTLS(t)
			test(t, listen, secure)
		})
	}
}

func TestOneConnectionIsEnough(t *testing.T) {
	withAndWithoutTLS(t, func(t *testing.T, listen string, secure option) {
		f, m, connect := trio(t, listen, secure)
		f.set(m[0], m[2], true)
		f.set(m[1], m[2], true)
		connect()
		m[0].awaitPath(m[2], transport.PathInbound)
		m[2].awaitPath(m[0], transport.PathOutbound)
		everythingReaches(t, m[0], m[2])
		f.set(m[0], m[2], false)
		m[0].awaitPath(m[2], transport.PathDirect)
	})
}

// The relay can't dial member 3, so that leg is a call back.
func TestOneNeighborIsEnough(t *testing.T) {
	withAndWithoutTLS(t, func(t *testing.T, listen string, secure option) {
		f, m, connect := trio(t, listen, secure)
		for _, pair := range [][2]int{{0, 2}, {2, 0}, {1, 2}} {
			f.set(m[pair[0]], m[pair[1]], true)
		}
		connect()
		m[0].awaitPath(m[2], transport.PathRelayed)
		m[2].awaitPath(m[0], transport.PathRelayed)
		if via := m[0].stats(3).Via; via != 2 {
			t.Errorf("relayed by %v", via)
		}
		everythingReaches(t, m[0], m[2])
		everythingReaches(t, m[2], m[0])
		m[1].note(func() {
			if len(m[1].frames) != 0 {
				t.Errorf("the relay has read %q", m[1].frames)
			}
		})
		f.set(m[0], m[2], false)
		m[0].awaitPath(m[2], transport.PathOutbound)
		m[1].await("the end of the relayed connections", func() bool { return len(m[1].relaying) == 0 })
	})
}

// Members 1 and 3 have changed to https, but are still listed with http.
func TestRelayBetweenMembersThatChangedToTLS(t *testing.T) {
	secure, _ := withTLS(t)
	all := []*member{start(t, 1, "https://127.0.0.1:0", secure, with(func(c *Config) { c.Vouched = true })), start(t, 2, loopback), start(t, 3, "https://127.0.0.1:0", secure)}
	var listed []*member
	for _, m := range all {
		m.config.Advertise = []string{m.url}
		listed = append(listed, &member{id: m.id, url: strings.Replace(m.url, "https", "http", 1)})
	}
	for _, m := range all {
		m.peers(listed...)
	}
	all[0].say(all[2], "a request")
}

func TestRelayRefusesRequests(t *testing.T) {
	for name, c := range map[string]struct {
		tunnel  peering.Tunnel
		noRelay bool
	}{
		"relaying is off":             {peering.Tunnel{Op: peering.Relay, From: 1, To: 3}, true},
		"from an unknown member":      {peering.Tunnel{Op: peering.Relay, From: 9, To: 3}, false},
		"from another process":        {peering.Tunnel{Op: peering.Relay, From: 1, To: 3, Nonce: 77}, false},
		"to an unknown member":        {peering.Tunnel{Op: peering.Relay, From: 1, To: 9}, false},
		"relayed by an unknown relay": {peering.Tunnel{Op: peering.Relayed, From: 9, To: 2}, false},
		"a call that nobody wants":    {peering.Tunnel{Op: peering.CallBack, Nonce: 5}, false},
	} {
		t.Run(name, func(t *testing.T) {
			_, m, connect := trio(t, loopback, with(func(config *Config) { config.NoRelay = c.noRelay }))
			connect()
			m[1].awaitPath(m[0], transport.PathDirect)
			m[1].awaitPath(m[2], transport.PathDirect)
			conn := stranger(t, m[1])
			conn.Write(append(c.tunnel.Frame(), "GET /version\n"...))
			if got, _ := io.ReadAll(conn); len(got) > 0 {
				t.Errorf("the tunnel is open: %q", got)
			}
		})
	}
}

// A tunnel that arrives through a relay can't ask for another relay.
func TestOneHopOnly(t *testing.T) {
	_, m, connect := trio(t, loopback)
	connect()
	for _, from := range m {
		for _, to := range m {
			if from != to {
				from.awaitPath(to, transport.PathDirect)
			}
		}
	}
	first := peering.Tunnel{Op: peering.Relay, From: 1, To: 3}.Frame()
	second := peering.Tunnel{Op: peering.Relay, From: 2, To: 1}.Frame()
	for hops, want := range map[string]string{string(first): "3 got GET /\n", string(first) + string(second): ""} {
		conn := stranger(t, m[1])
		io.WriteString(conn, hops+"GET /\n")
		if got, _ := io.ReadAll(conn); string(got) != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// A member that advertises only https accepts no relayed connection without TLS.
func TestRelayDoesNotEndTLS(t *testing.T) {
	secure, _ := withTLS(t)
	_, m, connect := trio(t, "https://127.0.0.1:0", secure)
	connect()
	m[0].awaitPath(m[1], transport.PathDirect)
	m[1].awaitPath(m[2], transport.PathDirect)
	m[2].awaitPath(m[1], transport.PathDirect)
	conn, err := m[0].openLeg(t.Context(), 2, peering.Tunnel{Op: peering.Relay, To: 3})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	io.WriteString(conn, "GET /\n")
	if got, _ := io.ReadAll(conn); len(got) > 0 {
		t.Errorf("a response without TLS: %q", got)
	}
}

// Raft sends an Announce only when a peer is reported as connected. This handler sends none, as if each were lost.
func TestConnectionIsReportedUntilAnnounced(t *testing.T) {
	f, m, connect := trio(t, loopback, func(_ *Config, h *transport.Hello) { h.Nonce = 9 })
	f.set(m[0], m[2], true)
	f.set(m[1], m[2], true)
	connect()
	m[2].await("repeated reports", func() bool { return m[2].count("connected 1 boot 1") > 3 })
}
