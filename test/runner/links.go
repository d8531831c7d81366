package runner

import (
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/testbed/faultnet"
)

// asDialer is the index under which the proxies know a member when it dials. The index differs from the member's own,
// so that a cut can affect the connections from one member to another and spare those in the opposite direction.
// Number 0 stands for an unidentified process.
func asDialer(n int) int { return machines + 1 + n }

// BehindProxies makes members advertise TCP proxies in front of their peer ports, so that block can cut connections.
func (t *Trial) BehindProxies(ns ...int) {
	for _, n := range ns {
		target := strings.TrimPrefix(t.Member(n).ListenPeerURL, "http://")
		address, err := t.Network.Add(n, target, func(c *net.TCPConn) int {
			return asDialer(faultnet.Dialer(c, t.Pool.Members) + 1)
		})
		t.Must("start a proxy", err)
		t.Network.Down(n)
		t.Set("initial-advertise-peer-urls", "http://"+address, n)
	}
}

// block makes the open and future connections that one member dials to another hang, or releases them.
func (t *Trial) block(blocked bool, from, to int) {
	d := faultnet.Direction{From: asDialer(from), To: to}
	t.Network.SetCut(blocked, false, d, d.Reverse())
}

// BlockInbound blocks all connections to a member's peer port. The connections that the member dials keep working.
func (t *Trial) BlockInbound(n int) {
	for from := range machines + 1 {
		t.block(true, from, n)
	}
}

// Cut blocks the connections between a member and each of the others, whichever side dials.
func (t *Trial) Cut(n int, others ...int) { t.setLinks(true, n, others) }

func (t *Trial) Heal(n int, others ...int) { t.setLinks(false, n, others) }

func (t *Trial) setLinks(blocked bool, n int, others []int) {
	for _, other := range others {
		t.block(blocked, n, other)
		t.block(blocked, other, n)
	}
}

// Delay delays all bytes between a member and each of the others. A connection then carries at most 2 MiB per delay.
func (t *Trial) Delay(delay time.Duration, n int, others ...int) {
	for _, other := range others {
		in, out := faultnet.Direction{From: asDialer(other), To: n}, faultnet.Direction{From: asDialer(n), To: other}
		t.Network.SetDelay(delay, in, in.Reverse(), out, out.Reverse())
	}
}

// BehindHTTPProxy moves a stopped member's listener to a new port, and serves its advertised URL with a reverse proxy.
// Like nginx by default, the proxy doesn't forward protocol upgrades.
func (t *Trial) BehindHTTPProxy(n int) {
	target, err := url.Parse(t.NewURL())
	t.Must("start a proxy", err)
	listener, err := net.Listen("tcp", strings.TrimPrefix(t.PeerURL(n), "http://"))
	t.Must("start a proxy", err)
	server := &http.Server{Handler: &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(target)
			r.Out.Header.Del("Upgrade")
			r.Out.Header.Del("Connection")
		},
		FlushInterval: -1,
		ErrorLog:      log.New(io.Discard, "", 0),
	}}
	go server.Serve(listener)
	t.httpProxies = append(t.httpProxies, server)
	t.Set("listen-peer-urls", target.String(), n)
}

func (t *Trial) CloseHTTPProxies() {
	for _, server := range t.httpProxies {
		server.Close()
	}
}
