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
	"github.com/holdfast-db/holdfast/internal/health/capacity"
	"github.com/holdfast-db/holdfast/server/internal/budget"
	"github.com/holdfast-db/holdfast/server/internal/logging"
	"github.com/holdfast-db/holdfast/server/internal/machine"
	"github.com/holdfast-db/holdfast/server/internal/metrics"
	"github.com/holdfast-db/holdfast/server/internal/tlsconf"
	"github.com/holdfast-db/holdfast/server/settings"
)

// splitter shares one port between gRPC and HTTP/1.1, both with and without
// TLS. It reads the first bytes of each connection, does the TLS handshake if
// they begin one, and passes the connection to the server for its protocol.
// Under TLS, ALPN selects the protocol.
type splitter struct {
	grpc, http *portmux.Handoff
	// http2, if not nil, serves all HTTP/2 connections. Otherwise protocol.go chooses between grpc and http. The field
	// is set before serving is closed.
	http2            func(net.Conn, *endpoint)
	keepPaused       func(*budget.Conn, net.Addr) bool // Front.keepPaused; set before serving is closed
	starvesOthers    func(*budget.Conn) bool           // Front.starvesOthers; set with keepPaused
	metrics          *metrics.Metrics
	tls              *tls.Config // nil without certificates
	log              *slog.Logger
	rejected         logging.Repeats
	firstByteTimeout time.Duration // 0 means no timeout
	handshakeTimeout time.Duration // starts after the first byte, and includes the TLS handshake
	limit            *connectionLimit
	work             sync.WaitGroup
	mu               sync.Mutex
	listeners        []net.Listener
	sniffing         portmux.Conns // connections whose protocol is not yet known, or that are blocked in hold
	serving          chan struct{} // closed once the member serves gRPC clients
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

// serve accepts connections from an endpoint in the background, until close is called.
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
				time.Sleep(10 * time.Millisecond) // out of descriptors; wait for connections to close
			}
		}
	})
}

// route detects a connection's protocol and passes the connection to its server. A client with a connection pool may
// leave a new connection idle for any length of time.
func (s *splitter) route(conn net.Conn, e *endpoint) {
	if !s.sniffing.Add(conn) {
		conn.Close()
		return
	}
	head, err := s.sniff(conn)
	sniffed := &portmux.Conn{Conn: conn, Head: head}
	switch {
	case err != nil:
	case e.secure && (head[0] == portmux.TLSRecord || !e.plain): // a plaintext client gets a clear handshake error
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

// sniff reads enough bytes to identify the protocol. The first byte must arrive within firstByteTimeout. sniff then
// sets a deadline of handshakeTimeout, which remains in effect after it returns.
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

// give hands a connection to grpc-go or net/http, and starts watching it for stalls.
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

// serveGRPC starts serving gRPC clients, and unblocks hold.
func (s *splitter) serveGRPC() { close(s.serving) }

func (s *splitter) servesGRPC() bool {
	select {
	case <-s.serving:
		return true
	default:
		return false
	}
}

// heldMax limits how long hold blocks a connection. A gRPC client redials after about 20 seconds, and hold cannot
// detect that the old connection was closed.
const heldMax = 30 * time.Second

// hold blocks until the member serves gRPC clients. It fails after heldMax, or if the splitter is closed.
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

// errNotYet is the result of hold if the member did not start serving in time.
var errNotYet = errors.New("server: the member doesn't serve clients yet")

// errNotServed rejects a connection whose protocol is not served on its address.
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

// giveHTTP2 routes a connection whose client speaks only HTTP/2.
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

// servesHTTP2 reports whether package rpc serves all HTTP/2 connections of an endpoint, whatever their requests.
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
		if !errors.Is(err, net.ErrClosed) { // ErrClosed means that the member is stopping
			LogRejected(s.log, "rejected connection on client endpoint", secured, err, &s.rejected)
		}
		return err
	}
	if secured.ConnectionState().NegotiatedProtocol == "h2" && (s.servesHTTP2(e) || !offer.offersHTTP1() || e.only == "grpc") {
		return s.giveHTTP2(secured, e)
	}
	return s.giveHTTP(secured, e)
}

// rawConn returns the socket underneath the wrappers that route added.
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

// tlsUnder returns the TLS connection underneath the wrappers that route added, or nil for a plaintext connection.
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

// close closes the listeners, and the connections that have not been passed to a server.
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

// countedConn records the bytes sent to and received from a gRPC client in the metrics.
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

// WriteNow writes without blocking (see socket.WriteNow).
func (c *countedConn) WriteNow(p []byte) (n int) {
	if secured := tlsUnder(c); secured == nil {
		n = socket.WriteNow(c.Conn, p)
	} else if client, ok := rawConn(c).(*clientConn); ok {
		n = client.writeNowThrough(secured, p)
	}
	c.metrics.ClientSent.Add(float64(n))
	return n
}
