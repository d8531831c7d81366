package tcp

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/socket"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/transport/tcp/internal/earlyclose"
)

// A killed process keeps its sockets open until the kernel has freed its memory. With a heap of several
// gigabytes, that takes longer than an election. Each dialed connection therefore has a companion: a second,
// idle connection to the same process. The peer holds the companion in such a way that it closes as soon as the
// process is killed (package earlyclose).

// purpose is the reason for dialing a connection.
type purpose uint8

const (
	forFrames purpose = iota
	forSnapshot
	forCompanion // to detect that the peer's process has exited
)

func purposeOf(h *transport.Hello) purpose {
	switch {
	case h.Snapshot:
		return forSnapshot
	case h.EndOnly:
		return forCompanion
	}
	return forFrames
}

// companionIdleMax is the longest time that a companion carries no data. Proxies and firewalls close idle
// connections, but few of them do so this early.
const companionIdleMax = 20 * time.Second

// watchCompanion detects the exit of c's peer early. Until ctx is canceled, it keeps a second, idle connection (the
// companion) open to that peer. The companion closes as soon as the peer's process is killed, but the network may
// close it too, so watchCompanion then checks whether the peer is still alive.
func (l *link) watchCompanion(ctx context.Context, c *connection) {
	for pause := newBackoff(&l.t.config); ; {
		companion, err := l.t.open(ctx, l.id, c.URL, forCompanion)
		switch {
		case err != nil:
			if !pause.wait(ctx, nil) {
				return
			}
		case companion.closesWhileIdle(ctx):
			l.companionClosed(c)
			return // don't redial: if the peer is alive, the network closed this companion and would do so again
		case ctx.Err() != nil:
			return
		}
	}
}

// closesWhileIdle keeps the companion c alive, and returns true when the peer or the network closes it. The result is
// false if ctx is canceled, or if a keep-alive fails and the companion must be replaced. c is closed on return.
func (c *connection) closesWhileIdle(ctx context.Context) bool {
	defer c.stream.hangUp()
	defer context.AfterFunc(ctx, c.stream.hangUp)()
	for c.stream.conn.SetDeadline(time.Now().Add(c.t.companionIdle)) == nil {
		// The peer only writes responses, so any result but a timeout is a close.
		if _, err := c.stream.conn.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			return ctx.Err() == nil
		}
		if !c.stillHeld() {
			break
		}
	}
	return false
}

// stillHeld sends a keep-alive on the companion c, and reports whether the peer acknowledges it. The peer holds only
// the socket, so the acknowledgement bypasses TLS. A failure is no sign of a crash: a proxy that terminates
// TLS doesn't pass the acknowledgement on unchanged.
func (c *connection) stillHeld() bool {
	conn, b := c.stream.conn, []byte{0}
	err := conn.SetDeadline(time.Now().Add(c.t.config.ReadTimeout))
	if err == nil {
		_, err = conn.Write(b)
	}
	if err == nil {
		_, err = belowTLS(conn).Read(b)
	}
	return err == nil && b[0] == earlyclose.Ack
}

// companionClosed is called when the idle connection that detects the exit of c's peer has closed. It
// pings the peer on c. If c is still open but no response arrives in time, it reports the peer as exited
// (Handler.OnPeerClosed). If the peer responds later, it was only slow, and companionClosed reports it
// as connected again.
func (l *link) companionClosed(c *connection) {
	if c.responds(max(l.t.config.AnswerWithin, 4*l.stats.shortestRoundTrip())) || c.ended() {
		return
	}
	l.notify(func(h Handler) { h.OnPeerClosed(l.id) })
	if c.responds(l.t.config.ReadTimeout) {
		l.notify(func(h Handler) { h.OnConnected(l.id, c.Peer) })
	}
}

// holdCompanion accepts an idle connection that a peer has opened to detect this process's exit. It
// passes the socket to t.holder, which keeps the socket open and makes it close promptly if this process
// is killed.
func (t *Transport) holdCompanion(conn net.Conn) error {
	t.mu.RLock()
	defer t.mu.RUnlock()
	raw, ok := socketOf(conn).(syscall.Conn)
	if t.holder == nil || !ok {
		return fmt.Errorf("tcp: connection of type %T does not support early close", conn)
	}
	return t.holder.Hold(raw)
}

// startHolder starts t.holder, if it is not running yet. The holder keeps idle connections from peers
// open in such a way that they close promptly if this process is killed. If the platform doesn't support
// that, peers detect the exit later, from their ordinary connections. t.mu must be held.
func (t *Transport) startHolder() {
	if t.holder != nil {
		return
	}
	h, err := earlyclose.Start()
	if err != nil {
		t.config.Logger.Debug("early close is unavailable; peers will detect a crash of this process only after its memory is freed", "error", err.Error())
		return
	}
	t.holder = h
}

func (t *Transport) endsEarly() bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.holder != nil
}

// socketOf returns the operating system's connection beneath TLS and all other wrappers.
func socketOf(conn net.Conn) net.Conn {
	conn = belowTLS(conn)
	if c, ok := conn.(*socket.Conn); ok {
		return c.Conn
	}
	return conn
}
