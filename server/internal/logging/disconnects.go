package logging

import (
	"bytes"
	"cmp"
	"log/slog"
	"net"
	"sync/atomic"
	"time"
)

// Disconnects logs the client connections that a server closes because of a limit. Clients reconnect and exceed the
// limit again, so the disconnections of one machine for one reason share a line.
type Disconnects struct {
	Log   *slog.Logger
	lines Repeats
}

// Reasons for a disconnection that more than one server has.
const (
	TooManyPings   = "too many pings: raise the client's keepalive interval, or lower --grpc-keepalive-min-time"
	PingUnanswered = "no response to a ping within --grpc-keepalive-timeout"
	ReadTimeout    = "the client sent no complete handshake or request in time"
)

// Add records a disconnection. reason must not contain text that the client has chosen.
func (d *Disconnects) Add(client net.Addr, reason string) {
	host, _, _ := net.SplitHostPort(client.String()) // empty for a Unix socket
	if times, due := d.lines.Due(host+" "+reason, time.Now()); due {
		d.Log.Warn("disconnected a client", "remote-addr", client.String(), "reason", reason, "times", times)
	}
}

// GRPCConn wraps a connection of grpc-go's server, which doesn't report why it closes a connection. The wrapper
// infers the two keepalive limits from the traffic, and calls report when the connection is closed. interval and
// timeout are the server's keepalive parameters.
func GRPCConn(conn net.Conn, interval, timeout time.Duration, report func(reason string)) net.Conn {
	silenceMax := max(cmp.Or(interval, 2*time.Hour), time.Second) + cmp.Or(timeout, 20*time.Second) // grpc-go's defaults
	return &grpcConn{Conn: conn, silenceMax: silenceMax, report: report, began: time.Now()}
}

type grpcConn struct {
	net.Conn
	silenceMax time.Duration
	report     func(reason string)
	began      time.Time
	heard      atomic.Int64 // when the last Read returned, in nanoseconds after began
	flooded    atomic.Bool  // the last Write ended with tooManyPingsFrame
	closed     atomic.Bool
}

// tooManyPingsFrame is the end of the GOAWAY frame for that limit: the code ENHANCE_YOUR_CALM and the debug text.
var tooManyPingsFrame = []byte("\x00\x00\x00\x0btoo_many_pings")

func (c *grpcConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.heard.Store(int64(time.Since(c.began))) // also after an error: a client that leaves is not silent
	return n, err
}

func (c *grpcConn) Write(p []byte) (int, error) {
	c.flooded.Store(bytes.HasSuffix(p, tooManyPingsFrame))
	return c.Conn.Write(p)
}

func (c *grpcConn) Close() error {
	switch {
	case c.closed.Swap(true):
	case c.flooded.Load():
		c.report(TooManyPings)
	case time.Since(c.began)-time.Duration(c.heard.Load()) >= c.silenceMax:
		c.report(PingUnanswered)
	}
	return c.Conn.Close()
}
