package front

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/portmux"
	"github.com/holdfast-db/holdfast/internal/base/socket"
	"github.com/holdfast-db/holdfast/internal/member/capacity"
	"github.com/holdfast-db/holdfast/server/internal/budget"
	"github.com/holdfast-db/holdfast/server/internal/logging"
	"github.com/holdfast-db/holdfast/server/internal/machine"
	"github.com/holdfast-db/holdfast/server/internal/metrics"
	"github.com/holdfast-db/holdfast/server/internal/settings"
	"github.com/holdfast-db/holdfast/server/internal/tlsconf"
)

// splitter shares one port between gRPC and HTTP/1.1, both with and without
// TLS. It reads the first bytes of each connection, does the TLS handshake if
// they begin one, and passes the connection to the server for its protocol.
// Under TLS, ALPN selects the protocol.
type splitter struct {
	grpc, http *portmux.Handoff
	// http2 serves all of HTTP/2; nil: grpc and http share it (protocol.go). It is set before
	// serving is closed.
	http2            func(net.Conn, *endpoint)
	keepPaused       func(*budget.Conn, net.Addr) bool // Front.keepPaused; set before serving is closed
	metrics          *metrics.Metrics
	tls              *tls.Config // nil without certificates
	log              *slog.Logger
	rejected         logging.Repeats
	firstByteTimeout time.Duration // 0: none
	handshakeTimeout time.Duration // for what follows the first byte, a TLS handshake included
	limit            *connectionLimit
	work             sync.WaitGroup
	mu               sync.Mutex
	listeners        []net.Listener
	sniffing         portmux.Conns // connections whose protocol is not yet known, or that wait for serving
	serving          chan struct{} // closed once clients of gRPC are served
	closed           chan struct{}
}

func newSplitter(m *metrics.Metrics, source *tlsconf.Source, log *slog.Logger, set *settings.Settings) *splitter {
	s := &splitter{metrics: m, log: log, firstByteTimeout: set.Limits.FirstByte, handshakeTimeout: set.HandshakeTimeout(), grpc: portmux.NewHandoff(), http: portmux.NewHandoff(),
		serving: make(chan struct{}), closed: make(chan struct{})}
	_, descriptors := machine.Descriptors()
	s.limit = newConnectionLimit(descriptors-capacity.SegmentDescriptors(descriptors), set.Limits.WriteStall, log)
	if source != nil {
		s.tls = source.Server()
		noteOffers(s.tls)
	}
	return s
}

// serve accepts from a listener until close.
func (s *splitter) serve(e *endpoint) {
	s.mu.Lock()
	l := s.limit.listener(e)
	s.listeners = append(s.listeners, l)
	s.mu.Unlock()
	s.work.Go(func() {
		for {
			conn, err := l.Accept()
			var temporary net.Error
			switch {
			case err == nil:
				s.work.Go(func() { s.route(conn, e) })
			case errors.As(err, &temporary) && temporary.Timeout():
			case errors.Is(err, net.ErrClosed):
				return
			default:
				time.Sleep(10 * time.Millisecond) // out of descriptors until others close
			}
		}
	})
}

// route finds out a connection's protocol and passes it on. Clients that keep
// connections in store send nothing at first, for as long as they like.
func (s *splitter) route(conn net.Conn, e *endpoint) {
	if !s.sniffing.Add(conn) {
		conn.Close()
		return
	}
	head, err := s.sniff(conn)
	sniffed := &portmux.Conn{Conn: conn, Head: head}
	switch {
	case err != nil:
	case e.secure && (head[0] == portmux.TLSRecord || !e.plain): // without TLS the handshake fails with a clear error
		err = s.routeTLS(sniffed, e)
	case bytes.Equal(head, portmux.Preface):
		err = s.giveHTTP2(sniffed, e)
	default:
		err = s.giveHTTP(sniffed, e)
	}
	if err != nil {
		s.sniffing.Remove(conn)
		conn.Close()
	}
}

// sniff reads the first bytes: the first one within firstByteTimeout, the others
// within handshakeTimeout, which also holds for what follows.
func (s *splitter) sniff(conn net.Conn) ([]byte, error) {
	if s.firstByteTimeout > 0 {
		if err := conn.SetDeadline(time.Now().Add(s.firstByteTimeout)); err != nil {
			return nil, err
		}
	}
	first := make([]byte, 1)
	if _, err := io.ReadFull(conn, first); err != nil {
		return nil, err
	}
	if err := conn.SetDeadline(time.Now().Add(s.handshakeTimeout)); err != nil {
		return nil, err
	}
	return portmux.Sniff(&portmux.Conn{Conn: conn, Head: first})
}

// give passes a connection on.
func (s *splitter) give(to *portmux.Handoff, conn net.Conn) error {
	if err := s.release(conn); err != nil {
		return err
	}
	if c, ok := rawConn(conn).(*clientConn); ok {
		s.watchStalls(c)
	}
	to.Give(conn)
	return nil
}

// release removes the deadline of a connection whose protocol is known.
func (s *splitter) release(conn net.Conn) error {
	if err := conn.SetDeadline(time.Time{}); err != nil {
		return err
	}
	raw := rawConn(conn)
	s.sniffing.Remove(raw)
	if c, ok := raw.(*clientConn); ok {
		c.served.Store(true)
	}
	return nil
}

