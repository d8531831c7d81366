package tcp

import (
	"context"
	"errors"
	"fmt"
	"io"
	"syscall"
	"time"

	"github.com/holdfast-db/holdfast/internal/peering"
	"github.com/holdfast-db/holdfast/internal/platform"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// The listener of a killed process may briefly outlive its connections. It then accepts a redial,
// only to reset the connection.
const (
	redialsMax  = 4
	redialPause = 2 * time.Millisecond
)

// keepDialing keeps a direct connection to the peer until the link is canceled.
func (l *link) keepDialing() {
	for pause := newBackoff(&l.t.config); l.ctx.Err() == nil; pause.wait(l.ctx, l.wake) {
		addresses := l.t.route(l.id).Addresses()
		if len(addresses) == 0 && !consult(l.t, func(table *peering.Table) bool { return table.Listed(l.id) }) {
			continue // the peer's own connection suffices
		}
		c, err := l.connect(addresses)
		for err == nil {
			if c, err = l.carryOn(c); refusalOf(err) == nil {
				pause.reset()
			}
		}
		l.dialFailed(err)
	}
}

// dialFailed tells the handler only if no other connection carries the peer's frames.
func (l *link) dialFailed(err error) {
	l.t.decide(nil, func(table *peering.Table) {
		if l.ctx.Err() != nil {
			return
		}
		table.DialFailed(l.id, vacant(err))
		if l.send.Load() == nil {
			l.failed(err)
		} else if l.stats.failed(err) {
			l.notify(func(Handler) {
				l.t.config.Logger.Warn("cannot dial the peer; using another connection", "peer", l.id.String(), "error", err.Error())
			})
		}
	})
}

// vacant reports whether a dial's error shows that the member is not running at the address.
func vacant(err error) bool { return refused(err) || peering.Vacant(refusalOf(err)) }

// carryOn moves frames until the connection ends, and returns the next connection.
func (l *link) carryOn(c *connection) (*connection, error) {
	if l.stats.dialed() {
		l.unreachable(errors.New("tcp: the peer no longer refuses this member")) // OnConnected may not follow
	}
	next, err := l.carry(c)
	switch {
	case l.ctx.Err() != nil:
		if next != nil {
			next.stream.hangUp()
		}
		return nil, l.ctx.Err()
	case next != nil:
		l.t.config.Logger.Info("peer is reachable at its configured URL", "peer", l.id.String(), "url", next.URL, "before", c.URL)
		if c.otherProcess(next) {
			l.peerClosed()
		}
		return next, nil
	case refusalOf(err) != nil:
		return nil, err
	}
	return l.redial(c)
}

// carry runs a dialed connection. It returns the reason why the connection ended, or the connection
// to a listed URL that replaces it.
func (l *link) carry(c *connection) (next *connection, err error) {
	ctx, cancel := context.WithCancel(l.ctx)
	defer cancel()
	if c.Peer.EndsEarly {
		l.t.work.Go(func() { l.awaitEnd(ctx, c) })
	}
	found := make(chan *connection, 1)
	go func() {
		next := l.seek(ctx, c)
		c.stream.hangUp()
		found <- next
	}()
	err = c.carry(ctx)
	return l.successor(c, found, cancel), err
}

// connect tries each URL once. If all fail, the error is vacant only if every attempt's error is.
// A member's word that this member was removed takes precedence.
func (l *link) connect(urls []string) (*connection, error) {
	failure := fmt.Errorf("tcp: member %v has no address", l.id)
	for i, u := range urls {
		c, err := l.t.open(l.ctx, l.id, u, forFrames)
		if err == nil || removedBy(err) {
			return c, err
		}
		if i == 0 || refused(failure) || vacant(failure) && !vacant(err) {
			failure = err
		}
	}
	return nil, failure
}

// open dials one URL and performs the handshake.
func (t *Transport) open(ctx context.Context, id raft.NodeID, u string, use purpose) (*connection, error) {
	conn, err := t.dialURL(ctx, u)
	if err != nil {
		return nil, err
	}
	c, err := t.greet(ctx, conn, id, use)
	if torn(err) && !peering.IsTLS(u) {
		err = fmt.Errorf("%w (if the member has changed to https, update its peer URL)", err)
	}
	if err != nil {
		return nil, fmt.Errorf("tcp: %s: %w", u, err)
	}
	c.URL = u
	return c, nil
}

// redial dials at once after a connection has ended. The peer's process is gone if the dial is
// refused, or if another boot of the member responds.
func (l *link) redial(last *connection) (*connection, error) {
	for try := 1; ; try++ {
		c, err := l.connect(l.t.route(l.id).Proven())
		if l.ctx.Err() != nil {
			if c != nil {
				c.stream.hangUp()
			}
			return nil, l.ctx.Err()
		}
		if err == nil && last.otherProcess(c) || refused(err) {
			l.peerClosed()
		}
		if err == nil || !torn(err) || try == redialsMax {
			return c, err
		}
		time.Sleep(redialPause)
	}
}

// torn reports whether a connection was accepted, and dropped before the handshake.
func torn(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, transport.ErrTruncated) ||
		platform.Is(err, syscall.ECONNRESET) || platform.Is(err, syscall.EPIPE)
}

// refusalOf returns the refusal that caused an error, or nil.
func refusalOf(err error) *transport.Refusal {
	var refusal *transport.Refusal
	errors.As(err, &refusal)
	return refusal
}

// removedBy reports whether the peer has responded that this member was removed.
func removedBy(err error) bool {
	refusal := refusalOf(err)
	return refusal != nil && refusal.Code == transport.RefusedRemoved
}
