package tcp

import (
	"bufio"
	"crypto/tls"
	"net"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/internal/portmux"
	"github.com/holdfast-db/holdfast/internal/socket"
	"github.com/holdfast-db/holdfast/transport"
)

const (
	// coalesceBytes is how many bytes of small frames share one write call.
	coalesceBytes = 64 << 10
	// pieceBytes is what a write deadline is given for: a large frame on a slow
	// link is progress, and must not be cut off for being large.
	pieceBytes = 256 << 10
)

// stream is a connection whose reads and writes end when nothing moves for too
// long. One goroutine may read and one may write.
type stream struct {
	conn    net.Conn
	reader  *transport.Reader
	writer  *bufio.Writer
	patient patientConn
}

// patientConn renews the deadline with each piece that is read or written.
type patientConn struct {
	conn        net.Conn
	read, write time.Duration
	counters    atomic.Pointer[linkStats]
	// until, if set, is a deadline that no piece renews: a handshake must not
	// last for ever by sending a byte at a time.
	until time.Time
}

func (p *patientConn) deadline(patience time.Duration) time.Time {
	if !p.until.IsZero() {
		return p.until
	}
	return time.Now().Add(patience)
}

func (t *Transport) newStream(conn net.Conn, use purpose) *stream {
	s := &stream{conn: conn, patient: patientConn{conn: conn, read: t.config.ReadTimeout, write: t.config.WriteTimeout}}
	if use == forSnapshot {
		s.patient.read, s.patient.write = t.config.SnapshotTimeout, t.config.SnapshotTimeout
	}
	s.patient.counters.Store(new(linkStats))
	s.reader = transport.NewReader(&s.patient)
	s.writer = bufio.NewWriterSize(&s.patient, coalesceBytes)
	return s
}

// countOn adds the stream's later bytes to a link's statistics.
func (s *stream) countOn(stats *linkStats) { s.patient.counters.Store(stats) }

// Read implements io.Reader.
func (p *patientConn) Read(b []byte) (int, error) {
	if err := p.conn.SetReadDeadline(p.deadline(p.read)); err != nil {
		return 0, err
	}
	n, err := p.conn.Read(b)
	p.counters.Load().received.Add(uint64(n))
	return n, err
}

// Write implements io.Writer.
func (p *patientConn) Write(b []byte) (int, error) {
	written := 0
	for written < len(b) {
		if err := p.conn.SetWriteDeadline(p.deadline(p.write)); err != nil {
			return written, err
		}
		n, err := p.conn.Write(b[written:min(len(b), written+pieceBytes)])
		written += n
		p.counters.Load().sent.Add(uint64(n))
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

// send writes frames and flushes them: small ones together, large ones as they are.
func (s *stream) send(frames ...[]byte) error {
	for _, f := range frames {
		if _, err := s.writer.Write(f); err != nil {
			return err
		}
	}
	return s.writer.Flush()
}

// atOnce returns a function that writes as much of a frame as the socket takes without blocking. The
// result is nil if the connection has no such write, as with TLS.
func (s *stream) atOnce() func([]byte) int {
	conn, ok := begun(s.conn).(*socket.Conn)
	if !ok {
		return nil
	}
	return func(frame []byte) int {
		n := conn.WriteNow(frame)
		s.patient.counters.Load().sent.Add(uint64(n))
		return n
	}
}

// hangUp ends the connection at once, whatever its reader and writer wait for.
func (s *stream) hangUp() { hangUp(s.conn) }

// hangUp closes the socket below TLS: tls.Conn.Close may wait seconds to send
// an alert to a peer that doesn't read.
func hangUp(conn net.Conn) { belowTLS(conn).Close() }

// begun returns the connection whose first bytes were read to tell HTTP from frames.
func begun(conn net.Conn) net.Conn {
	if c, ok := conn.(*portmux.Conn); ok {
		return c.Conn
	}
	return conn
}

// belowTLS returns the socket of a connection. A relayed connection may have two layers of TLS.
func belowTLS(conn net.Conn) net.Conn {
	switch c := begun(conn).(type) {
	case *tls.Conn:
		return belowTLS(c.NetConn())
	case relayedConn:
		return belowTLS(c.Conn)
	default:
		return c
	}
}

// hasTLS reports whether a connection is encrypted from end to end.
func hasTLS(conn net.Conn) bool {
	_, secured := begun(conn).(*tls.Conn)
	return secured
}

var pingFrame = transport.AppendFrame(nil, transport.KindPing)