// serveGRPC lets clients of gRPC in.
func (s *splitter) serveGRPC() { close(s.serving) }

func (s *splitter) servesGRPC() bool {
	select {
	case <-s.serving:
		return true
	default:
		return false
	}
}

// heldMax is for how long a client of gRPC is held back before serveGRPC. It dials anew after some
// 20 seconds, and nobody notices before that the old connection has ended.
const heldMax = 30 * time.Second

// hold returns when clients of gRPC are served, or an error if this one has waited enough.
func (s *splitter) hold(conn net.Conn) error {
	if s.servesGRPC() {
		return nil
	}
	select {
	case <-s.serving:
		return nil
	case <-s.closed:
	case <-time.After(heldMax):
		reporter(conn)(notReady)
	}
	return errNotYet
}

// errNotYet ends a connection for which the member took too long to start.
var errNotYet = errors.New("server: the member doesn't serve clients yet")

// errNotServed ends a connection whose protocol is not served on its address.
var errNotServed = errors.New("server: protocol is not served on this address")

func (s *splitter) giveGRPC(conn net.Conn, e *endpoint) error {
	if e.only == "http" {
		return errNotServed
	}
	if err := s.hold(conn); err != nil {
		return err
	}
	if s.http2 != nil {
		if err := s.release(conn); err != nil {
			return err
		}
		if c, ok := rawConn(conn).(*clientConn); ok {
			c.memory.OwnServer = true
		}
		s.http2(&countedConn{conn, s.metrics}, e)
		return nil
	}
	return s.give(s.grpc, &countedConn{conn, s.metrics})
}

// giveHTTP2 is for clients that speak nothing but HTTP/2.
func (s *splitter) giveHTTP2(conn net.Conn, e *endpoint) error {
	if s.servesHTTP2(e) {
		return s.giveGRPC(conn, e)
	}
	flight, replay, err := peekFlight(conn)
	if err != nil {
		return err
	}
	if e.only != "grpc" && otherThanGRPC(flight) {
		return s.giveHTTP(replay, e)
	}
	return s.giveGRPC(replay, e)
}

// servesHTTP2 reports whether one server takes all of an address's HTTP/2, whatever it
// asks for.
func (s *splitter) servesHTTP2(e *endpoint) bool {
	return s.servesGRPC() && s.http2 != nil && e.only != "http"
}

func (s *splitter) giveHTTP(conn net.Conn, e *endpoint) error {
	if e.only == "grpc" {
		return errNotServed
	}
	if c, ok := rawConn(conn).(*clientConn); ok {
		c.httpOnly = e.only == "http"
	}
	return s.give(s.http, conn)
}

func (s *splitter) routeTLS(conn *portmux.Conn, e *endpoint) error {
	offer := &offerConn{Conn: conn}
	secured := tls.Server(offer, s.tls)
	if err := secured.Handshake(); err != nil {
		if !errors.Is(err, net.ErrClosed) { // else the member is stopping
			LogRejected(s.log, "rejected connection on client endpoint", secured, err, &s.rejected)
		}
		return err
	}
	if secured.ConnectionState().NegotiatedProtocol == "h2" && (s.servesHTTP2(e) || !offer.offersHTTP1() || e.only == "grpc") {
		return s.giveHTTP2(secured, e)
	}
	return s.giveHTTP(secured, e)
}

// rawConn returns the socket under the wrappers that route has put around it.
func rawConn(conn net.Conn) net.Conn {
	for {
		switch c := conn.(type) {
		case *countedConn:
			conn = c.Conn
		case *portmux.Conn:
			conn = c.Conn
		case *offerConn:
			conn = c.Conn
		case *tls.Conn:
			conn = c.NetConn()
		default:
			return conn
		}
	}
}

// tlsUnder returns the TLS connection under those wrappers; nil without TLS.
func tlsUnder(conn net.Conn) *tls.Conn {
	for {
		switch c := conn.(type) {
		case *countedConn:
			conn = c.Conn
		case *portmux.Conn:
			conn = c.Conn
		case *tls.Conn:
			return c
		default:
			return nil
		}
	}
}

// close stops accepting and ends the connections whose protocol is not yet known.
func (s *splitter) close() {
	close(s.closed)
	s.mu.Lock()
	for _, l := range s.listeners {
		l.Close()
	}
	s.mu.Unlock()
	s.sniffing.End()
	s.grpc.Close()
	s.http.Close()
	s.work.Wait()
}

// countedConn counts a gRPC client's bytes.
type countedConn struct {
	net.Conn
	metrics *metrics.Metrics
}

func (c *countedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.metrics.ClientReceived.Add(float64(n))
	return n, err
}

func (c *countedConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	c.metrics.ClientSent.Add(float64(n))
	return n, err
}

// WriteNow is socket.WriteNow.
func (c *countedConn) WriteNow(p []byte) (n int) {
	if secured := tlsUnder(c); secured == nil {
		n = socket.WriteNow(c.Conn, p)
	} else if client, ok := rawConn(c).(*clientConn); ok {
		n = client.writeNowThrough(secured, p)
	}
	c.metrics.ClientSent.Add(float64(n))
	return n
}
