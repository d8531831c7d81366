package rpc

import (
	"errors"
	"io"
	"time"

	"golang.org/x/net/http2"

	"github.com/holdfast-db/holdfast/server/internal/logging"
)

// A server that stops asks its clients to leave, in two steps (§6.8):
//
//	server ── GOAWAY, last stream 2^31-1, and PING ──▶ client     open no more streams
//	server ◀── streams that were under way, PING's answer ── client
//	server ── GOAWAY, last stream 41 ──▶ client                    these are answered, later ones were not seen
//
// After one step alone the client wouldn't know whether a request that crossed the
// GOAWAY was served. A client that doesn't answer the PING within goAwayPingWait gets the second
// GOAWAY anyway, and may repeat all later streams elsewhere.

// leaving is how far the connection has come with this.
type leaving uint8

const (
	staying   leaving = iota
	announced         // the first GOAWAY is out
	left              // the second is; the connection ends with its last stream
)

const (
	streamMax = 1<<31 - 1
	// lingerMax is how long a client may take to read the reason of a disconnection.
	// If the socket were closed at once, with frames unread, TCP could drop it.
	lingerMax      = time.Second
	lingerBytesMax = 1 << 20
	goAwayPingWait = time.Second
)

// goAwayPing marks the PING whose answer proves that the client has read the first GOAWAY.
var goAwayPing = [8]byte{'g', 'o', 'o', 'd', 'b', 'y', 'e'}

// leave begins a graceful end.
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

// leaveUnanswered takes the second step if the client hasn't answered the PING. Some libraries
// don't read from an idle connection.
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

// leaveFinally says which streams the server has seen.
func (c *conn) leaveFinally() {
	c.leaving = left
	c.control.WriteGoAway(c.lastServed, http2.ErrCodeNo, nil)
	c.leaveIfDone()
}

// leaveIfDone ends the connection after its last stream. The client closes it; if it
// doesn't, the reader gives up after lingerMax.
func (c *conn) leaveIfDone() {
	if c.leaving == left && len(c.streams) == 0 {
		c.socket.SetReadDeadline(time.Now().Add(lingerMax)) // fails only if the socket is closed
	}
}

// disconnect ends the connection without a word.
func (c *conn) disconnect() {
	c.mu.Lock()
	c.closed = true
	c.calmer.Signal() // the reader may wait for handlers
	c.mu.Unlock()
	c.socket.Close()
}

// sayGoodbye ends the connection. If the client has broken a rule, it is told which.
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
	_, _ = io.CopyN(io.Discard, c.socket, lingerBytesMax) // until the client closes it, or the deadline
}

// report tells the server's owner why the client is disconnected.
func (c *conn) report(reason string) {
	if c.client.Disconnected != nil {
		c.client.Disconnected(reason)
	}
}
