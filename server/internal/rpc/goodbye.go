package rpc

import (
	"errors"
	"io"
	"time"

	"golang.org/x/net/http2"

	"github.com/holdfast-db/holdfast/server/internal/logging"
)

// A graceful shutdown of a connection takes two steps (§6.8):
//
//	server ── GOAWAY, last stream 2^31-1, and PING ──▶ client    open no more streams
//	server ◀── streams in flight, PING acknowledgement ── client
//	server ── GOAWAY, last stream 41 ──▶ client                  streams up to 41 are served, later ones are not
//
// With only one GOAWAY, the server would have to refuse the requests that are in flight. A client that doesn't
// acknowledge the PING within goAwayPingWait gets the second GOAWAY anyway, and may retry all later streams elsewhere.

// leaving is the state of a connection's graceful shutdown.
type leaving uint8

const (
	staying   leaving = iota
	announced         // the first GOAWAY was sent
	left              // the second GOAWAY was sent; the connection closes after its last stream
)

const (
	streamMax = 1<<31 - 1
	// lingerMax is how long the server waits for the client to read the final GOAWAY. Closing a socket with unread
	// input makes TCP send a reset, which can discard that frame.
	lingerMax      = time.Second
	lingerBytesMax = 1 << 20
	goAwayPingWait = time.Second
)

// goAwayPing is the payload of the PING whose acknowledgement proves that the client has read the first GOAWAY.
var goAwayPing = [8]byte{'g', 'o', 'o', 'd', 'b', 'y', 'e'}

// leave starts a graceful shutdown of the connection.
func (c *conn) leave() {
	c.mu.Lock()
	if c.leaving == staying {
		c.leaving = announced
		c.control.WriteGoAway(streamMax, http2.ErrCodeNo, nil)
		c.control.WritePing(false, goAwayPing)
		time.AfterFunc(goAwayPingWait, c.leaveUnanswered)
	}
	c.mu.Unlock()
	c.flushSoon()
}

// leaveUnanswered sends the second GOAWAY if the client has not acknowledged the PING. Some client libraries don't read
// from an idle connection.
func (c *conn) leaveUnanswered() {
	c.mu.Lock()
	unanswered := c.leaving == announced && !c.closed
	if unanswered {
		c.leaveFinally()
	}
	c.mu.Unlock()
	if unanswered {
		c.flushSoon()
	}
}

// leaveFinally sends the second GOAWAY, with the ID of the last accepted stream.
func (c *conn) leaveFinally() {
	c.leaving = left
	c.control.WriteGoAway(c.lastServed, http2.ErrCodeNo, nil)
	c.leaveIfDone()
}

// leaveIfDone completes a graceful shutdown once the last stream has closed. The client should then close the
// connection; otherwise the reader times out after lingerMax.
func (c *conn) leaveIfDone() {
	if c.leaving == left && len(c.streams) == 0 {
		c.socket.SetReadDeadline(time.Now().Add(lingerMax)) // fails only if the socket is closed
	}
}

// disconnect closes the connection without sending GOAWAY.
func (c *conn) disconnect() {
	c.mu.Lock()
	c.closed = true
	c.calmer.Signal() // the reader may be blocked in awaitCalm
	c.mu.Unlock()
	c.socket.Close()
}

// sayGoodbye closes the connection. After a protocol error, it first sends a GOAWAY with the reason.
func (c *conn) sayGoodbye(err error) {
	defer c.end()
	var broken *connectionError
	if !errors.As(err, &broken) {
		return
	}
	if err == errTooManyPings {
		c.report(logging.TooManyPings)
	} else {
		c.report("HTTP/2 error " + broken.code.String() + "; --log-level=debug shows details")
	}
	c.server.Log.Debug("disconnected a client after an HTTP/2 protocol error", "remote-addr", c.peer.Addr.String(), "reason", broken.Error())
	c.mu.Lock()
	for _, s := range c.streams {
		s.abort()
	}
	c.control.WriteGoAway(c.lastServed, broken.code, []byte(broken.reason))
	c.mu.Unlock()
	if c.socket.SetDeadline(time.Now().Add(lingerMax)) != nil {
		return
	}
	c.flushSoon()
	_, _ = io.CopyN(io.Discard, c.socket, lingerBytesMax) // until the client closes the connection, or the deadline passes
}

// report passes the reason for a disconnection to Client.Disconnected.
func (c *conn) report(reason string) {
	if c.client.Disconnected != nil {
		c.client.Disconnected(reason)
	}
}
