package tlsconf

import (
	"crypto/tls"
	"net"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// closeNoted is a connection that records its Close.
type closeNoted struct {
	net.Conn
	closed atomic.Bool
}

func (c *closeNoted) Close() error {
	c.closed.Store(true)
	return c.Conn.Close()
}

// connect completes a handshake in memory, and returns both ends.
func connect(t *testing.T, listener, dialer *Source) (accepted, dialed *tls.Conn) {
	t.Helper()
	near, far := net.Pipe()
	server, client := listener.Server(), dialer.Client("127.0.0.1")
	accepted, dialed = tls.Server(&closeNoted{Conn: far}, server), tls.Client(&closeNoted{Conn: near}, client)
	dialer.Track(dialed.NetConn(), client)
	done := make(chan error, 1)
	go func() { done <- accepted.Handshake() }()
	if err := dialed.Handshake(); err != nil {
		t.Fatal(err)
	}
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	return accepted, dialed
}

func isClosed(conn *tls.Conn) bool { return conn.NetConn().(*closeNoted).closed.Load() }

func (c *connections) count() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.open)
}

func TestOnlyRevocationClosesConnections(t *testing.T) {
	h := newTestCA(t)
	here, leaked, expiring := h.issue("here", year, "127.0.0.1"), h.issue("leaked", year, "127.0.0.1"), h.issue("expiring", time.Hour)
	here.CRL = h.revoke("list.crl")
	now := time.Now()
	s, revoked := source(t, Options{Files: here, Now: func() time.Time { return now }}), source(t, Options{Files: leaked})
	accepted, _ := connect(t, s, revoked)
	_, dialed := connect(t, revoked, s)
	expired, _ := connect(t, s, source(t, Options{Files: expiring}))
	runtime.GC() // must not drop the entries of open connections

	now = now.Add(2 * time.Hour)
	h.revoke("list.crl", leaked.Cert)
	s.Files()
	poll.Until(t, "the revoked connections to close", func() bool { return isClosed(accepted) && isClosed(dialed) })
	if n := s.connections.count(); n != 1 || isClosed(expired) {
		t.Errorf("%d connections remain, want only the one with the expired certificate", n)
	}
	poll.Until(t, "the entry of an unused connection to be dropped", func() bool {
		runtime.GC()
		return s.connections.count() == 0
	})
}

func TestRevocationDuringHandshake(t *testing.T) {
	h := newTestCA(t)
	here, leaked := h.issue("here", year), h.issue("leaked", year, "127.0.0.1")
	here.CRL = h.revoke("list.crl")
	s := source(t, Options{Files: here})
	client := s.Client("127.0.0.1")
	s.Track(nil, client)
	h.revoke("list.crl", leaked.Cert)
	s.Files()
	if _, err := meet(t, source(t, Options{Files: leaked}).Server(), client); !says(err, "revoked") {
		t.Errorf("got %v, want a refusal", err)
	}
}
