package front

import (
	"errors"
	"net"
	"os"
	"time"

	"github.com/holdfast-db/holdfast/server/internal/logging"
)

// Reasons for a disconnection, besides those of package logging.
const (
	stoppedReading  = "the client stopped reading its responses"
	readsSlowly     = "the client reads a response too slowly, and other requests fail for lack of its memory"
	notReady        = "the member is not ready to serve clients"
	messageTooLarge = "a WebSocket message exceeds the limit that follows from --max-request-bytes"
)

// disconnected logs why the member closes the connection. Only the first reason is logged, because one exceeded
// limit can make later reads and writes time out.
func (c *clientConn) disconnected(reason string) {
	if !c.released.Load() && !c.reported.Swap(true) {
		c.limit.disconnects.Add(c.RemoteAddr(), reason)
	}
}

// reporter returns clientConn.disconnected for the socket under conn.
func reporter(conn net.Conn) func(reason string) { return rawConn(conn).(*clientConn).disconnected }

// Read implements net.Conn. The splitter, net/http and grpc-go enforce their limits on handshakes, headers and idle
// time with read deadlines. Package rpc reports its own timeouts, because it also sets a deadline at a graceful stop.
func (c *clientConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if err != nil && errors.Is(err, os.ErrDeadlineExceeded) && !c.interrupted.Load() && !c.memory.OwnServer {
		c.disconnected(logging.ReadTimeout)
	}
	return n, err
}

// SetReadDeadline implements net.Conn. A deadline in the past is not reported as a timeout, because net/http sets one
// to interrupt its own read after each request.
func (c *clientConn) SetReadDeadline(t time.Time) error {
	c.interrupted.Store(!t.IsZero() && time.Until(t) <= 0)
	return c.Conn.SetReadDeadline(t)
}
