package steering

import (
	"context"
	"time"
)

// pingTimeout is the time after which a ping counts as delayed.
const pingTimeout = time.Second

// A Link is the way to a member. A request that gets no response may be queued behind a large transfer on a slow link.
type Link interface {
	// Ping sends a request to which a running member responds at once, whatever its health. Ping returns at the
	// response, at an error, or when ctx ends.
	Ping(ctx context.Context)
	// Observe returns a function that reports whether the clients' data has moved since the call of Observe.
	Observe() (moved func() bool)
}

// WithTimeout returns a context for a request to a member. The context ends after the timeout, which starts again
// whenever the link is congested. The caller must call cancel.
func WithTimeout(ctx context.Context, link Link, timeout time.Duration) (_ context.Context, cancel func()) {
	ctx, cancel = context.WithCancel(ctx)
	go func() {
		defer cancel()
		select {
		case <-time.After(timeout % pingTimeout):
		case <-ctx.Done():
		}
		for left := timeout; left >= pingTimeout && ctx.Err() == nil; {
			left -= pingTimeout
			if congested(ctx, link) {
				left = timeout
			}
		}
	}()
	return ctx, cancel
}

// congested observes the link for pingTimeout, and reports whether a ping was delayed while data moved. Both signs are
// needed: a stopped member also delays the ping, and a member that is catching up also sends data to its watches.
func congested(ctx context.Context, link Link) bool {
	ctx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	moved := link.Observe()
	link.Ping(ctx)
	delayed := ctx.Err() != nil
	<-ctx.Done()
	return delayed && moved()
}
