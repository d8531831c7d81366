package tcp

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"
	"time"

	"github.com/holdfast-db/holdfast/internal/socket"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/transport/tcp/internal/earlyclose"
)

// A killed process keeps its connections until its memory is given back. With gigabytes
// that takes longer than an election. So beside each link stands a second connection to
// the same process, which holds it in a way that ends at once (package earlyclose), and
// on which nothing is sent.

// purpose is what a connection is dialled for.
type purpose uint8

const (
	forFrames purpose = iota
	forSnapshot
	forEnd // to learn of the other process's end
)

func purposeOf(h *transport.Hello) purpose {
	switch {
	case h.Snapshot:
		return forSnapshot
	case h.EndOnly:
		return forEnd
	}
	return forFrames
}

// renewAfter is for proxies and firewalls, which cut a connection on which nothing is sent:
// few of them do it that early.
const renewAfter = 20 * time.Second

// awaitEnd has a connection beside c, for as long as the link stands.
func (l *link) awaitEnd(ctx context.Context, c *connection) {
	for pause := newBackoff(&l.t.config); ; {
		beside, err := l.t.open(ctx, l.id, c.URL, forEnd)
		switch {
		case err != nil:
			if !pause.wait(ctx, nil) {
				return
			}
		case beside.endsWithin(ctx, renewAfter):
			l.besideEnded(c)
			return // what has cut it while the process lives will cut the next one, too
		case ctx.Err() != nil:
			return
		}
	}
}

// endsWithin hangs up after that time.
func (c *connection) endsWithin(ctx context.Context, d time.Duration) bool {
	defer c.stream.hangUp()
	defer context.AfterFunc(ctx, c.stream.hangUp)()
	if c.stream.conn.SetDeadline(time.Now().Add(d)) != nil {
		return false
	}
	_, err := c.stream.conn.Read(make([]byte, 1)) // whatever comes is the end
	return ctx.Err() == nil && !errors.Is(err, os.ErrDeadlineExceeded)
}

// besideEnded calls OnPeerClosed if nobody answers on the link, which still stands. A
// process that does so later was only slow, and is connected as before.
func (l *link) besideEnded(c *connection) {
	if c.responds(max(l.t.config.AnswerWithin, 4*l.stats.distance())) || c.ended() {
		return
	}
	l.notify(func(h Handler) { h.OnPeerClosed(l.id) })
	if c.responds(l.t.config.ReadTimeout) {
		l.notify(func(h Handler) { h.OnConnected(l.id, c.Peer) })
	}
}

// holdForEnd keeps an accepted connection whose dialler waits for its end.
func (t *Transport) holdForEnd(conn net.Conn) error {
	t.mu.RLock()
	defer t.mu.RUnlock()
	raw, ok := socketOf(conn).(syscall.Conn)
	if t.holder == nil || !ok {
		return fmt.Errorf("tcp: connection of type %T does not support early close", conn)
	}
	return t.holder.Hold(raw)
}

// startHolder needs mu. Where there is no such holder, the others learn of this
// process's end from their links.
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

// socketOf returns what a connection stands on, below TLS.
func socketOf(conn net.Conn) net.Conn {
	conn = belowTLS(conn)
	if c, ok := conn.(*socket.Conn); ok {
		return c.Conn
	}
	return conn
}
