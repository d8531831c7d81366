package tcp

import (
	"bufio"
	"crypto/tls"
	"net"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/portmux"
	"github.com/holdfast-db/holdfast/internal/base/socket"
	"github.com/holdfast-db/holdfast/transport"
)

const (
	// coalesceBytes is the size of the write buffer, which combines small frames into one system call.
	coalesceBytes = 64 << 10
	// pieceBytes is the largest write that one deadline covers. A large frame is written in pieces, so that it
	// doesn't time out on a slow network while it is making progress.
	pieceBytes = 256 << 10
)

// stream is a buffered connection whose reads and writes time out if they make no progress. One goroutine may
// read while another writes.
type stream struct {
	conn   net.Conn
	reader *transport.Reader
	writer *bufio.Writer
	timed  deadlineConn
}

// deadlineConn renews the connection's deadline for each read and for each piece that it writes.
type deadlineConn struct {
	conn        net.Conn
	read, write time.Duration
	counters    atomic.Pointer[linkStats]
	// until, if set, is a fixed deadline that overrides the timeouts. It keeps a peer from prolonging a
	// handshake indefinitely by sending one byte at a time.
	until time.Time
}

func (p *deadlineConn) deadline(timeout time.Duration) time.Time {
	if !p.until.IsZero() {
		return p.until
	}
	return time.Now().Add(timeout)
}

func (t *Transport) newStream(conn net.Conn, use purpose) *stream {
	s := &stream{conn: conn, timed: deadlineConn{conn: conn, read: t.config.ReadTimeout, write: t.config.WriteTimeout}}
	if use == forSnapshot {
		s.timed.read, s.timed.write = t.config.SnapshotTimeout, t.config.SnapshotTimeout
	}
	s.timed.counters.Store(new(linkStats))
	s.reader = transport.NewReader(&s.timed)
	s.writer = bufio.NewWriterSize(&s.timed, coalesceBytes)
	return s
}

// countInto makes the stream add the bytes that it transfers from now on to a link's statistics.
func (s *stream) countInto(stats *linkStats) { s.timed.counters.Store(stats) }

// Read implements io.Reader.
func (p *deadlineConn) Read(b []byte) (int, error) {
	if err := p.conn.SetReadDeadline(p.deadline(p.read)); err != nil {
		return 0, err
	}
	n, err := p.conn.Read(b)
	p.counters.Load().received.Add(uint64(n))
	return n, err
}

// Write implements io.Writer.
func (p *deadlineConn) Write(b []byte) (int, error) {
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

// send writes frames, and flushes the buffer. Small frames are combined into one write. An empty frame stands for
// the bytes that a directWrite has left beneath TLS.
func (s *stream) send(frames ...[]byte) (err error) {
	for _, f := range frames {
		if len(f) > 0 {
			_, err = s.writer.Write(f)
		} else if err = s.conn.SetWriteDeadline(s.timed.deadline(s.timed.write)); err == nil {
			_, err = belowTLS(s.conn).Write(nil)
		}
		if err != nil {
			return err
		}
	}
	return s.writer.Flush()
}

// directWrite writes as many bytes of a frame as it can without blocking, and returns their number. held is true if
// some of those bytes are encrypted, but have yet to reach the socket.
type directWrite func(frame []byte) (n int, held bool)

// nonblockingWrite returns the stream's directWrite, or nil if the connection doesn't support such writes.
func (s *stream) nonblockingWrite() directWrite {
	conn := unwrapSniffed(s.conn)
	secured, isTLS := conn.(*tls.Conn)
	if isTLS {
		conn = secured.NetConn()
	}
	raw, ok := conn.(*socket.Conn)
	if !ok {
		return nil
	}
	return func(frame []byte) (n int, held bool) {
		if isTLS {
			n, held = raw.WriteNowThrough(secured, frame)
		} else {
			n = raw.WriteNow(frame)
		}
		s.timed.counters.Load().sent.Add(uint64(n))
		return n, held
	}
}

// hangUp closes the connection immediately, which unblocks its reader and writer.
func (s *stream) hangUp() { hangUp(s.conn) }

// hangUp closes the underlying socket directly, bypassing any TLS layer, because tls.Conn.Close may wait
// for seconds to send an alert to a peer that doesn't read.
func hangUp(conn net.Conn) { belowTLS(conn).Close() }

// unwrapSniffed returns the connection beneath the wrapper that sniff added, or conn if it has no such wrapper.
func unwrapSniffed(conn net.Conn) net.Conn {
	if c, ok := conn.(*portmux.Conn); ok {
		return c.Conn
	}
	return conn
}

// belowTLS returns the socket of a connection. A relayed connection may have two layers of TLS.
func belowTLS(conn net.Conn) net.Conn {
	switch c := unwrapSniffed(conn).(type) {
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
	_, secured := unwrapSniffed(conn).(*tls.Conn)
	return secured
}

var pingFrame = transport.AppendFrame(nil, transport.KindPing)
