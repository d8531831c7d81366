package tcp

import (
	"context"
	"time"
)

// dialListed dials the member's URLs in the configuration for as long as c is connected to a different URL, and
// returns the first connection that succeeds. c stays in use meanwhile, because the member may restart at its
// new URL much later, or never.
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
		for _, u := range route.Listed {
			if next, err := l.t.open(ctx, l.id, u, forFrames); err == nil {
				return next
			}
		}
		if !pause.wait(ctx, l.wake) {
			return nil
		}
	}
}

// switchTimeout is how long a link waits for dialListed after its old connection has closed. The peer closes
// the old connection as soon as it accepts the new one, which may be before dialListed has returned.
const switchTimeout = 100 * time.Millisecond

// successor is called after c has closed. It stops dialListed, and returns the connection that dialListed
// found, or nil.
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
