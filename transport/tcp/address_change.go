package tcp

import (
	"context"
	"time"

	"github.com/holdfast-db/holdfast/transport/peering"
)

// dialListed moves a peer's connection to the peer's new address. While the connection c uses a URL that
// the configuration does not list for the peer, dialListed keeps dialing the listed URLs. It returns the
// first connection that the table prefers, or nil if ctx is canceled. c stays in use meanwhile, because the peer
// may restart at its new URL much later, or never.
func (l *link) dialListed(ctx context.Context, c *connection) *connection {
	pause := newBackoff(&l.t.config)
	for {
		route := l.t.route(l.id)
		if route.Settled(c.URL) {
			select {
			case <-ctx.Done():
				return nil
			case <-l.wake:
				continue
			}
		}
		switch next, err := l.connect(ctx, route.Listed); {
		case err == nil && readTable(l.t, func(table *peering.Table) bool { return table.Prefers(&next.Conn) }):
			return next
		case err == nil:
			next.stream.hangUp()
		case ctx.Err() == nil:
			l.t.updateTable(nil, func(table *peering.Table) { table.DialFailed(l.id, vacant(err)) })
		}
		if !pause.wait(ctx, l.wake) {
			return nil
		}
	}
}

// switchTimeout is how long to wait for a connection to a peer's new address (see dialListed) after the
// old connection has closed. The peer closes the old connection as soon as it accepts the new one, which
// may be before the dial has returned.
const switchTimeout = 100 * time.Millisecond

// successor returns a connection to the peer's new address to replace the closed connection c, or nil if there is
// none. A concurrent call of dialListed must send its result on the given channel, and cancel() must stop that call.
func (l *link) successor(c *connection, found <-chan *connection, cancel func()) *connection {
	if !l.t.route(l.id).Settled(c.URL) {
		timer := time.NewTimer(switchTimeout)
		defer timer.Stop()
		select {
		case next := <-found:
			return next
		case <-l.ctx.Done():
		case <-timer.C:
		}
	}
	cancel()
	return <-found
}
