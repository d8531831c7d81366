package tcp

import (
	"context"
	"time"
)

// seek dials the member's listed URLs for as long as c is connected to another URL, and returns the
// first connection that succeeds. c stays in use meanwhile: the member may restart at its new URL
// much later, or never.
func (l *link) seek(ctx context.Context, c *connection) *connection {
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

// takeOver is how long a link waits for seek after its connection has ended. The member closes the
// old connection as soon as it has accepted the new one.
const takeOver = 100 * time.Millisecond

// successor stops seek once c has ended, and returns seek's result.
func (l *link) successor(c *connection, found <-chan *connection, cancel func()) *connection {
	if !l.t.route(l.id).Settled(c.URL) {
		timer := time.NewTimer(takeOver)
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
